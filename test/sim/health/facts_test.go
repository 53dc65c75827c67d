package health

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// facts is all that the judge knows about a job.
type facts struct {
	def   job.Job
	times *schedule.Schedule
	// healthy says that its commands always succeed. usually is how long they take, and mode what they do now.
	healthy bool
	usually time.Duration
	mode    mode
	// sometimes is how long every batchEvery-th command of a healthy job takes, or zero. With each, that is on one host.
	sometimes time.Duration
	// takes replaces both, if it is set.
	takes func(due time.Time) time.Duration
	// peers are the jobs that it needs, or whose lock it shares.
	peers []*facts

	dues     []time.Time // up to now, without holidays
	commands []*command
	timers   map[string]time.Time

	pauses, mutes periods
	skipped       []time.Time
	// passedEarly has the times that a clock has shown while it was ahead. Their due times have had their turn.
	passedEarly []run.Range
	// corrected is when such a clock last came back. Nobody knows how long the commands of that time have been running.
	corrected time.Time
	// asked is when people last skipped or cancelled a run, or resumed the job. edited is when they changed its rules.
	asked, edited time.Time

	sent []sentNotice
}

// batchEvery is more than the ten results that a state keeps.
const batchEvery = 13

type mode int

const (
	works mode = iota
	fails
	hangs
)

// command is an attempt that a worker has started.
type command struct {
	run.Run
	started, ended time.Time
	state          run.State
	// last says that no retry follows a failure.
	last, cancelled bool
}

func (c *command) succeeded() bool { return c.state == run.StateSucceeded }

func (c *command) failed() bool { return c.state == run.StateFailed && c.last }

// doesWorkUntil returns the latest due time whose work a success of c has done. A clock that was ahead does not change that.
func (c *command) doesWorkUntil() time.Time { return instant.Earliest(c.Due, c.started) }

// own reports whether c is no backfill and no requeue.
func (c *command) own() bool {
	return c.Trigger != run.TriggerBackfill && c.Trigger != run.TriggerRequeue
}

func (c *command) ownSuccess() bool { return c.succeeded() && c.own() }

func (f *facts) any(fits func(*command) bool) bool { return slices.ContainsFunc(f.commands, fits) }

// lastEnd returns when the last command ended that fits, or else when the history began.
func (f *facts) lastEnd(fits func(*command) bool) time.Time {
	at := begin()
	for _, c := range f.commands {
		if fits(c) {
			at = latest(at, c.ended)
		}
	}
	return at
}

// firstOf returns the first scheduled command of a due time, or nil.
func (f *facts) firstOf(due time.Time) *command {
	for _, c := range f.commands {
		if c.Due.Equal(due) && !c.Trigger.Manual() {
			return c
		}
	}
	return nil
}

const holiday = "2026-03-03"

func (f *facts) nextDue(after time.Time) time.Time {
	for {
		after, _ = f.times.Next(after)
		if len(f.def.ExceptOn) == 0 || after.Format(time.DateOnly) != holiday {
			return after
		}
	}
}

func (f *facts) passUntil(now time.Time) {
	last := begin()
	if len(f.dues) > 0 {
		last = f.dues[len(f.dues)-1]
	}
	for due := f.nextDue(last); !due.After(now); due = f.nextDue(due) {
		if !f.hadItsTurn(due) {
			f.dues = append(f.dues, due)
		}
	}
}

// hadItsTurn reports whether a clock that was ahead has come to a due time already.
//
// docs/runbooks/ClockJumped.md: "a clock that was ahead for an hour leaves an hour in which jobs do not run".
func (f *facts) hadItsTurn(due time.Time) bool {
	ranEarly := f.any(func(c *command) bool { return c.Due.Equal(due) && c.started.Before(due) })
	return ranEarly || slices.ContainsFunc(f.passedEarly, func(r run.Range) bool { return r.Contains(due) })
}

func (f *facts) duesAfter(at time.Time) []time.Time {
	i, _ := slices.BinarySearchFunc(f.dues, at.Add(1), time.Time.Compare)
	return f.dues[i:]
}

// mayPauseItself reports whether pause_after_failures may have paused the job, or have replaced a timed pause.
func (f *facts) mayPauseItself() bool {
	return f.def.PauseAfterFailures > 0 && f.any((*command).failed)
}

// mayOwe reports whether a due time may be owed, and owes whether it certainly is. A pause also skips the runs that wait.
func (f *facts) mayOwe(due time.Time) bool {
	// docs/operating/pausing.md: "So can one that jitter delays beyond the end".
	paused := f.pauses.covers(due, due.Add(f.def.Jitter)) && !f.mayPauseItself()
	return !paused && !slices.ContainsFunc(f.skipped, due.Equal)
}

func (f *facts) owes(due, now time.Time) bool {
	if f.firstOf(due) != nil {
		return !f.any(func(c *command) bool { return c.Due.Equal(due) && c.cancelled })
	}
	return f.mayOwe(due) && f.pauses.lastEnd(now).Before(due)
}

// longest returns more than the time that the job usually needs from a due time to its success.
func (f *facts) longest() time.Duration {
	var took time.Duration
	for _, c := range f.commands {
		if c.succeeded() {
			took = max(took, c.ended.Sub(c.started))
		}
	}
	return f.def.Jitter + f.def.ExpectedDuration + 2*(took+f.longestWait()) + time.Minute
}

func (f *facts) longestWait() (waited time.Duration) {
	for _, c := range f.commands {
		if c.succeeded() && !c.Trigger.Manual() {
			waited = max(waited, c.started.Sub(c.Due))
		}
	}
	return waited
}

// periods are in order. One without an end lasts for centuries.
type periods []struct{ from, to time.Time }

func (p *periods) start(now, until time.Time) {
	p.end(now)
	*p = append(*p, periods{{now, cmp.Or(until, now.AddDate(200, 0, 0))}}...)
}

func (p *periods) end(now time.Time) {
	if p.at(now) {
		(*p)[len(*p)-1].to = now
	}
}

func (p periods) at(now time.Time) bool { return p.covers(now, now) }

func (p periods) covers(from, to time.Time) bool {
	return slices.ContainsFunc(p, func(one struct{ from, to time.Time }) bool { return !from.Before(one.from) && to.Before(one.to) })
}

// lastEnd returns now during a period, and zero before the first.
func (p periods) lastEnd(now time.Time) time.Time {
	if len(p) == 0 {
		return time.Time{}
	}
	return instant.Earliest(p[len(p)-1].to, now)
}

// endOf returns the end of the period that an instant is in, or else that instant.
func (p periods) endOf(at time.Time) time.Time {
	for _, one := range p {
		if !at.Before(one.from) && at.Before(one.to) {
			return one.to
		}
	}
	return at
}

// within returns how much of the time between two instants they take.
func (p periods) within(from, to time.Time) (sum time.Duration) {
	for _, one := range p {
		sum += max(0, instant.Earliest(one.to, to).Sub(latest(one.from, from)))
	}
	return sum
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

func (f *facts) lastStart() time.Time {
	if len(f.commands) == 0 {
		return begin()
	}
	return f.commands[len(f.commands)-1].started
}

// lastSuccessEverywhere returns when the job has certainly last succeeded. One host of several is not enough.
func (f *facts) lastSuccessEverywhere() time.Time {
	if f.def.Each != "" {
		return begin()
	}
	return f.lastEnd((*command).ownSuccess)
}
