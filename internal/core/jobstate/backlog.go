package jobstate

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Unstarted is a run of a job's backlog.
type Unstarted struct {
	ID run.ID
	// Pausable says that pausing the job would skip the run. ByTimer says that a timer has created it.
	Pausable, ByTimer bool
}

// Backlog returns the runs that should have started and still wait for an attempt. It leaves out runs that are only
// staged ahead of their time, and runs of backfills, because a backfill would replace a cancelled run with its next
// one.
//
// The runs that are furthest from a start come first, so that cancelling them in this order lets none of the others
// start. Runs that wait among the timers are not included.
func (st *JobState) Backlog(now time.Time) []Unstarted {
	var all []Unstarted
	add := func(a *Active) {
		rights, first := st.OriginOf(a).Rights(), a.Attempt == 1
		staged := first && rights.Expires && a.NotBefore.After(now)
		if !rights.Last && !staged {
			all = append(all, Unstarted{ID: a.ID, Pausable: first && rights.Pause == admission.Skip, ByTimer: a.Override.Timer() != ""})
		}
	}
	for i := 0; st.Links != nil && i < len(st.Links.Waiting); i++ {
		d := st.Links.Waiting[i].Released()
		add(d.AsActive())
	}
	for i := range st.Deferred {
		add(st.Deferred[i].AsActive())
	}
	for _, a := range st.ActiveByDue() {
		if !a.HasStarted() && a.Cancel == "" {
			add(&a)
		}
	}
	return all
}

// JitteredDue returns the earliest due time that has passed, and whose run only waits for its jitter. It is zero if there is none.
func (st *JobState) JitteredDue(now time.Time) (due time.Time) {
	for i := range st.Active {
		a := &st.Active[i]
		passed := !a.Trigger.Manual() && !a.IsChild() && !a.Due.After(now)
		earliest := due.IsZero() || a.Due.Before(due)
		if passed && earliest && st.waitsForJitter(a, now) {
			due = a.Due
		}
	}
	return due
}

// waitsForJitter reports whether a is planned for later and waits for nothing else. For a parent, that must be true of
// all its children.
func (st *JobState) waitsForJitter(a *Active, now time.Time) bool {
	if a.FanOut == nil {
		onlyJitter := a.Reason == "" || a.Reason.Is(run.ReasonJitter)
		return a.Attempt == 1 && !a.HasStarted() && !a.Recalled() && a.NotBefore.After(now) && onlyJitter
	}
	waiting := 0
	for i := range st.Active {
		if part := &st.Active[i]; part.Parent == a.ID && st.waitsForJitter(part, now) {
			waiting++
		}
	}
	return waiting > 0 && waiting == a.FanOut.Left && a.FanOut.Results.Total() == 0
}

// UnstartedTimers returns the number of timers that have fired, and whose runs wait for an attempt.
func (st *JobState) UnstartedTimers() int {
	if st.Timers == nil {
		return 0
	}
	n := st.Timers.Parked
	for _, r := range st.Backlog(time.Time{}) { // the time only matters for the schedule
		if r.ByTimer {
			n++
		}
	}
	return n
}

// Origin returns the origin of a run with this trigger, override and backfill. The origin decides which rules of
// package admission apply to the run.
func (st *JobState) Origin(trigger run.Trigger, own *Override, backfill string) admission.Origin {
	var progress *run.Progress
	if b := st.FindBackfill(backfill); b != nil {
		progress = &b.Progress
	}
	return admission.OriginOf(trigger, own.Timer(), progress)
}

// OriginOf returns the origin of a. A child has that of its parent.
func (st *JobState) OriginOf(a *Active) admission.Origin {
	a = st.Root(a)
	return st.Origin(a.Trigger, a.Override, a.Backfill)
}

// Unfinished returns the number of runs that have not ended, wherever they wait.
func (st *JobState) Unfinished() int {
	n := len(st.Active) + len(st.Deferred)
	if st.Links != nil {
		n += len(st.Links.Waiting)
	}
	return n
}

// HasWaiting reports whether any run of the job is still in the shard, and so neither on a queue nor with a worker.
func (st *JobState) HasWaiting() bool {
	waits := st.Unfinished() > len(st.Active)
	for i := 0; !waits && i < len(st.Active); i++ {
		waits = st.Active[i].Phase.InShard()
	}
	return waits
}

// QueuedRequests counts the runs that are deferred or wait for their needs, and that may start although the job is
// paused, such as manual runs.
func (st *JobState) QueuedRequests() (n int) {
	for _, d := range st.Deferred {
		if st.Origin(d.Trigger, d.Override, "").Rights().Pause == admission.Start {
			n++
		}
	}
	return n + st.Links.CountWaiting(func(w *Waiting) bool {
		return st.Origin(w.Trigger, w.Override, w.Backfill).Rights().Pause == admission.Start && !st.FindBackfill(w.Backfill).Paused()
	})
}
