package shard

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/runs"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// placed describes a dispatched run that has not started.
func (rp *reports) placed(j *store.Job, a *jobstate.Active) placement.Run {
	return placement.Run{
		ID: a.ID, Job: j.Name, Target: rp.runs.QueueOf(j, a), Backfill: a.Backfill != "",
		NotBefore: a.NotBefore, Staged: a.Staged, Placed: a.Placed, Holder: a.Holder,
		Movable: a.Phase == phase.Claimed && !a.Recalled() && rp.store.Workers.Lives(a.Holder, a.Incarnation),
	}
}

// notePolled handles the first report about a dispatch, which shows that a worker has taken it from its queue.
func (rp *reports) notePolled(j *store.Job, a *jobstate.Active, ev *run.Event, now time.Time) {
	rp.placer.NotePolled(ev.By, a.Staged, now)
	if ev.Type == run.EventReturned {
		rp.placer.NoteReturned(rp.runs.QueueOf(j, a), a.Placed, ev)
	}
	rp.runs.Settled(a)
}

// noteLate notes which runs of j are late.
func (rp *reports) noteLate(j *store.Job, now time.Time) {
	for i := range j.State.Active {
		if a := &j.State.Active[i]; a.Phase == phase.Dispatched && !now.Before(runs.OverdueAt(a)) {
			rp.late[a.Key()] = j
		}
	}
}

// recallLate recalls the runs that should have left their queue, and are better off elsewhere.
func (rp *reports) recallLate(now time.Time) {
	for _, key := range slices.SortedFunc(maps.Keys(rp.late), compareKeys) {
		j := rp.late[key]
		a := j.State.FindDispatch(key)
		if a == nil || a.Phase != phase.Dispatched || a.Recalled() || !rp.store.Decides(j) {
			delete(rp.late, key)
			continue
		}
		late := rp.placed(j, a)
		reason := rp.placer.MoveLate(&late, now)
		if reason != "" {
			rp.store.Touch(j)
			rp.runs.Recall(j, a, reason, now)
			delete(rp.late, key)
		}
	}
}

func compareKeys(a, b run.Key) int {
	return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Fence, b.Fence))
}

// rebalance recalls the overdue runs that would start sooner on another worker.
func (rp *reports) rebalance(touched []*store.Job, now time.Time) {
	for _, r := range rp.placer.Rebalance(rp.overdueRuns(touched, now), now) {
		j := rp.store.Job(r.Job)
		rp.store.Touch(j)
		rp.runs.Recall(j, j.State.Find(r.ID), run.ReasonUnclaimed, now)
	}
}

// overdueRuns returns the dispatched runs that are due and could move, by job and time.
func (rp *reports) overdueRuns(touched []*store.Job, now time.Time) (runs []placement.Run) {
	if len(rp.store.Workers) < 2 {
		return nil
	}
	for j, a := range rp.store.Active.Unstarted(now) {
		if a.Phase.InShard() || a.IsChild() || !rp.store.Decides(j) {
			continue
		}
		r := rp.placed(j, a)
		if rp.placer.HasOtherWorker(&r) {
			runs = append(runs, r)
		}
	}
	runs = append(runs, rp.betweenWorkers(touched)...)
	slices.SortFunc(runs, func(a, b placement.Run) int {
		return cmp.Or(cmp.Compare(a.Job, b.Job), a.NotBefore.Compare(b.NotBefore), cmp.Compare(a.ID, b.ID))
	})
	return runs
}

// betweenWorkers returns the runs that were recalled for another worker and have come back in this Step. They are
// placed after the snapshot, so Rebalance must not forget their worker. With slow commits, most Steps have a snapshot.
func (rp *reports) betweenWorkers(touched []*store.Job) (runs []placement.Run) {
	for _, j := range touched {
		for i := range j.State.Active {
			a := &j.State.Active[i]
			if a.Phase == phase.Undecided && rp.placer.IsMoving(a.ID) {
				runs = append(runs, rp.placed(j, a))
			}
		}
	}
	return runs
}

// nextLate returns when noteLate finds another run of j, or zero.
func (rp *reports) nextLate(j *store.Job) (at time.Time) {
	for i := range j.State.Active {
		if a := &j.State.Active[i]; a.Phase == phase.Dispatched && rp.late[a.Key()] == nil {
			at = instant.Sooner(at, runs.OverdueAt(a))
		}
	}
	return at
}

// inPauseOrBlackout reports whether the dispatched run a would now start during a blackout, or as a timer during a pause.
func (rp *reports) inPauseOrBlackout(j *store.Job, a *jobstate.Active, now time.Time) bool {
	return a.Attempt == 1 && !now.Before(a.NotBefore) && rp.runs.AdmissionJob(j).PauseOrBlackout(j.State.OriginOf(a), now).Do == admission.Wait
}

// recallForPauseOrBlackout recalls the runs that have waited for a slot until a blackout or a pause began. When a
// blackout begins, the runs in the shard are decided again too, because they are not late during it.
func (rp *reports) recallForPauseOrBlackout(visit store.Visit, lastSnapshot, now time.Time) {
	for _, j := range visit.Jobs {
		if hasPauseOrBlackouts(j) { // time alone begins a blackout
			rp.store.Revisit(j)
		}
	}
	blackoutChanged := func(j *store.Job) bool {
		before, _ := j.Exclusions.Blackout(lastSnapshot)
		current, _ := j.Exclusions.Blackout(now)
		return current != before
	}
	concerned := func(j *store.Job) bool {
		if !hasPauseOrBlackouts(j) || !rp.store.Decides(j) {
			return false
		}
		blackout, _ := j.Exclusions.Blackout(now)
		return blackout != "" || j.Paused() || blackoutChanged(j)
	}
	for _, j := range visit.Where(concerned) {
		rp.runs.RecallUnstarted(j, func(a *jobstate.Active) bool { return rp.inPauseOrBlackout(j, a, now) }, now)
		if blackoutChanged(j) && j.State.HasWaiting() {
			rp.store.Touch(j)
		}
	}
}

// hasPauseOrBlackouts reports whether j has unfinished runs, and is paused or has blackouts.
func hasPauseOrBlackouts(j *store.Job) bool {
	if j.Def == nil || len(j.State.Active) == 0 {
		return false
	}
	return j.Exclusions.HasBlackouts() || j.Paused()
}

// outdated reports whether a run that its worker wants confirmed must be admitted again instead.
func (rp *reports) outdated(j *store.Job, a *jobstate.Active, now time.Time) bool {
	if j.Def == nil || !runs.Recallable(a) {
		return false
	}
	delayedByOutage := rp.store.Outage.Covers(a, now) && now.Sub(a.NotBefore) > admission.Grace
	return delayedByOutage || rp.inPauseOrBlackout(j, a, now)
}
