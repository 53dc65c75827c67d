package shard

import (
	"cmp"
	"reflect"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/past"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/core/shard/runs"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
	"github.com/belfry-cron/belfry/internal/core/wallclock"
)

// appliesFrom returns the time from which a definition applies. That is when it was written, however late the
// shard reads it. Only if that time cannot be right, because the writer's clock is off, it is now.
func (dt *dueTimes) appliesFrom(applied, now time.Time) time.Time {
	if applied.IsZero() || applied.After(now) {
		return now.UTC()
	}
	// Within PastAtWindow, the shard still knows the due times of a deleted job of the same name.
	recent := now.Sub(applied) <= PastAtWindow
	unattended := !dt.store.Loaded || dt.store.Outage.JustEndedAfter(applied, now)
	if recent || unattended {
		return applied.UTC()
	}
	return now.UTC()
}

// PastAtWindow is how long ago the time of a new @at may be and still count. Within it, the shard
// knows whether a deleted job of the same name has had that due time.
const PastAtWindow = store.ClearAfter - time.Minute

// includeAt moves since before the time of an @at that has just passed, if nothing of j is decided or
// due from that time on.
func (dt *dueTimes) includeAt(j *store.Job, d store.Definition, since, now time.Time) time.Time {
	at, once := d.Schedule.Once()
	gap := dt.store.Gaps.At(at)
	mayHaveRun := gap != nil && gap.Reason != run.GapMoving
	if !once || at.After(since) || since.Sub(at) > PastAtWindow || mayHaveRun {
		return since
	}
	before := at.Add(-time.Millisecond)
	if due, ok := j.Next(); ok && !due.After(since) || dt.stillDecided(j, before, now).After(before) {
		return since
	}
	return before
}

// staysBehind reports whether the new definition d takes over the undecided due times of j. With needs or
// catch_up: all, they may be more than can wait at once. Also, a job that was corrected during an outage
// must not catch up as it was before.
func (dt *dueTimes) staysBehind(j *store.Job, d store.Definition, since time.Time) bool {
	if due, ok := j.Next(); !ok || !due.Before(since) || j.Paused() || j.Def.Waits() != d.Def.Waits() || j.Def.Follows() != d.Def.Follows() {
		return false
	}
	sameTimes := j.Follows() || job.TimingOf(j.Schedule) == job.TimingOf(d.Schedule)
	hasBacklog := !dt.store.Loaded || dt.awaitRoom[j.Name] != nil
	keepsBacklog := j.Def.Waits() || hasBacklog && reflect.DeepEqual(j.Exclusions, d.Exclusions)
	return sameTimes && keepsBacklog
}

// catchesUpAfter reports whether a definition that was applied during an outage has missed a due time since then, and
// makes up for it. With catch_up: last, that one runs instead of the last one of the old schedule.
func catchesUpAfter(d store.Definition, since, now time.Time) bool {
	due := past.DueTimes{Schedule: d.Schedule, Except: d.Exclusions}.Next(since)
	hasCome := !due.IsZero() && !due.After(now)
	return hasCome && !d.Def.Paused && d.Def.CatchUp.Policy != job.CatchUpNone
}

// leaveOld decides the remaining due times of the old definition. The new one
// decides from since on. newer says that it has a due time which has come already.
func (dt *dueTimes) leaveOld(j *store.Job, since time.Time, newer bool, now time.Time) {
	switch {
	case j.Def != nil:
		dt.endTimedPause(j, since, now)
		dt.decidePast(j, since, newer, now)
	case j.State.Version != "":
		// The old definition was removed by compaction, so its due times are
		// unknown.
		dt.skipRest(j, since, run.ReasonEdited, now)
	}
	dt.runs.RecallAll(j, run.ReasonEdited, now)
	dt.reopen(j, since, now)
}

// decidePast decides the due times of j up to until with the old definition. It
// skips those that do not fit into one transaction.
func (dt *dueTimes) decidePast(j *store.Job, until time.Time, newer bool, now time.Time) {
	for _, id := range store.Unfinished(j.State, func(a *jobstate.Active) bool {
		return j.Paused() && a.Phase.InShard() && runs.Affects(j, run.ReasonPaused, a, now) && !a.NotBefore.After(until)
	}) {
		dt.runs.EndUnstarted(j, j.State.Find(id), run.ReasonPaused, now) // the pause has taken it back, and may end next
	}
	for dt.decideMissed(j, until, runs.MaxBurst, newer, now) {
		if dt.runs.AdmitArrivals(j, now); dt.store.Full() {
			dt.skipRest(j, until, run.ReasonEdited, now)
			return
		}
	}
	for due, ok := j.Next(); ok && !due.After(until); due, ok = j.Next() {
		j.State.Through = due
		dt.decide(j, due, run.TriggerSchedule, now)
	}
	dt.runs.AdmitArrivals(j, now)
}

// skipRest skips the undecided due times up to until. The ledger contains their
// number, unless there is no schedule or there are more than maxWalk.
func (dt *dueTimes) skipRest(j *store.Job, until time.Time, reason string, now time.Time) {
	if !until.After(j.State.Through) || j.Def != nil && j.Schedule == nil {
		return
	}
	if until.Sub(j.State.Through) > jobstate.ClockTolerance {
		dt.store.Clock(j).NoteCatchUp(j.State.Through, now)
	}
	var rest []time.Time
	due, ok := j.Next()
	for ; ok && !due.After(until) && len(rest) < maxWalk; due, ok = j.NextAfter(due) {
		if !j.State.Knows(run.NewID(j.State.Job, due, "")) {
			rest = append(rest, due)
		}
	}
	if j.Schedule == nil || ok && !due.After(until) {
		for _, r := range j.State.WithoutRuns(j.State.UndecidedUpTo(until)) {
			dt.store.ApplyResult(run.Event{Type: run.EventSkipped, Job: j.State.Job, Due: r.From, Through: r.To, Reason: reason, State: run.StateSkipped}, now)
		}
	} else {
		dt.skipAll(j, rest, reason, now)
	}
	j.State.Through = until
}

// skipAll skips consecutive due times. Dependants must still see which of them are excluded.
func (dt *dueTimes) skipAll(j *store.Job, dues []time.Time, reason string, now time.Time) {
	row, why := span{}, reason
	for _, due := range dues {
		if interrupts(j, row, due) {
			dt.skip(j, row, why, now)
			row = span{}
		}
		if next := cmp.Or(j.Exclusions.Reason(due), reason); next != why && j.State.Links != nil {
			dt.skip(j, row, why, now)
			row, why = span{}, next
		}
		row.add(due)
	}
	dt.skip(j, row, why, now)
}

// reopen moves Through after a change of j.
func (dt *dueTimes) reopen(j *store.Job, since, now time.Time) {
	through := dt.stillDecided(j, since, now)
	if through.After(j.State.Through) {
		dt.store.Clock(j).NoteNotDue(through, now)
	}
	if through.Before(j.State.Through) {
		j.State.ForgetUnstarted(func(p jobstate.Period) bool { return p.To.After(through) })
	}
	j.State.Through = through
	if j.Schedule != nil {
		j.State.Floor = j.State.Through
	}
}

// stillDecided returns the newest due time that remains decided after a change. The new
// definition applies from since on, so what the old one decided ahead is open again: the
// new one may name due times in between. A run that the shard knows does not run twice.
func (dt *dueTimes) stillDecided(j *store.Job, since, now time.Time) time.Time {
	decided := instant.Latest(j.State.Through, since)
	switch {
	case !decided.After(now):
		return decided
	case decided.Sub(now) > dt.store.Config.Lead+dt.store.Config.BatchWindow:
		return decided // the clock was set back, so future due times have already been decided
	case j.Schedule == nil && j.State.Clock.CaughtUp.Sub(now) > jobstate.ClockTolerance:
		return decided // a clock that was ahead has skipped them, and the ledger must not have them twice
	case j.Schedule == nil:
		return instant.Latest(now.UTC(), j.State.Floor) // earlier due times are not known any more
	}
	through := instant.Latest(since, j.State.Floor)
	for due, ok := j.Schedule.Next(through); ok && !due.After(decided); due, ok = j.Schedule.Next(due) {
		if !due.After(now) || !j.State.Remembers(run.NewID(j.State.Job, due, "")) { // cancelled, or decided before the clock was set back
			through = due
		}
	}
	return through
}

// keepPast records the due times of the definition that an edit has replaced.
func keepPast(j *store.Job, old store.Definition) {
	if old.Def == nil { // compaction has removed it while no scheduler was running
		j.State.Past = j.State.Earlier().Missing(j.State.Through.UTC())
		return
	}
	j.KeepPast(old, j.State.Through)
}

// noteNewDueTimes follows a change of the schedule or the calendars of j, which were those of old until since.
func (dt *dueTimes) noteNewDueTimes(j *store.Job, old store.Definition, since time.Time) {
	before := dt.store.Health(j)
	before.Schedule, before.Exclusions = old.Schedule, old.Exclusions
	dt.store.WriteIf(j, before.DueTimesChanged(since, j.Schedule))
}

// noteRescheduled records that the schedule of j has replaced old at an instant, if they differ.
func (dt *dueTimes) noteRescheduled(j *store.Job, old *schedule.Schedule, at time.Time) {
	if job.TimingOf(old) == job.TimingOf(j.Schedule) {
		return
	}
	j.Earlier, j.State.ZoneChange = nil, nil
	if j.State.HasWaiting() {
		j.Earlier = &wallclock.EarlierSchedule{Times: old, From: j.State.Rescheduled, To: at}
	}
	if len(j.State.Recent)+len(j.State.Active)+len(j.State.Deferred) > 0 {
		j.State.Past = j.State.Earlier().Noting(at.UTC())
		j.State.Rescheduled = at.UTC()
	}
}
