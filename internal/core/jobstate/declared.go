package jobstate

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

//go:generate go run ../../../tools/recordgen

// The exported functions in this file do to each field what its tags say. CONTRIBUTING.md describes the tags, and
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

// Reset removes all unfinished work and counts the due times up to now as decided, because records are lost.
func (st *JobState) Reset(now time.Time) { resetInJobState(st, now) }

// Reset is like JobState.Reset, for the links alone. l may be nil.
func (l *Links) Reset(now time.Time) {
	if l != nil {
		resetInLinks(l, now)
	}
}

// ForgetWrongTimes removes the times of a clock that was ahead. They would hide the job's problems until then.
func (st *JobState) ForgetWrongTimes(now time.Time) { clockInJobState(st, now.UTC()) }

// Delete removes what a new job of the same name must not inherit.
func (st *JobState) Delete(now time.Time) { deleteInJobState(st, now) }

func (st *JobState) deleteTimers(now time.Time) {
	if st.Timers != nil {
		st.Timers = st.Timers.Deleted(now)
		st.Timers.JobDeleted = true
	}
}

func (l *Links) resend(time.Time) { l.Resend() }

// forgetDuration removes a duration that may include the jump.
func (r *Summary) forgetDuration(now time.Time) {
	if r.EndedAt.Sub(now) > ClockTolerance {
		r.Took = 0
	}
}

// forgetJump takes a jump out of Suspended once the clock has come back.
func (a *Active) forgetJump(now time.Time) {
	if a.SuspendedUntil.After(now) {
		a.Suspended = max(a.Suspended-a.SuspendedUntil.Sub(now), 0).Truncate(time.Millisecond)
	}
}

func (st *JobState) correctHosts(now time.Time) {
	for _, name := range st.Roster.Expected() {
		st.ChangeHost(name, func(h *Host) { clockInHost(h, now) })
	}
}

func (st *JobState) correctSuccessDue(now time.Time) {
	if w := st.Watch; w != nil && w.SuccessDue.After(now) {
		w.SuccessDue = instant.Sooner(NewestSuccess(st.Recent), now)
	}
}

func (w *Watch) correctOverdue(now time.Time) {
	w.Overdue = slices.DeleteFunc(w.Overdue, func(d Deadline) bool { return d.Until.After(now) })
}

func (w *Watch) correctExcused(now time.Time) {
	w.Excused = slices.DeleteFunc(w.Excused, func(r run.Range) bool { return r.From.After(now) })
	for i := range w.Excused {
		w.Excused[i].To = instant.Earliest(w.Excused[i].To, now)
	}
}
