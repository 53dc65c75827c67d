package jobstate

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

//go:generate go run ../../../tools/recordgen

// The exported functions in this file do to each field what its tags say. docs/internals/changes.md describes the tags, and
// state_gen.go has the code that follows from them. The unexported methods are the actions that tags name.

// Snapshot returns a copy of st that later Steps do not change.
func Snapshot(st JobState) JobState {
	unshareJobState(&st)
	return st
}

// Clone is like Snapshot. w may be nil.
func (w *Watch) Clone() *Watch {
	if w == nil {
		return nil
	}
	c := *w
	unshareWatch(&c)
	return &c
}

// Reset is used after records were lost, as in a restore from a backup. It removes all unfinished work, and counts the
// due times up to now as decided, because any of them may have run.
func (st *JobState) Reset(now time.Time) { resetInJobState(st, now) }

// Reset is like JobState.Reset, for the links alone. l may be nil.
func (l *Links) Reset(now time.Time) {
	if l != nil {
		resetInLinks(l, now)
	}
}

// ForgetWrongTimes corrects the times in the state that lie in the future, once a clock that was ahead has been set
// right. A last success in the future, for example, would hide missed deadlines until then.
func (st *JobState) ForgetWrongTimes(now time.Time) { clockInJobState(st, now.UTC()) }

// Delete is called when the job is deleted. It removes what a new job of the same name must not inherit.
func (st *JobState) Delete(now time.Time) { deleteInJobState(st, now) }

// deleteTimers makes the job's pending timers invalid when the job is deleted, and marks them to become dead letters.
func (st *JobState) deleteTimers(now time.Time) {
	if st.Timers != nil {
		st.Timers = st.Timers.Deleted(now)
		st.Timers.JobDeleted = true
	}
}

// resend is Resend in the form that tags can name.
func (l *Links) resend(time.Time) { l.Resend() }

// forgetDuration removes the duration of a run that ended in the future, because it may include the clock's jump.
func (r *Summary) forgetDuration(now time.Time) {
	if r.EndedAt.Sub(now) > ClockTolerance {
		r.Took = 0
	}
}

// forgetJump takes the clock's jump out of Suspended again, once the clock has been corrected.
func (a *Active) forgetJump(now time.Time) {
	if a.SuspendedUntil.After(now) {
		a.Suspended = max(a.Suspended-a.SuspendedUntil.Sub(now), 0).Truncate(time.Millisecond)
	}
}

// correctHosts corrects the future times of each expected host, once the clock has been corrected.
func (st *JobState) correctHosts(now time.Time) {
	for _, name := range st.Roster.Expected() {
		st.ChangeHost(name, func(h *Host) { clockInHost(h, now) })
	}
}

// correctSuccessDue replaces a Watch.SuccessDue that lies in the future by the due time of the newest real success, but
// by now at the latest.
func (st *JobState) correctSuccessDue(now time.Time) {
	if w := st.Watch; w != nil && w.SuccessDue.After(now) {
		w.SuccessDue = instant.Sooner(NewestSuccess(st.Recent), now)
	}
}

// correctOverdue forgets the missed deadlines that, by the corrected clock, have not passed yet.
func (w *Watch) correctOverdue(now time.Time) {
	w.Overdue = slices.DeleteFunc(w.Overdue, func(d Deadline) bool { return d.Until.After(now) })
}

// correctExcused cuts the excused periods off at now, once the clock has been corrected.
func (w *Watch) correctExcused(now time.Time) {
	w.Excused = slices.DeleteFunc(w.Excused, func(r run.Range) bool { return r.From.After(now) })
	for i := range w.Excused {
		w.Excused[i].To = instant.Earliest(w.Excused[i].To, now)
	}
}
