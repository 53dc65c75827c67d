package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/notice"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/backfills"
	"github.com/belfry-cron/belfry/internal/core/shard/runs"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// dueTimes is the layer that decides each due time once: it skips it, or submits its run. It also has all that moves or
// holds due times: catch-up, pauses, edits, the clock, and the answers of other jobs. The names of its files begin with "due".
type dueTimes struct {
	store     *store.Store
	runs      *runs.Runs
	backfills *backfills.Backfills

	// awaitRoom has the jobs whose due times have stayed undecided because their queue was full.
	awaitRoom store.Index
	// awaitClock has the jobs that wait because the clock is behind their last decision, at most until awaitUntil.
	awaitClock store.Index
	awaitUntil time.Time
}

// maxWalk is the maximum number of due times of a job that a Step looks at.
const maxWalk = notice.MaxSkippedAtOnce

// nextDecision returns when the next due time of j is to be decided or postponed, or zero.
func (dt *dueTimes) nextDecision(j *store.Job) time.Time {
	due, ok := j.Next()
	if j.Def == nil || !ok {
		return time.Time{}
	}
	if dt.runs.WaitingRoom(j) > 0 {
		return dt.decidable(j, due)
	}
	if !runs.AwaitsNeeds(j, nil) {
		dt.awaitRoom[j.Name] = j
		return dt.missedAt(j, due)
	}
	if due, ok = nextPostponed(j); ok {
		return due
	}
	return time.Time{}
}

// decidable returns the time from which the shard may decide the next due time of j. That is ahead
// of it only if its run can be staged. Whatever is in its way may end before, an edit may still
// prevent a skip, and the ledger must not contain a due time twice.
func (dt *dueTimes) decidable(j *store.Job, due time.Time) time.Time {
	rules := dt.runs.AdmissionJob(j)
	othersAwaitNeeds := j.State.Links != nil && len(j.State.Links.Waiting) > 0
	awaitsNeeds := j.Def.Waits() || othersAwaitNeeds
	// A backfill or a timer would never get a turn if the next run were staged as soon as the last has ended.
	getsOffers := j.State.Backfilling() || j.State.Timers != nil
	takesTurns := j.Def.AtOnce() > 0 && getsOffers
	unfinished := j.State.Unfinished()
	if j.Def.AtOnce() == 0 { // backfills do not count for max_unfinished
		unfinished = j.State.Others() + len(j.State.Deferred)
	}
	unfinished += len(runs.RunningLost(j))
	if awaitsNeeds || takesTurns || whySkipped(j, due) != "" || !rules.Uncontended(unfinished+1) {
		return due
	}
	return rules.DispatchAt(due)
}

// decideCome decides the due times that have come, as far as there is room. It returns true if a Step
// cannot look at all missed ones.
func (dt *dueTimes) decideCome(j *store.Job, now time.Time) (behind bool) {
	if dt.awaitRoom[j.Name] != nil {
		defer dt.noteCaughtUp(j, now)
		dt.skipMissedWithoutRoom(j, now)
	}
	if room := dt.runs.WaitingRoom(j); room > 0 && dt.decideMissed(j, now, min(room, runs.MaxBurst), false, now) {
		return true
	}
	for due, ok := j.Next(); ok && !due.After(now) && dt.runs.WaitingRoom(j) > 0; due, ok = j.Next() {
		j.State.Through = due
		dt.decide(j, due, run.TriggerSchedule, now)
	}
	return false
}

// stageAhead decides the future due times of one batch window. more says that the next one could be staged too.
func (dt *dueTimes) stageAhead(j *store.Job, now time.Time) (more bool) {
	turn := j.Wake.Time()
	for range runs.MaxBurst {
		due, ok := j.Next()
		if !ok || !due.After(now) {
			return false
		}
		if from := dt.decidable(j, due); from.After(turn) {
			return !from.After(now)
		}
		j.State.Through = due
		dt.decide(j, due, run.TriggerSchedule, now)
		dt.runs.AdmitArrivals(j, now)
	}
	return false
}

func (dt *dueTimes) catchesUp(j *store.Job, now time.Time) bool {
	if !j.Wake.Reached(now) {
		return false
	}
	due, ok := j.Next()
	return ok && !due.After(now) && dt.runs.WaitingRoom(j) > 0
}

// decide decides a due time: it skips it, or submits its run.
func (dt *dueTimes) decide(j *store.Job, due time.Time, trigger run.Trigger, now time.Time) {
	dt.decideAs(j, due, trigger, whySkipped(j, due), now)
}

// decideAs is like decide. It skips the due time if there is a reason.
func (dt *dueTimes) decideAs(j *store.Job, due time.Time, trigger run.Trigger, reason string, now time.Time) {
	id := run.NewID(j.State.Job, due, "")
	if j.State.Knows(id) {
		dt.store.Write(j)
		return // it was staged before an edit; the answer to its recall decides
	}
	full := runs.AwaitsNeeds(j, nil) && dt.runs.WaitingRoom(j) <= 0 // without needs, admission skips it as queue_full
	asksFirst := reason != "" && !full && asksFirst(j, reason)
	if reason != "" && !asksFirst {
		dt.skip(j, span{due, due, 1}, reason, now)
		return
	}
	if full {
		dt.carry(j, due, now)
		return
	}
	dt.runs.Submit(j, jobstate.Deferred{ID: id, Due: due, Trigger: trigger}, nil, now)
	if reason != "" {
		dt.runs.SkipConfirmed(j, j.State.Links.FindWaiting(id), reason, nil, now)
	}
}

// whySkipped returns the reason why a due time of j does not run, apart from the
// overlap policy, or "".
func whySkipped(j *store.Job, due time.Time) string {
	// Dependants must see that an excluded due time does not count, paused or not.
	reason := j.Exclusions.Reason(due)
	dependantsMustSee := reason != "" && j.State.Links != nil
	switch {
	case j.RepeatsLocalTime(due):
		return run.ReasonZoneData
	case dependantsMustSee:
		return reason
	case j.PausedAt(due):
		return run.ReasonPaused
	case reason == "" && due.Equal(j.State.Adjustments.Skip):
		return run.ReasonSkipRequested
	}
	return reason
}

// span is a series of consecutive due times of a job.
type span struct {
	first, last time.Time
	count       int
}

func (sp *span) add(due time.Time) {
	if sp.count == 0 {
		sp.first = due
	}
	sp.last = due
	sp.count++
}

// skip writes to the ledger that the due times of sp are skipped, with the
// reason.
func (dt *dueTimes) skip(j *store.Job, sp span, reason string, now time.Time) {
	if sp.count == 0 {
		return
	}
	ev := run.Event{Type: run.EventSkipped, Job: j.State.Job, Due: sp.first, Reason: reason, State: run.StateSkipped}
	if j.Def != nil {
		ev.Cluster = j.Def.Cluster
	}
	if sp.count == 1 {
		ev.Run = run.NewID(j.State.Job, sp.first, "")
	} else {
		ev.Through, ev.Count = sp.last, sp.count
	}
	if sp.count == 1 && j.Exclusions.Inherited(sp.first) != "" && run.Reason(reason).Is(run.ReasonUpstreamNotDue) {
		ev.Need = inheritedExclusion(j, sp.first)
	}
	dt.store.ApplyResult(ev, now)
	dt.store.NotifySkipped(j, &ev, now)
	if run.Reason(reason).Is(run.ReasonPaused) {
		dt.runs.Subscribe(j, now)
	}
}
