package jobstate

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Owed records the due times that a job should have run and has not, since its last result. Package health needs it to
// find a stall, because skipped due times leave no unfinished run behind.
type Owed struct {
	// Dropped has due times that have ended without a result, although nobody chose that. It keeps the
	// oldest and the newest ones, in order.
	Dropped []Dropped `json:"dropped,omitempty" bound:"maxRecent"`
	// Reason is why the newest was dropped, and Dependency the job that has caused that, if any.
	Reason     string `json:"reason,omitempty" bound:"maxReason"`
	Dependency string `json:"dependency,omitempty" bound:"job.MaxName"`

	// Excused is since when a drain, a hold, a blackout or a paused dependency holds the job's runs back, or zero.
	Excused time.Time `json:"excused,omitzero"`
	// Resumed is when the job could last continue after such a wait, or after an outage.
	Resumed time.Time `json:"resumed,omitzero"`
}

// Dropped is a due time that has ended without a result. At is when it was skipped, or zero if it had a run and a newer
// one replaced that.
type Dropped struct {
	Due time.Time `json:"due"`
	At  time.Time `json:"at,omitzero"`
}

// MaxDropped limits Owed.Dropped to the two oldest and the two newest due times. Two make a stall. The newest are kept
// so that a backfill of the oldest does not hide the stall.
const MaxDropped = 4

// Stall says since when a job is stalled, and what is in its way.
type Stall struct {
	Since time.Time `json:"since" doc:"The first due time whose work is not done."`

	Run     run.ID    `json:"run,omitempty" doc:"The job's unfinished run that is in the way, if there is one."`
	Due     time.Time `json:"due,omitzero" doc:"The due time of that run."`
	Host    string    `json:"host,omitempty" bound:"maxWho"`
	Attempt int       `json:"attempt,omitzero" bound:"small"`
	Running bool      `json:"running,omitzero"`
	Hung    bool      `json:"hung,omitzero" doc:"That run has taken far longer than it should. Later runs may succeed."`

	Reason        string `json:"reason,omitempty" bound:"maxReason" doc:"What that run waits for. Otherwise, why the last due time was skipped or replaced."`
	Dependency    string `json:"dependency,omitempty" bound:"job.MaxName" doc:"The job that this one waits for, or that holds its lock."`
	DependencyRun run.ID `json:"dependency_run,omitempty" doc:"The unfinished run of that job, if it is known."`
}

// Lock returns the name of the lock that the job waits for.
func (s *Stall) Lock() (name string, waits bool) {
	reason := run.Reason(s.Reason)
	return reason.Detail(), reason.Is(run.ReasonLock)
}

// Copy returns a copy of o that may be changed. o may be nil.
func (o *Owed) Copy() Owed {
	if o == nil {
		return Owed{}
	}
	c := *o
	c.Dropped = slices.Clone(o.Dropped)
	return c
}

// newest returns the latest dropped due time, or zero. o may be nil.
func (o *Owed) newest() time.Time {
	if o == nil || len(o.Dropped) == 0 {
		return time.Time{}
	}
	return o.Dropped[len(o.Dropped)-1].Due
}

// EndsWithoutResult reports whether ev skips or cancels due times of the schedule.
func EndsWithoutResult(ev *run.Event) bool {
	ends := ev.Type == run.EventSkipped || ev.Type == run.EventEnded
	noResult := ev.State == run.StateSkipped || ev.State == run.StateCancelled
	return ends && noResult && !ev.Trigger.Manual() && ev.Parent == ""
}

// FirstCause returns the reason of a skip, or of the skip up the chain of dependencies that has led to it.
func FirstCause(ev *run.Event) run.Reason {
	if ev.Need != nil && run.Reason(ev.Reason).Is(run.ReasonUpstreamSkipped) {
		return run.Reason(cmp.Or(ev.Need.Cause, ev.Need.Reason))
	}
	return run.Reason(ev.Reason)
}

// Drops reports whether ev skips or cancels due times that should have run, and that therefore count towards a stall.
// Skips that somebody chose, as with a pause, a drain or a hold, do not count. Nor do those of a job that only runs
// after a failure and had none to handle.
func (st *JobState) Drops(ev *run.Event) bool {
	if !EndsWithoutResult(ev) {
		return false
	}
	cause := FirstCause(ev)
	chosen := OccasionOfSkip(string(cause)) == "" || cause.Obstacle().Deliberate
	lackedNeeds := ev.Need != nil || cause.Is(run.ReasonNeedsTimeout, run.ReasonNeedsFull)
	nothingToHandle := lackedNeeds && st.Links.HandlesFailures()
	return !chosen && !nothingToHandle
}

// NoteOwed updates Owed for an event that the shard has written. If the event drops due times, it records the first and
// the last of them, with the reason.
func (st *JobState) NoteOwed(ev *run.Event) {
	if EndsWithoutResult(ev) && FirstCause(ev).Is(run.ReasonUpstreamSucceeded) {
		st.Owed = nil // the job only runs after a failure, so this is its usual result
	}
	excused := st.Owed != nil && !st.Owed.Excused.IsZero()
	madeEarly := ev.Due.Sub(ev.At) > ClockTolerance // a clock was ahead, and the due time does not come again
	if excused || madeEarly || !st.Drops(ev) {
		return
	}
	o := st.Owed.Copy()
	o.Reason, o.Dependency = ev.Reason, ""
	if ev.Need != nil {
		o.Reason, o.Dependency = run.BareReason(ev.Reason), ev.Need.Job
	}
	if run.Reason(ev.Reason).Is(run.ReasonMissed) {
		o.Resumed = ev.At.UTC()
	}
	at := ev.At
	replaced := run.Reason(ev.Reason).Is(run.ReasonReplaced)
	if replaced {
		at = time.Time{}
	}
	if replaced && ev.Trigger == run.TriggerCatchUp { // an outage has delayed it, even if no due time was missed
		o.Resumed = instant.Latest(o.Resumed, ev.Due.Add(Tick).UTC())
	}
	o.add(ev.Due, at)
	o.add(instant.Latest(ev.Due, ev.Through), at)
	st.Owed = &o
	st.forgetSettled()
}

// add inserts a dropped due time in order. If the list is then too long, it removes the one in the middle.
func (o *Owed) add(due, at time.Time) {
	i, listed := slices.BinarySearchFunc(o.Dropped, due, func(d Dropped, due time.Time) int { return d.Due.Compare(due) })
	if !listed {
		o.Dropped = slices.Insert(o.Dropped, i, Dropped{Due: due.UTC(), At: at.UTC()})
	}
	if len(o.Dropped) > MaxDropped {
		o.Dropped = slices.Delete(o.Dropped, MaxDropped/2, MaxDropped/2+1)
	}
}

// forgetSettled removes the dropped due times after which the job has had a result, and sets Owed to nil if nothing is
// left.
func (st *JobState) forgetSettled() {
	if st.Owed == nil {
		return
	}
	o, settled := st.Owed.Copy(), st.SettledThrough()
	o.Dropped = slices.DeleteFunc(o.Dropped, func(d Dropped) bool { return !d.Due.After(settled) })
	st.Owed = &o
	if len(o.Dropped) == 0 && o.Excused.IsZero() && !o.Resumed.After(settled) {
		st.Owed = nil
	}
}

// HandlesFailures reports whether the job only runs if a dependency fails. l may be nil.
func (l *Links) HandlesFailures() bool {
	return l != nil && slices.ContainsFunc(l.Needs, func(n job.Need) bool { return n.On == job.OnFailure || n.On == job.OnAnyFailure })
}
