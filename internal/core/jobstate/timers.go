package jobstate

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// TimerState is what the state of a job says about its timers. It is immutable.
type TimerState struct {
	// Pending counts the timers that have not fired. Like Next, it may be a second old.
	Pending int `json:"pending" bound:"count" reset:"keep"`
	// Next is the time from which the first timer counts as late. That is its own time, or the end of an intended wait,
	// such as that for timers.rate.
	Next time.Time `json:"next,omitzero" reset:"keep"`
	// Waits says why timers that are due have not fired.
	Waits run.Reason `json:"waits,omitempty" bound:"maxReason" reset:"keep"`
	// Late is the late_after of the last notice that reported the waiting timers as late.
	Late time.Duration `json:"late_ms,omitzero" reset:"keep"`
	// ResumesAt is the end of the last pause or blackout. Timers are not reported as late for the wait until then.
	ResumesAt time.Time `json:"held_until,omitzero" reset:"keep"`
	// Parked counts the job's ParkedRetry records.
	Parked int `json:"parked,omitzero" bound:"count" reset:"keep"`
	// Epoch rises when all timers of the job become invalid. A timer.Table of an earlier epoch no longer counts.
	Epoch int64 `json:"epoch,omitzero" bound:"count" reset:"keep"`
	// JobDeleted says that Epoch rose because the job was deleted, so the pending timers of earlier epochs become dead
	// letters. Otherwise they have moved to another Kafka.
	JobDeleted bool `json:"job_deleted,omitzero" reset:"keep"`
	// Doubt is when records were last lost, as in a restore, or zero. A timer that was due by then may have fired
	// already, so its run becomes a dead letter instead of starting.
	Doubt time.Time `json:"doubt,omitzero" reset:"now"`
	// Defaults has the current and the earlier defaults of the job's parameters.
	Defaults TimerDefaults `json:"defaults,omitempty" bound:"jobstate.MaxTimerDefaults" reset:"keep"`
	// Commands holds the requests for timers that arrive in the commands topic while the shard is still loading its
	// timers.
	Commands []run.TimerRequest `json:"commands,omitempty" bound:"jobstate.MaxTimerCommands" reset:"keep"`
}

// MaxTimerCommands bounds TimerState.Commands.
const MaxTimerCommands = 100

// Timer returns the key of the timer that has made a run with these settings, or "". o may be nil.
func (o *Override) Timer() string {
	if o == nil {
		return ""
	}
	return o.TimerKey
}

// ByTimer reports whether a timer has created a, or the parent of a.
func (st *JobState) ByTimer(a *Active) bool { return st.Root(a).Override.Timer() != "" }

// RoomForRequeue reports whether the job has room for the requeued run of a timer. Without room, the job's limits would
// skip the run, so the requeue must wait.
func (st *JobState) RoomForRequeue(def *job.Job, now time.Time) bool {
	ready := st.Unfinished()
	if ready >= min(cmp.Or(def.MaxUnfinished, admission.MaxFired), admission.MaxFired) {
		return false
	}
	for i := range st.Active {
		if st.Active[i].NotBefore.After(now) {
			ready--
		}
	}
	queueHasRoom := def.AtOnce() == 0 || ready < admission.MaxQueued
	return queueHasRoom && st.OwnBytes() < run.MaxOverrideBytes/2
}

// Count returns the number of pending timers. t may be nil.
func (t *TimerState) Count() int {
	if t == nil {
		return 0
	}
	return t.Pending + len(t.Commands)
}

// inUse reports whether a release without timers would lose something by ignoring t, which may be nil.
func (t *TimerState) inUse() bool {
	if t == nil {
		return false
	}
	return t.Count()+t.Parked > 0 || t.Epoch > 0 || !t.Doubt.IsZero()
}

// NextDue returns Next. t may be nil.
func (t *TimerState) NextDue() time.Time { return cmp.Or(t, &TimerState{}).Next }

// Deleted returns a state with a new epoch, in which none of the present timers counts. t may be nil.
func (t *TimerState) Deleted(now time.Time) *TimerState {
	if t == nil {
		return nil
	}
	return &TimerState{Epoch: max(t.Epoch+1, now.Unix()), Defaults: t.Defaults}
}

// WhyDueWait returns Waits. t may be nil.
func (t *TimerState) WhyDueWait() run.Reason { return cmp.Or(t, &TimerState{}).Waits }
