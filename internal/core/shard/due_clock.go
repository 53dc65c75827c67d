package shard

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/runs"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
	"github.com/belfry-cron/belfry/internal/core/wallclock"
)

// Package wallclock says which due times are reopened after a clock was ahead. This file carries that out.

// earlyDueTime returns the next due time if it is decided already, and up to when the following ones are. Otherwise both are zero.
func earlyDueTime(j *store.Job) (due, until time.Time) {
	if j.Schedule == nil || !j.State.Rewound() {
		return time.Time{}, time.Time{}
	}
	due, ok := j.Schedule.Next(j.State.Through)
	until, decided := j.State.Clock.DecidedUntil(due)
	if !ok || !decided {
		return time.Time{}, time.Time{}
	}
	return due, until
}

// watchClock notes whether j waits for the clock, and returns when followClock has something to do, or zero.
func (dt *dueTimes) watchClock(j *store.Job, now time.Time) time.Time {
	clock := dt.store.Clock(j)
	needsRecall := slices.ContainsFunc(j.State.Active, func(a jobstate.Active) bool { return dt.queuedAhead(&a, now) })
	hasWork := needsRecall || clock.NeedsCorrection(now)
	if j.Def != nil && hasWork {
		return now
	}
	wake, _ := earlyDueTime(j)
	until := clock.WaitsUntil(now)
	if until.IsZero() {
		delete(dt.awaitClock, j.Name)
		return wake
	}
	if len(dt.awaitClock) == 0 || until.After(dt.awaitUntil) {
		dt.awaitUntil = until
	}
	dt.awaitClock[j.Name] = j
	return instant.Sooner(wake, until.Add(-jobstate.ClockTolerance))
}

// followClock is called before the due times of j are decided.
func (dt *dueTimes) followClock(j *store.Job, now time.Time) {
	if j.Def == nil { // the skips of a deleted job stay in the ledger, unless it is created again
		return
	}
	clock := dt.store.Clock(j)
	if clock.NeedsCorrection(now) {
		dt.correct(j, now)
	}
	for _, id := range store.Unfinished(j.State, func(a *jobstate.Active) bool { return dt.queuedAhead(a, now) }) {
		dt.runs.Recall(j, j.State.Find(id), run.ReasonUnclaimed, now)
	}
	undone := clock.Undo(now)
	if undone {
		dt.store.Write(j)
		first, _ := j.Schedule.Next(j.State.Through)
		dt.store.Event(setBackEvent(j, run.ClockWasBehind, first, j.State.Clock.Reached), now)
	}
	// Readers would take the job for late while Through stands before due times that ran early.
	if due, until := earlyDueTime(j); !due.IsZero() && !due.After(now) {
		dt.store.Write(j)
		j.State.Through = instant.Earliest(until, now.UTC())
		dt.store.Health(j).NoteDecidedEarly(due)
	}
}

// reopenForNewJob keeps the wrong time of a deleted job from blocking the one that takes its name.
func (dt *dueTimes) reopenForNewJob(j *store.Job, since, now time.Time) {
	for _, p := range dt.store.Clock(j).OpenForNewJob(since, now) {
		dt.reopenPeriod(j, p, now)
	}
	dt.store.Clock(j).NoteCreated()
}

// skipPassedOver records the due times of a new job that its deleted predecessor has passed over.
func (dt *dueTimes) skipPassedOver(j *store.Job, since, now time.Time) {
	passedOver := dt.store.Clock(j).NoteRecreated(since, now)
	noted := j.State.Clock
	for _, r := range passedOver {
		dt.store.ApplyResult(run.Event{
			Type: run.EventSkipped, Job: j.Name, Cluster: j.Def.Cluster, Due: r.From, Through: r.To, Reason: run.ReasonDeleted, State: run.StateSkipped,
		}, now)
	}
	j.State.Clock = noted // ApplyResult may note them again as missed, and a step back alone would then reopen the time before the job
}

// queuedAhead reports whether a clock that was ahead has left a on its queue, from which a worker would start it at once.
func (dt *dueTimes) queuedAhead(a *jobstate.Active, now time.Time) bool {
	return a.Phase == phase.Dispatched && runs.Recallable(a) && dt.runs.DueFarAhead(a, now)
}

// correct reopens what a clock that was ahead has passed over, and takes back the runs that it has made but not started.
func (dt *dueTimes) correct(j *store.Job, now time.Time) {
	dt.store.Write(j)
	for _, p := range dt.store.Clock(j).Correct(now) {
		dt.reopenPeriod(j, p, now)
	}
	dt.withdrawAhead(j, now)
	if j.State.Clock.Reached.After(now) {
		dt.store.Event(setBackEvent(j, run.ClockRanEarly, now, j.State.Clock.Reached), now)
	}
	dt.reportDropped(j, now)
	dt.shortenWaits(j, now)
}

// reportDropped tells the ledger and the job's targets of the due times that a correction could not reopen. They need a backfill.
func (dt *dueTimes) reportDropped(j *store.Job, now time.Time) {
	ahead := dt.store.Clock(j).TakeDropped(now)
	for _, r := range ahead {
		dt.store.Event(setBackEvent(j, run.ClockStaysSkipped, r.From, r.To), now)
	}
	if len(ahead) == 0 {
		return
	}
	last := ahead[len(ahead)-1].To.Format(time.RFC3339)
	why := run.Detailed(run.ReasonMissed, "a clock was ahead, and some due times up to "+last+" stay skipped")
	dt.store.Notify(j, dt.store.Notices(j).Skipped(&run.Event{Due: ahead[0].From, State: run.StateSkipped, Reason: why}, now))
}

func (dt *dueTimes) reopenPeriod(j *store.Job, p jobstate.Period, now time.Time) {
	clock := dt.store.Clock(j)
	if p.To.Before(p.From) {
		return
	}
	dt.store.Write(j)
	if !clock.CanReopen() {
		clock.NoteDropped(p)
		return
	}
	clock.Reopen(p)
	if !p.Skipped {
		return
	}
	if l := j.State.Links; l != nil {
		l.Results = l.Results.Reopen(p.Range(), j.DueTimes())
	}
	ev := setBackEvent(j, run.ClockReopened, p.From, p.To)
	if j.Schedule != nil {
		ev.Timing = new(job.TimingOf(j.Schedule))
	}
	dt.store.Event(ev, now)
}

func setBackEvent(j *store.Job, reason string, from, to time.Time) run.Event {
	return run.Event{Type: run.EventClockSetBack, Job: j.Name, Cluster: j.Def.Cluster, Reason: reason, Due: from.UTC(), Through: to.UTC()}
}

// madeAhead reports whether a run was created while the clock was ahead, and its due time can be reopened.
func (dt *dueTimes) madeAhead(j *store.Job, trigger run.Trigger, due, now time.Time) bool {
	early := due.After(wallclock.Horizon(now)) && !due.After(j.State.Clock.Reached)
	return early && !trigger.Manual() && j.Def != nil && dt.store.Clock(j).CanReopen()
}

// withdrawable is like madeAhead, for an active run.
func (dt *dueTimes) withdrawable(j *store.Job, a *jobstate.Active, now time.Time) bool {
	unstarted := !a.HasStarted() && !a.IsRetry() && !a.IsChild()
	return unstarted && a.Cancel == "" && dt.madeAhead(j, a.Trigger, a.Due, now)
}

// withdrawAhead takes back the unstarted runs that were made ahead. It does so as an edit does, after
// which all releases expect a due time to come again.
func (dt *dueTimes) withdrawAhead(j *store.Job, now time.Time) {
	for _, ahead := range j.State.ActiveByDue() {
		switch a := j.State.Find(ahead.ID); {
		case a == nil, !dt.withdrawable(j, a, now):
		case a.Phase.InShard():
			dt.withdrawEarly(j, a, now)
		default:
			dt.runs.Recall(j, a, run.ReasonEdited, now)
		}
	}
	for _, d := range j.State.Deferred {
		if dt.madeAhead(j, d.Trigger, d.Due, now) {
			dt.runs.SkipRun(j, dt.runs.TakeOut(j, d.ID), run.ReasonEdited, now)
			dt.reopenDueTime(j, d.Due, now)
		}
	}
	if j.State.Links == nil {
		return
	}
	for _, w := range slices.Clone(j.State.Links.Waiting) {
		if dt.madeAhead(j, w.Trigger, w.Due, now) && w.Backfill == "" {
			dt.runs.SkipWaiting(j, w.ID, run.ReasonEdited, nil, now)
			dt.reopenDueTime(j, w.Due, now)
		}
	}
}

// withdrawEarly ends a withdrawable run that no worker can start.
func (dt *dueTimes) withdrawEarly(j *store.Job, a *jobstate.Active, now time.Time) {
	due := a.Due
	dt.runs.EndUnstarted(j, a, run.ReasonEdited, now)
	dt.reopenDueTime(j, due, now)
}

func (dt *dueTimes) reopenDueTime(j *store.Job, due, now time.Time) {
	dt.store.Clock(j).NoteRepeat(run.Range{From: due, To: due})
	dt.reopenPeriod(j, jobstate.Period{From: due.UTC(), To: due.UTC(), At: now.UTC(), Skipped: true, Cause: jobstate.CauseMissed}, now)
}

// shortenWaits keeps what should happen soon from waiting for as long as the clock was set back.
func (dt *dueTimes) shortenWaits(j *store.Job, now time.Time) {
	now = now.UTC()
	if l := j.State.Lock; l != nil {
		j.State.Lock = &jobstate.LockState{Queue: l.Queue, Wanted: l.Wanted, RepeatAt: now}
		dt.store.Write(j)
	}
	if d := j.State.Drain; d != nil {
		j.State.Drain = &jobstate.Drain{Cluster: d.Cluster, Since: d.Since, RepeatAt: now}
		dt.store.Write(j)
	}
	if l := j.State.Links; l != nil && l.RetryAt.After(now) {
		l.RetryAt = now
		dt.store.Write(j)
	}
	// A run that waits for a hold or for its turn does not start before the time at which it became ready.
	for i := 0; j.State.Links != nil && i < len(j.State.Links.Waiting); i++ {
		w := &j.State.Links.Waiting[i]
		dt.store.WriteIf(j, w.Met.After(now))
		w.Met = instant.Earliest(w.Met, now)
	}
	for i := range j.State.Deferred {
		d := &j.State.Deferred[i]
		dt.store.WriteIf(j, d.Ready.After(now))
		d.Ready = instant.Earliest(d.Ready, now)
	}
	for i := 0; j.Def != nil && i < len(j.State.Active); i++ {
		dt.shortenWait(j, &j.State.Active[i], now)
	}
}

func (dt *dueTimes) shortenWait(j *store.Job, a *jobstate.Active, now time.Time) {
	if a.Orphaned {
		return
	}
	start := now
	if a.IsRetry() {
		start = now.Add(runs.Backoff(j, a, &run.Outcome{}))
	}
	requested := a.Trigger.Manual() && a.Override.Timer() == ""
	hasOwnTime := !a.IsRetry() && !requested && !a.IsChild() && a.Due.Add(j.Def.Jitter).After(now)
	if hasOwnTime || a.HasStarted() || !a.NotBefore.After(wallclock.Horizon(start)) {
		return
	}
	dt.store.Write(j)
	a.NotBefore, a.Ready = start, instant.Earliest(a.Ready, now)
	if runs.Recallable(a) {
		dt.runs.Recall(j, a, run.ReasonUnclaimed, now)
	}
}
