package health

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// obstacle describes the run that the job's work depends on, or else why its last due time was dropped.
func (j Job) obstacle(now time.Time) jobstate.Stall {
	st, owed := j.State, cmp.Or(j.State.Owed, &jobstate.Owed{})
	if a := j.runInTheWay(now); a != nil {
		stall := jobstate.Stall{Run: a.ID, Due: a.Due.UTC(), Host: a.Host, Attempt: a.Attempt, Running: a.HasStarted(), Reason: string(a.Reason)}
		if stall.Running && owed.Reason == run.ReasonReplaced {
			stall.Reason = owed.Reason
		}
		if holder := j.LockHolders[st.Job]; holder != nil && a.Reason.Is(run.ReasonLock) {
			stall.Dependency, stall.DependencyRun = holder.Job, holder.Run
		}
		return stall
	}
	w := st.Links.FirstWaiting(func(w *jobstate.Waiting) bool { return !w.Trigger.Manual() && w.Due.After(st.SettledThrough()) })
	// A run that has only just asked says less than the skips before it.
	asksAfterSkips := w != nil && w.Phase() == phase.Asking && owed.Dependency != ""
	if w != nil && !asksAfterSkips {
		stall := jobstate.Stall{Run: w.ID, Due: w.Due.UTC(), Attempt: 1, Reason: run.ReasonOverlap}
		if len(w.Unmet) > 0 {
			stall.Reason, stall.Dependency, stall.DependencyRun = run.ReasonNeeds, w.Unmet[0].Job, w.Unmet[0].Run
		}
		return stall
	}
	return jobstate.Stall{Reason: cmp.Or(owed.Reason, run.ReasonOverlap), Dependency: owed.Dependency}
}

// runInTheWay returns the oldest of the active runs that have come furthest, or nil.
func (j Job) runInTheWay(now time.Time) (found *jobstate.Active) {
	settled := j.State.SettledThrough()
	for i := range j.State.Active {
		a := &j.State.Active[i]
		owed := !a.Trigger.Manual() && a.Due.After(settled)
		holdsUpOthers := j.Def.AtOnce() > 0 || j.Def.Lock != "" || j.Def.MaxUnfinished > 0
		matters := owed || holdsUpOthers
		if !matters || a.FanOut != nil || a.Due.After(now) {
			continue
		}
		if found == nil || cmp.Or(progress(found)-progress(a), a.Due.Compare(found.Due)) < 0 {
			found = a
		}
	}
	return found
}

// progress ranks runs by how far they have come.
func progress(a *jobstate.Active) int {
	switch {
	case a.HasStarted():
		return 3
	case a.IsRetry():
		return 2
	case a.Reason.Is(run.ReasonOverlap, run.ReasonHostBusy, run.ReasonMaxParallel):
		return 0
	}
	return 1
}

// Excused returns 1 if a drain, a hold or a blackout keeps an unfinished run from starting. If the run waits for a
// dependency that is paused or excused, it returns the dependency's depth plus one. Otherwise it returns 0.
func Excused(st *jobstate.JobState, id run.ID) (depth int) {
	excused := func(a *jobstate.Active) bool {
		return a.Reason.Obstacle().Deliberate || a.Reason.Is(run.ReasonBlackout, run.ReasonPaused)
	}
	if a := st.Find(id); a != nil {
		if excused(a) || st.WatchedPart(a, excused) != nil {
			return 1
		}
		return 0
	}
	w := st.Links.FindWaiting(id)
	if w == nil {
		return 0
	}
	if inBlackout := !w.NotBefore.IsZero(); inBlackout || st.Obstacle().Deliberate || st.FindBackfill(w.Backfill).Paused() {
		return 1
	}
	for _, need := range w.Unmet {
		if need.Excused > 0 && need.Excused < jobstate.MaxVia { // the bound ends the answers in a cycle of jobs
			depth = min(cmp.Or(depth, jobstate.MaxVia), need.Excused+1)
		}
	}
	return depth
}
