package shard

import (
	"reflect"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/core/shard/runs"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// A follower is a job without a schedule, which has the due times of its first need. It inherits the
// schedule, the calendars and the blackouts. It still asks whether each due time counts, because an edit may be
// on its way, and because the catch-up policy of that job decides.

// retime handles the timing of the job that j follows like an edit of its own schedule.
func (dt *dueTimes) retime(j *store.Job, sig *run.Signal, now time.Time) {
	l := j.State.Links
	if sig.Timing == nil || !j.Follows() || !l.Follows || l.Needs[0].Job != sig.From {
		return
	}
	dt.followZoneData(j, now)
	timing := sig.Timing
	if slices.Contains(timing.Via, j.Name) || len(timing.Via) >= jobstate.MaxVia {
		timing = &run.Inherited{Complete: true} // a cycle of jobs without a schedule
	}
	if l.Timing != nil && l.Timing.Timing == timing.Timing && slices.Equal(l.Timing.Via, timing.Via) {
		dt.takeExclusions(j, timing, sig.Since, now)
		return
	}
	since := instant.Earliest(instant.Latest(sig.Since, j.State.Through), now)
	// Up to Floor, j may have had other schedules than the old one, so it does not know what it has decided.
	changedAt := instant.Latest(sig.Since, j.State.Floor)
	dt.leaveOld(j, since, false, now)
	old := j.Definition
	l.Timing = timing
	dt.store.Inherit(j)
	endedAt := j.State.Through
	if !sig.Since.IsZero() && sig.Since.Before(since) { // j hears late of the edit
		endedAt = instant.Latest(sig.Since, j.State.ScheduledSince())
	}
	j.KeepPast(old, endedAt)
	dt.noteRescheduled(j, old.Schedule, since)
	dt.noteNewDueTimes(j, old, since)
	if !sig.Since.IsZero() && changedAt.Before(since) {
		dt.decideUnheard(j, old.Schedule, changedAt, since, now)
	}
	dt.reconsiderStaged(j, now)
	dt.publishTiming(j, instant.Earliest(endedAt, since), now)
	dt.runs.Subscribe(j, now)
}

// takeExclusions handles a timing with the schedule that j has already. since is when it was edited, or zero.
func (dt *dueTimes) takeExclusions(j *store.Job, timing *run.Inherited, since, now time.Time) {
	if reflect.DeepEqual(j.State.Links.Timing, timing) {
		return
	}
	if due, ok := j.Next(); ok && !due.After(instant.Earliest(since, now)) { // after an outage, the followed job has had the old ones until then
		dt.decidePast(j, instant.Earliest(since, now), false, now)
	}
	old, hadCalendars := j.Definition, !j.LacksCalendars()
	j.State.Links.Timing = timing
	dt.store.Inherit(j)
	if hadCalendars {
		j.KeepPast(old, instant.Latest(instant.Sooner(since, now), j.State.ScheduledSince()))
	}
	dt.noteNewDueTimes(j, old, now)
	dt.publishTiming(j, since, now)
	dt.runs.Resend(j, now) // with match: all, the waiting runs may cover other due times now
}

// decideUnheard decides the due times after from and up to until that only the new schedule of j has. The shard of the
// job that it follows was down during the edit, so j went on with the old schedule. They are caught up as far as there
// is room, and otherwise missed.
func (dt *dueTimes) decideUnheard(j *store.Job, old *schedule.Schedule, from, until, now time.Time) {
	if old == nil || j.Schedule == nil {
		return
	}
	var unheard []time.Time
	due, ok := j.Schedule.Next(from)
	for walked := 0; ok && !due.After(until) && walked < maxWalk && !dt.store.Full(); walked++ {
		catchesUp := j.Def.CatchUp.Policy != job.CatchUpNone && now.Sub(due) <= runs.NeedsTimeout(j)
		switch {
		case store.HasDueTime(old, due):
			dt.skipAll(j, unheard, run.ReasonMissed, now)
			unheard = nil
		case catchesUp && dt.runs.WaitingRoom(j) > 0:
			dt.skipAll(j, unheard, run.ReasonMissed, now)
			unheard = nil
			dt.decide(j, due.UTC(), run.TriggerCatchUp, now)
		case now.Sub(due) <= admission.Grace: // the edit came just before it, so there was no outage to report
			dt.skipAll(j, []time.Time{due}, run.ReasonEdited, now)
		default:
			unheard = append(unheard, due)
		}
		due, ok = j.Schedule.Next(due)
	}
	dt.skipAll(j, unheard, run.ReasonMissed, now)
}

// publishTiming tells the jobs that follow j which due times it has. since is when its schedule has changed, or zero.
func (dt *dueTimes) publishTiming(j *store.Job, since, now time.Time) {
	if j.State.Links == nil {
		return
	}
	for i := range j.State.Links.Dependants {
		dt.sendTiming(j, &j.State.Links.Dependants[i], since, now)
	}
}

// sendTiming sends the due times of j to a dependant that follows it. The followers of a deleted job
// keep their due times, so that the ledger says why they do not run.
func (dt *dueTimes) sendTiming(j *store.Job, to *needs.Dependant, since, now time.Time) {
	if !to.Follows || j.Def == nil || j.AwaitsTiming() {
		return
	}
	timing := &run.Inherited{Timing: job.TimingOf(j.Schedule), Complete: true}
	if zone := j.Zone(); zone != time.UTC.String() {
		timing.Timezone = zone // also without a schedule
	}
	if j.Follows() && timing.Timing != (job.Timing{}) {
		above := j.State.Links.Timing
		timing.Via, timing.Excluded, timing.Complete = append(slices.Clone(above.Via), j.Name), above.Excluded, above.Complete
	}
	if j.Schedule != nil {
		timing.Excluded = job.PassOn(timing.Excluded, j.Exclusions.Own())
	}
	dt.store.Signal(j, to.Job, run.Signal{Kind: run.SignalTiming, Timing: timing, Since: since.UTC()}, now)
}

// asksFirst reports whether j must ask if a due time counts before it skips it for a reason. That
// matters to its dependants.
func asksFirst(j *store.Job, reason string) bool {
	return j.Inherits() && len(j.State.Links.Dependants) > 0 && !jobstate.Excluded(reason)
}

// inheritedExclusion returns what the job that j follows would answer about a due time that it excludes.
func inheritedExclusion(j *store.Job, due time.Time) *run.NeedStatus {
	return &run.NeedStatus{
		Job: j.Def.Follows(), Due: due.UTC(), Result: run.ResultNotDue, Verdict: run.VerdictNever, Reason: j.Exclusions.Inherited(due),
	}
}
