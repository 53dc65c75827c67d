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
	// Pending counts them. Next is from when the first one is late: its time, or the end of a wait that
	// makes nobody late, such as for timers.rate. Both may be a second old.
	Pending int       `json:"pending" bound:"count" reset:"keep"`
	Next    time.Time `json:"next,omitzero" reset:"keep"`
	// Waits says why timers that are due have not fired.
	Waits run.Reason `json:"waits,omitempty" bound:"maxReason" reset:"keep"`
	// Late is the delay of the last notice that reported those timers as late.
	Late time.Duration `json:"late_ms,omitzero" reset:"keep"`
	// ResumesAt is the end of the last pause or blackout. The wait before that sends no notice.
	ResumesAt time.Time `json:"held_until,omitzero" reset:"keep"`
	// Parked counts the job's ParkedRetry records.
	Parked int `json:"parked,omitzero" bound:"count" reset:"keep"`
	// Epoch is the first timer.Table that counts.
	Epoch int64 `json:"epoch,omitzero" bound:"count" reset:"keep"`
	// JobDeleted says that the pending timers of earlier epochs become dead letters. Otherwise they have moved to another Kafka.
	JobDeleted bool `json:"job_deleted,omitzero" reset:"keep"`
	// Doubt is when records were lost. A timer that was due by then may have fired, so its run is dead at once.
	Doubt time.Time `json:"doubt,omitzero" reset:"now"`
	// Defaults has those of the job's parameters.
	Defaults TimerDefaults `json:"defaults,omitempty" bound:"jobstate.MaxTimerDefaults" reset:"keep"`
	// Commands has the requests from the commands topic until the timers are loaded.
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

// ByTimer reports whether a is the run of a timer, or a part of one.
func (st *JobState) ByTimer(a *Active) bool { return st.Root(a).Override.Timer() != "" }

// RoomForRequeue reports whether a job is so far from its limits that the requeue of a timer is not skipped for them.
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

// Deleted returns the state in which none of the present timers counts. t may be nil.
func (t *TimerState) Deleted(now time.Time) *TimerState {
	if t == nil {
		return nil
	}
	return &TimerState{Epoch: max(t.Epoch+1, now.Unix()), Defaults: t.Defaults}
}

// WhyDueWait returns Waits. t may be nil.
func (t *TimerState) WhyDueWait() run.Reason { return cmp.Or(t, &TimerState{}).Waits }
