package shard

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/runs"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// nextPostponed returns the first due time of j that is neither decided nor looked at.
func nextPostponed(j *store.Job) (time.Time, bool) {
	return j.NextAfter(instant.Latest(j.State.Through, j.State.Links.Postponed.Until))
}

// postpone notes the undecided due times of j that have just come, and forgets those that are decided.
func (dt *dueTimes) postpone(j *store.Job, now time.Time) {
	if j.State.Links == nil || j.Schedule == nil || dt.awaitRoom[j.Name] != nil {
		return
	}
	p := &j.State.Links.Postponed
	if due, ok := j.Next(); !ok || due.After(now) {
		if !p.Until.IsZero() {
			*p = jobstate.Postponed{}
			dt.store.Write(j)
		}
		return
	}
	due, ok := nextPostponed(j)
	if !ok || due.After(now) {
		return
	}
	dt.store.Write(j)
	ranges := slices.DeleteFunc(slices.Clone(p.Ranges), func(r run.Range) bool { return !r.To.After(j.State.Through) })
	if n := len(ranges); n == 0 || now.Sub(due) > admission.Grace && n < run.MaxRanges {
		ranges = append(ranges, run.Range{From: now.Add(-admission.Grace).UTC()})
	}
	ranges[len(ranges)-1].To = now.UTC()
	*p = jobstate.Postponed{Ranges: ranges, Until: now.UTC()}
}

// postponed reports whether a due time was postponed and may still run.
func postponed(j *store.Job, due, now time.Time) bool {
	return j.State.Links != nil && now.Sub(due) <= runs.NeedsTimeout(j) &&
		slices.ContainsFunc(j.State.Links.Postponed.Ranges, func(r run.Range) bool { return r.Contains(due) })
}

// carry keeps a due time for which there is no room, and which must be decided because its schedule ends.
func (dt *dueTimes) carry(j *store.Job, due, now time.Time) {
	dt.store.Write(j)
	if l := j.State.Links; len(l.Carried) < jobstate.MaxCarried {
		l.Carried = append(l.Carried, due.UTC())
	} else {
		dt.skip(j, span{due, due, 1}, run.ReasonNeedsFull, now)
	}
}

// decideCarried decides the carried due times for which there is room.
func (dt *dueTimes) decideCarried(j *store.Job, now time.Time) {
	for l := j.State.Links; len(l.Carried) > 0 && dt.runs.WaitingRoom(j) > 0; l.Carried = l.Carried[1:] {
		dt.store.Write(j)
		dt.decide(j, l.Carried[0], run.TriggerCatchUp, now)
	}
}

// skipCarried skips the carried due times of a deleted job.
func (dt *dueTimes) skipCarried(j *store.Job, now time.Time) {
	for l := j.State.Links; l != nil && len(l.Carried) > 0; l.Carried = l.Carried[1:] {
		dt.skip(j, span{l.Carried[0], l.Carried[0], 1}, run.ReasonDeleted, now)
	}
}

// excused reports whether a due time is late by Belfry's own doing, so that it runs whatever catch_up says.
func (dt *dueTimes) excused(j *store.Job, due, now time.Time) bool {
	return postponed(j, due, now) || now.Before(dt.store.DelayedUntil(j, due).Add(afterDelay))
}

// afterDelay is for how long after a planned move, a wait for the clock or a change of time zone data its due times are excused.
const afterDelay = time.Hour

// missedAt returns when catch_up gives up a due time that has found no room in the queue.
func (dt *dueTimes) missedAt(j *store.Job, due time.Time) time.Time {
	windowEnds := due.Add(dt.runs.AdmissionJob(j).Window() + jobstate.Tick)
	return instant.Latest(windowEnds, dt.store.DelayedUntil(j, due).Add(afterDelay))
}

// skipMissedWithoutRoom skips the due times whose window has passed while the queue is full. If a run hangs, no
// notice or metric would otherwise tell of them.
func (dt *dueTimes) skipMissedWithoutRoom(j *store.Job, now time.Time) {
	if dt.runs.WaitingRoom(j) <= 0 {
		dt.decideMissed(j, now.Add(-dt.runs.AdmissionJob(j).Window()-jobstate.Tick), 0, false, now)
	}
}

// noteCaughtUp forgets that the queue of j was full once all due times that have come are decided.
func (dt *dueTimes) noteCaughtUp(j *store.Job, now time.Time) {
	if due, ok := j.Next(); !ok || due.After(now) {
		delete(dt.awaitRoom, j.Name)
	}
}
