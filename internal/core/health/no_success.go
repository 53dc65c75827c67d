package health

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// followPause stops the clock or starts it again, if a requested pause has begun or ended at an instant.
func (j Job) followPause(at time.Time) (stateChanged bool) {
	last, paused := j.lastStop(), j.Pause() == PausedOnRequest
	stopped := last != nil && last.To.IsZero()
	if j.expectFrom().IsZero() || paused == stopped {
		return false
	}
	if paused {
		j.addStop(jobstate.Stop{From: at.UTC()})
		return true
	}
	last.To = instant.Latest(at, last.From).UTC()
	if !last.NextDue.IsZero() { // the schedule may have been edited during the pause
		j.grantNextDue(last, at.Add(-time.Nanosecond))
	}
	return true
}

// stopClockFor handles due times that a requested pause or skip has cost.
func (j Job) stopClockFor(ev *run.Event) (stateChanged bool) {
	if j.expectFrom().IsZero() {
		return false
	}
	last := j.lastStop()
	if last != nil && last.To.IsZero() {
		stateChanged = last.NextDue.IsZero()
		last.NextDue = cmp.Or(last.NextDue, ev.Due.UTC()) // followPause corrects it
		return stateChanged
	}
	if last == nil || ev.Reason == run.ReasonSkipRequested {
		j.addStop(jobstate.Stop{From: ev.Due.UTC(), To: instant.Latest(ev.Due.UTC(), j.nextDue(ev.Due))})
	}
	j.grantNextDue(j.lastStop(), ev.At)
	return true
}

// grantNextDue gives the job its next due time, and its usual time to run. A daily job that is paused for
// ten minutes around its due time cannot succeed for another day.
func (j Job) grantNextDue(stop *jobstate.Stop, after time.Time) {
	stop.NextDue, stop.Grace = j.nextDue(after), time.Time{}
	if !stop.NextDue.IsZero() {
		stop.Grace = stop.NextDue.Add(j.timeToRun(stop.NextDue))
	}
}

// timeToRun returns how long the run of a due time may take. A new job whose first due time was paused
// has no usual time yet, so it gets what expect_success_within leaves for a run.
func (j Job) timeToRun(due time.Time) time.Duration {
	usual, following := j.usual().total, j.nextDue(due)
	timeIsKnown := j.Def.ExpectedDuration > 0 || !j.State.Watch.Success.IsZero()
	if timeIsKnown || following.IsZero() {
		return usual
	}
	return max(usual, j.Def.ExpectSuccessWithin-following.Sub(due))
}

func (j Job) lastStop() *jobstate.Stop {
	if stops := j.State.Watch.Stops; len(stops) > 0 {
		return &stops[len(stops)-1]
	}
	return nil
}

func (j Job) addStop(stop jobstate.Stop) {
	w := j.State.Watch
	oldest := w.Success
	for d := range j.successDeadlines {
		oldest = instant.Earliest(oldest, d.Success)
	}
	w.Stops = slices.DeleteFunc(w.Stops, func(old jobstate.Stop) bool { return old.To.Before(oldest) })
	if len(w.Stops) >= jobstate.MaxStops {
		j.makeRoomForStop()
	}
	w.Stops = append(w.Stops, stop)
}

// makeRoomForStop drops a stop that came too late to matter, or else joins the oldest two into one of the same length.
func (j Job) makeRoomForStop() {
	w := j.State.Watch
	if j.lastStop().From.After(j.successDeadline(w.Success)) {
		w.Stops = w.Stops[:len(w.Stops)-1]
		return
	}
	first, second := w.Stops[0], &w.Stops[1]
	second.From, second.To = first.From, first.To.Add(second.To.Sub(second.From))
	second.NextDue, second.Grace = cmp.Or(second.NextDue, first.NextDue), cmp.Or(second.Grace, first.Grace)
	w.Stops = w.Stops[1:]
}

// successDeadline returns by when the success at an instant must be followed by another.
func (j Job) successDeadline(success time.Time) time.Time {
	w := j.State.Watch
	counted := instant.Latest(success, j.expectFrom())
	until := counted.Add(j.Def.ExpectSuccessWithin)
	var granted jobstate.Stop
	for _, stop := range w.Stops {
		// A job that has had its next due time gets no further one, or regular pauses would switch the deadline off.
		awaitedNextDue := !stop.From.After(granted.NextDue.Add(j.Def.Jitter))
		hadTime := stop.From.Before(until) || awaitedNextDue
		if !hadTime || stop.To.Before(success) {
			continue
		}
		if stop.To.After(counted) {
			until = until.Add(stop.To.Sub(instant.Latest(stop.From, counted)))
			counted = stop.To
		}
		if stop.Grace.After(granted.Grace) {
			granted = stop
		}
	}
	return instant.Latest(until, granted.Grace).UTC()
}

// successDeadlines yields the deadline of the job, and that of each host that has not succeeded at its last run.
func (j Job) successDeadlines(yield func(jobstate.Deadline) bool) {
	deadline := func(host string, success time.Time) jobstate.Deadline {
		return jobstate.Deadline{When: job.WhenNoSuccess, Host: host, Success: success, Until: j.successDeadline(success)}
	}
	if !yield(deadline("", j.State.Watch.Success)) || j.State.Roster == nil {
		return
	}
	for i := range j.State.Roster.Hosts {
		h := &j.State.Roster.Hosts[i]
		behind := h.Removed.IsZero() && !h.LastSuccess.IsZero()
		if behind && !yield(deadline(h.Name, h.LastSuccess)) {
			return
		}
	}
}

func (j Job) expectsSuccess() bool {
	return !j.expectFrom().IsZero() && j.Pause() != PausedOnRequest
}

// nextNoSuccess returns the first deadline that has not been missed yet. Its Until is zero if there is none.
func (j Job) nextNoSuccess() (next jobstate.Deadline) {
	if !j.expectsSuccess() {
		return next
	}
	for d := range j.successDeadlines {
		sooner := next.Until.IsZero() || d.Until.Before(next.Until)
		if sooner && d.Until.After(j.State.Watch.NoSuccess) {
			next = d
		}
	}
	return next
}

// checkSuccess adds the latest deadline that has passed.
func (c *check) checkSuccess() {
	followed := c.followPause(c.now) // a restore pauses and resumes jobs without their shard
	c.StateChanged = c.StateChanged || followed
	if !c.expectsSuccess() {
		return
	}
	w, next := c.State.Watch, c.nextNoSuccess()
	isNew := c.reached(next.Until)
	if isNew {
		w.NoSuccess = next.Until
	}
	var last jobstate.Deadline
	for d := range c.successDeadlines {
		if d.Until.After(last.Until) && !d.Until.After(w.NoSuccess) && c.reached(d.Until) {
			last = d
		}
	}
	if last.Until.IsZero() {
		return
	}
	if isNew || w.FindOverdue(job.WhenNoSuccess) == nil { // the success of other hosts has cleared it
		c.setOverdue(last)
		c.StateChanged = true
	}
	n := run.Notice{When: job.WhenNoSuccess, Host: last.Host, Since: last.Success, Until: last.Until}
	c.add(Condition{Notice: n, Key: KeyOf(last.Until), Began: last.Until, New: isNew, Partial: last.Host != ""})
}
