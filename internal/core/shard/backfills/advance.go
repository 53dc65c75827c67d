package backfills

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/runs"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// Advance dispatches runs of j's backfills, and ends the backfills that
// are complete.
func (bs *Backfills) Advance(j *store.Job, now time.Time) {
	for _, id := range bs.inTurn(j) {
		for range run.MaxParallel {
			b := j.State.FindBackfill(id)
			due, ok := j.NextOf(b)
			if !ok || !bs.mayDispatch(j, b, now) {
				break
			}
			bs.backfillDue(j, b, due, now)
			bs.runs.Admit(j, now)
			if _, more := j.NextOf(b); !more {
				bs.chainDone(j, b, now)
			}
		}
		b := j.State.FindBackfill(id)
		if !hasFinished(j, b) {
			continue
		}
		if b.Progress.Phase != run.PhaseCancelled {
			b.Progress.Phase = run.PhaseDone
		}
		bs.report(j, b, "", "", now)
		j.State.DropBackfill(id)
	}
}

func backfillIDs(st *jobstate.JobState) []string {
	ids := make([]string, len(st.Backfills))
	for i := range st.Backfills {
		ids[i] = st.Backfills[i].Progress.ID
	}
	return ids
}

// backfillDue begins the run for a due time, unless there is one already. It cancels the
// backfill if the job was edited and no longer accepts its parameters.
func (bs *Backfills) backfillDue(j *store.Job, b *jobstate.Backfill, due, now time.Time) {
	if _, err := j.Def.Params.Carry(b.Progress.Params); err != nil {
		bs.cancel(j, b, b.Progress.By, runs.InvalidParams(err), now)
		return
	}
	b.Progress.Through = due.UTC()
	if w := j.State.Links.FirstWaiting(func(w *jobstate.Waiting) bool {
		return w.Due.Equal(due) && (w.Backfill == b.Progress.ID || adopts(j, b, w))
	}); w != nil {
		if bs.store.Write(j); w.Backfill == b.Progress.ID || b.HasAdopted(due) {
			bs.runs.Query(j, w, now) // tells the upstream jobs how far b has come
		} else {
			bs.adopt(j, b, w, now)
		}
		return
	}
	limited := slices.IndexFunc(b.Known, func(k run.Known) bool { return len(k.Hosts) > 0 && k.Contains(due) })
	var since time.Time
	undone := b.Progress.OnlyMissed && j.Counts(b) && !hasSucceeded(j, due)
	if limited >= 0 || undone { // an earlier success may have missed these hosts, or a chain may have undone it
		since = b.Progress.At
	}
	ranMeanwhile := b.Progress.OnlyMissed && ran(j, due, since, !j.Counts(b))
	if b.HasAdopted(due) || ranMeanwhile {
		bs.store.Write(j) // no event says that it was passed over
		return
	}
	d := jobstate.Deferred{ID: run.NewID(j.State.Job, due, b.Progress.ID), Due: due.UTC(), Trigger: run.TriggerBackfill, Backfill: b.Progress.ID}
	if b.Progress.IgnoreNeeds && j.Def.Waits() {
		d.Override = &jobstate.Override{NeedsMet: true}
	}
	if limited >= 0 {
		d.Override = &jobstate.Override{NeedsMet: d.Override != nil, Hosts: runs.SortedSet(b.Known[limited].Hosts)}
		bs.store.Write(j)
	}
	bs.runs.Submit(j, d, b.Known, now)
}

// ran reports whether a due time has an unfinished run, or one that recently succeeded, and not before since.
// It only looks at the runs with other parameters, or only at those without.
func ran(j *store.Job, due, since time.Time, otherParams bool) bool {
	for r := range j.UnfinishedRuns {
		if r.Due.Equal(due) && j.HasOtherParams(r.Backfill, r.Override) == otherParams {
			return true
		}
	}
	return slices.ContainsFunc(j.State.Recent, func(r jobstate.Summary) bool {
		return r.Due.Equal(due) && r.OtherParams == otherParams && r.State == run.StateSucceeded && !r.EndedAt.Before(since)
	})
}

// hasSucceeded reports whether the dependants of j see a success for a due time.
func hasSucceeded(j *store.Job, due time.Time) bool {
	if j.State.Links == nil {
		return ran(j, due, time.Time{}, false)
	}
	e := j.State.Links.Results.Find(due)
	return e != nil && e.Succeeded()
}

// unfinishedOf returns how many runs of b have begun and not ended, or wait for their needs.
func unfinishedOf(j *store.Job, b *jobstate.Backfill) int {
	return b.Progress.Unfinished() + j.State.Links.CountWaiting(func(w *jobstate.Waiting) bool { return w.Backfill == b.Progress.ID })
}

// hasFinished reports whether b has no due time and no unfinished run left.
func hasFinished(j *store.Job, b *jobstate.Backfill) bool {
	if unfinishedOf(j, b) > 0 || j.AwaitsTiming() && b.Progress.Phase != run.PhaseCancelled {
		return false
	}
	_, more := j.NextOf(b)
	return !more
}

// mayDispatch reports whether b may make its next run. A worker must have a slot for it.
func (bs *Backfills) mayDispatch(j *store.Job, b *jobstate.Backfill, now time.Time) bool {
	if due, _ := j.NextOf(b); b.HasAdopted(due) {
		return true // it has its run already
	}
	if b.Progress.Phase != run.PhaseRunning || b.Progress.Unfinished() >= b.Progress.Parallel || bs.blockedByNeeds(j, b) {
		return false
	}
	slots := bs.runs.Capacity(j)
	getsSpare := slots.Spare > 0 && b.Progress.Unfinished() == 0
	hasSlot := slots.Left > 0 || getsSpare
	return hasSlot && bs.runs.Offer(j, admission.Backfill, now).Do == admission.Start // a repair waits for a blackout as a run, which explains it
}

// Ready reports whether Advance has something to do now.
func (bs *Backfills) Ready(j *store.Job, now time.Time) bool {
	if j.Def == nil {
		return false
	}
	for i := range j.State.Backfills {
		b := &j.State.Backfills[i]
		if _, more := j.NextOf(b); more && bs.mayDispatch(j, b, now) || !more && hasFinished(j, b) {
			return true
		}
	}
	return false
}
