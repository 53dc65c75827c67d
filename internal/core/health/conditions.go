package health

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// A Condition is something that is wrong with a job now, in the form of a notice without targets.
type Condition struct {
	run.Notice
	// Key tells it from other conditions with the same When.
	Key   string
	Began time.Time
	// New says that it has just begun, or that Count has just grown from CountBefore.
	New         bool
	CountBefore int
	// Continues says that it is no news to those who know of an earlier one since the last success.
	Continues bool
	// Partial says that it concerns one run, one host or the timers. The success of another run does not end it.
	Partial bool
}

// Findings are the result of Update.
type Findings struct {
	Conditions []Condition
	// StateChanged says that the job's state has changed in a way that the events do not show.
	StateChanged bool
}

// A check collects the findings about a job at one moment.
type check struct {
	Job
	Findings
	now time.Time
}

// Update returns the conditions that hold, and records the new ones in the state. j must have a
// definition, and its due times must be decided up to now.
func (j Job) Update(now time.Time) Findings {
	c := check{Job: j, now: now}
	c.checkStall()
	if !j.Watched() {
		return c.Findings
	}
	c.checkLate()
	c.checkHolds()
	for i := range j.State.Active {
		a := &j.State.Active[i]
		c.checkHosts(a)
		c.checkLong(a)
	}
	c.checkSuccess()
	c.checkDoneBy()
	c.checkSkips()
	c.checkFailing()
	return c.Findings
}

// NextAt returns when time alone changes the result of Update, or zero.
func (j Job) NextAt(now time.Time) time.Time {
	if j.Def == nil {
		return time.Time{}
	}
	next := j.nextStallAt(now)
	if !j.Watched() {
		return next
	}
	next = instant.Sooner(next, j.nextLateAt(now))
	next = instant.Sooner(next, j.nextHoldLateAt())
	for i := range j.State.Active {
		a := &j.State.Active[i]
		next = instant.Sooner(next, j.hostFailureAt(a))
		next = instant.Sooner(next, j.nextLongAt(a, now))
	}
	next = instant.Sooner(next, j.nextNoSuccess().Until)
	return instant.Sooner(next, j.nextNotDone().certainAt)
}

func (c *check) reached(at time.Time) bool { return !at.IsZero() && !c.now.Before(at) }

func (c *check) add(found Condition) {
	c.Conditions = append(c.Conditions, found)
	c.StateChanged = c.StateChanged || found.New
}

// setOverdue replaces the missed deadline of the same kind.
func (j Job) setOverdue(d jobstate.Deadline) {
	w := j.State.Watch
	d.Cluster = j.Def.Cluster
	w.Overdue = slices.DeleteFunc(w.Overdue, func(old jobstate.Deadline) bool { return old.When == d.When })
	w.Overdue = append(w.Overdue, d)
}

// AboutRun describes a, which is in that state.
func AboutRun(when job.When, a *jobstate.Active, state run.State) Condition {
	n := run.Notice{When: when, Run: a.ID, Due: a.Due.UTC(), Trigger: a.Trigger, Attempt: a.Attempt, Worker: a.Holder, TimerKey: a.Override.Timer(), State: state}
	return Condition{Notice: n, Key: string(a.ID)}
}

// AboutEnd describes a, whose end is ev.
func AboutEnd(when job.When, a *jobstate.Active, ev *run.Event) Condition {
	c := AboutRun(when, a, ev.State)
	c.Reason, c.Outcome = ev.Reason, ev.Outcome.WithoutPrintedError()
	c.New = true
	return c
}

// KeyOf returns an instant as a part of a Key.
func KeyOf(at time.Time) string { return at.UTC().Format(time.RFC3339Nano) }

// IsKeyOfInstant reports whether key is a result of KeyOf.
func IsKeyOfInstant(key string) bool {
	_, err := time.Parse(time.RFC3339Nano, key)
	return err == nil
}
