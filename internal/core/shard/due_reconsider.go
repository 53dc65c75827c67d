package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/runs"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// reconsiderStaged applies a new definition to the runs that are on no queue yet.
func (dt *dueTimes) reconsiderStaged(j *store.Job, now time.Time) {
	for _, id := range store.Unfinished(j.State, func(a *jobstate.Active) bool {
		return a.Phase.InShard() && runs.Affects(j, run.ReasonEdited, a, now)
	}) {
		dt.reconsider(j, j.State.Find(id), run.ReasonEdited, now)
	}
}

// reconsider decides again about a first attempt that was taken back. It waits
// if the job's schedule still contains its due time and the catch-up policy
// still covers it. Otherwise it ends.
func (dt *dueTimes) reconsider(j *store.Job, a *jobstate.Active, reason string, now time.Time) {
	dt.followZoneData(j, now)
	if a.Orphaned {
		// Only the run of a due time has nothing of the deleted job. The new one takes it if it has that due time too.
		if a.Trigger.Manual() || a.IsChild() || a.Override != nil || a.Takeovers > 0 {
			dt.runs.EndUnstarted(j, a, run.ReasonDeleted, now)
			return
		}
		dt.store.Write(j)
		a.Orphaned = false
		if j.State.Links != nil {
			j.Track(&jobstate.Deferred{ID: a.ID, Due: a.Due, Trigger: a.Trigger}, now)
		}
	}
	if dt.withdrawable(j, a, now) {
		dt.withdrawEarly(j, a, now)
		return
	}
	if !j.Schedules(a.Due) || dt.runs.AdmissionJob(j).Missed(a.NotBefore, false, now) {
		dt.runs.EndUnstarted(j, a, whyGivenUp(j, a, reason), now)
		return
	}
	dt.store.Write(j)
	if !a.IsChild() && runs.AwaitsNeeds(j, a.Override) {
		dt.decideWithNeeds(j, a, now)
		return
	}
	if !a.Phase.InShard() {
		dt.runs.TakeBack(j, a, time.Time{}, now)
	}
	if !a.IsChild() && !a.Override.MetNeeds() { // the jitter may have changed
		a.NotBefore, a.Waited = a.Due.Add(runs.JitterOf(j, a.ID)), 0
	}
	if reason == run.ReasonOverlap && a.Reason != run.ReasonMissed {
		a.Displace()
	}
}

// decideWithNeeds ends a, which was staged before its job had needs, and decides its due time again.
func (dt *dueTimes) decideWithNeeds(j *store.Job, a *jobstate.Active, now time.Time) {
	staged := *a
	dt.runs.EndUnstarted(j, a, run.ReasonEdited, now)
	if staged.Due.After(j.State.Through) {
		return
	}
	dt.decide(j, staged.Due, run.TriggerSchedule, now)
	// If the run was late on its queue, its targets have had that notice, and must not get it again.
	if w := j.State.Links.FindWaiting(staged.ID); w != nil {
		w.Late = staged.Late
	}
}

// whyGivenUp returns the reason with which a recalled run ends if reconsider does not let it wait.
func whyGivenUp(j *store.Job, a *jobstate.Active, recall string) string {
	madeWay := recall == run.ReasonOverlap
	// A correction of the clock also recalls runs as edited. The clock may be ahead again when the worker answers.
	clockWasSetBack := !a.Due.After(j.State.Clock.Reached)
	comesAgain := a.Due.After(j.State.Through) || clockWasSetBack
	reopened := recall == run.ReasonEdited && comesAgain
	wouldBeDecidedAgain := j.Schedules(a.Due) && (madeWay || reopened)
	switch {
	case !wouldBeDecidedAgain:
		return recall
	case j.PausedAt(a.Due):
		return run.ReasonPaused
	}
	return run.ReasonMissed
}
