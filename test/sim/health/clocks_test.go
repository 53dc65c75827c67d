package health

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/wallclock"
)

// wall returns the time by the clock of the shard and its workers. The judge only uses the true time, w.now.
func (w *world) wall() time.Time { return w.now.Add(w.skew) }

func (w *world) someJump() time.Duration {
	return pick(w, 5*time.Minute, 8*time.Hour, 30*24*time.Hour, 3650*24*time.Hour) + w.upTo(time.Minute)
}

// holdsEnd reports whether a pause, a mute or a skip would end early if the clock jumped ahead. The simulator has those cases.
func (w *world) holdsEnd() bool {
	ends := func(p periods) bool { return p.at(w.now) && !p.at(w.now.AddDate(100, 0, 0)) }
	return slices.ContainsFunc(w.jobs, func(f *facts) bool { return ends(f.pauses) || ends(f.mutes) || f.asked.After(w.now) })
}

// jumpAhead lets the clock be ahead for some seconds. What is sent meanwhile may be false, as after an outage.
func (w *world) jumpAhead(*facts) {
	if w.holdsEnd() {
		return
	}
	by, until := w.someJump(), w.now.Add(2*time.Second+w.upTo(10*time.Second))
	w.say("AHEAD by %s", by)
	// docs/runbooks/ClockJumped.md: "A second jump right after the first can restart it once more".
	if n := len(w.ahead); n > 0 && w.now.Sub(w.ahead[n-1].to) <= w.ahead[n-1].to.Sub(w.ahead[n-1].from) {
		w.mistakenUntil = until
	}
	w.outages.start(w.now, until)
	w.ahead.start(w.now, until)
	w.setClock(by)
	passed := run.Range{From: w.wall().Add(-admission.Grace)} // the earlier due times are only missed
	w.passUntil(until)
	passed.To = w.wall()
	for _, f := range w.jobs {
		f.passedEarly, f.corrected = append(f.passedEarly, passed), w.now
	}
	w.say("BACK")
	w.setClock(0)
}

// startBehind restarts the scheduler with a clock that is behind for a moment. Its correction looks like the end
// of a virtual machine's suspension, so the unfinished runs may get their time again. Nothing else may change.
//
// docs/runbooks/ClockJumped.md: "After a correction, the time until long, stalled or no_success can begin again".
func (w *world) startBehind(*facts) {
	w.say("BEHIND")
	w.skew, w.clock = -w.someJump(), wallclock.Watch{}
	w.failOver(nil)
	w.passUntil(w.now)
	w.say("CORRECTED")
	for _, f := range w.jobs {
		f.corrected = w.now
	}
	w.setClock(0)
}

// correctWorkers lets the workers' clocks be behind for the attempts that they have, and corrects them before those end.
// The scheduler sees no jump. Nothing may change by that.
func (w *world) correctWorkers(*facts) {
	by := w.someJump()
	w.say("WORKERS BEHIND by %s", by)
	w.passUntil(w.jobs[0].nextDue(w.now).Add(-time.Second))
	for _, a := range w.attempts {
		a.behind = by
	}
}

// suspend stops the machine for a while, with its commands.
func (w *world) suspend(*facts) {
	long := 2*time.Second + w.upTo(3*w.period+time.Minute)
	w.say("SUSPEND")
	w.outages.start(w.now, w.now.Add(long))
	w.suspends.start(w.now, w.now.Add(long))
	w.clock.ObserveSuspended(w.wall(), w.suspends.within(begin(), w.now))
	w.clock.Observe(w.wall(), w.now.Sub(begin()))
	w.now = w.now.Add(long)
	w.clock.ObserveSuspended(w.wall(), w.suspends.within(begin(), w.now))
	w.inbox = append(w.inbox, shard.ClockSeen{Evidence: w.clock.Evidence})
	for _, a := range w.attempts {
		if a.command != nil {
			a.next = a.next.Add(long)
		}
	}
}

func (w *world) setClock(skew time.Duration) {
	w.clock.Observe(w.wall(), w.now.Sub(begin()))
	w.skew = skew
	w.clock.Observe(w.wall(), w.now.Sub(begin()))
	w.inbox = append(w.inbox, shard.ClockSeen{Evidence: w.clock.Evidence}, w.heartbeats())
}

// knownTime returns when Belfry takes something to have happened. Under a clock that was ahead, that is its correction.
//
// docs/runbooks/ClockJumped.md: "After a correction, the time until long, stalled or no_success can begin again".
func (w *world) knownTime(at time.Time) time.Time { return w.ahead.endOf(at) }

// expire stops the scheduler cleanly while no worker has a run, and deletes all events. Nothing may change by that.
func (w *world) expire(*facts) {
	if len(w.attempts) > 0 {
		return
	}
	w.say("EXPIRE")
	for w.inbox = append(w.inbox, shard.Stopping{}); len(w.inbox) > 0 || !w.core.Saved(); {
		w.step()
	}
	w.deleteEvents()
	w.outage(nil)
}

// crashAndExpire is like expire, but the scheduler crashes when all states happen to be saved. Its successor cannot know that.
// It gives up the unfinished runs, and passes over the due times of the outage.
//
// docs/operating/failures.md: "All unfinished runs and backfills are cancelled, and no due time before the start is caught up".
func (w *world) crashAndExpire(*facts) {
	if len(w.attempts) > 0 || !w.core.Saved() {
		return
	}
	w.say("CRASH AND EXPIRE")
	crashed := w.now
	w.deleteEvents()
	w.outage(nil)
	w.core.LoseEvents(shard.LostEvents{Start: int64(w.read), SavedAt: crashed}, w.now)
	w.lostEvents = w.now
	for _, f := range w.jobs { // as if people had cancelled their runs
		f.asked = latest(f.asked, w.now)
	}
}

func (w *world) deleteEvents() {
	for i := range w.log[:w.read] {
		w.log[i] = &run.Logged{Offset: int64(i)}
	}
}
