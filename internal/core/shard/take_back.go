package shard

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// A run is dispatched before it starts, so the rules may have changed their answer by then. The shard
// takes such a run back, and admit decides about it like about any other waiting run.

// takeBack lets an attempt wait that no worker can start any more. heldUntil is up to when its
// worker was able to start it, or zero if that is not known.
func (s *Shard) takeBack(j *shardJob, a *jobstate.Active, heldUntil, now time.Time) {
	if j.def == nil {
		s.endUnstarted(j, a, j.undefined(), now)
		return
	}
	a.TakeBack(s.whyUnstarted(a, heldUntil, now))
	s.touch(j)
}

// whyUnstarted returns what has kept the dispatched run a from starting, for Active.TakeBack.
func (s *Shard) whyUnstarted(a *jobstate.Active, heldUntil, now time.Time) run.Reason {
	claimed := a.Phase == phase.Claimed
	switch {
	case claimed && heldUntil.After(a.NotBefore), s.placer.IsMoving(a.ID):
		return run.ReasonNoSlot
	case s.outage.covers(a, now):
		return run.ReasonMissed
	// A worker that stops may get back what it has returned, before the shard knows that it has gone.
	case claimed && heldUntil.IsZero() && now.After(a.NotBefore), a.Staged.Sub(a.NotBefore) > placement.MoveAfter:
		return run.ReasonNoSlot
	}
	return ""
}

// heldUntil returns up to when the sender of a report could have started the run that it gives back, or zero.
func heldUntil(ev *run.Event) time.Time {
	if ev.Type != run.EventReturned || ev.Reason == run.ReasonOutOfTouch || ev.Reason == run.ReasonUnconfirmed {
		return time.Time{}
	}
	return ev.At
}

// recallable reports whether a is dispatched, has not started, and is not being taken back.
func recallable(a *jobstate.Active) bool {
	return !a.Phase.InShard() && !a.HasStarted() && !a.Recalled()
}

// onHold reports whether the dispatched run a would now start during a blackout, or as a timer during a pause.
func (s *Shard) onHold(j *shardJob, a *jobstate.Active, now time.Time) bool {
	return a.Attempt == 1 && !now.Before(a.NotBefore) && s.admissionJob(j).Hold(j.st.OriginOf(a), now).Do == admission.Wait
}

// recallOnHold recalls the runs that have waited for a slot until a blackout or a pause began. When a
// blackout begins, the runs in the shard are decided again too, because they are not late during it.
func (s *Shard) recallOnHold(lastSnapshot, now time.Time) {
	var jobs []*shardJob
	for _, j := range s.active.list {
		if j.mayHold && s.decides(j.shardJob) {
			jobs = append(jobs, j.shardJob)
		}
	}
	slices.SortFunc(jobs, func(a, b *shardJob) int { return cmp.Compare(a.name, b.name) })
	for _, j := range jobs {
		s.recallUnstarted(j, func(a *jobstate.Active) bool { return s.onHold(j, a, now) }, now)
		before, _ := j.except.Blackout(lastSnapshot)
		if current, _ := j.except.Blackout(now); current != before && j.st.HasWaiting() {
			s.touch(j)
		}
	}
}

// recallOverdue recalls the runs of an edited job that are late, so that they start as the job is now.
// After an outage, that is every run whose time has passed.
func (s *Shard) recallOverdue(j *shardJob, now time.Time) {
	s.recallUnstarted(j, func(a *jobstate.Active) bool { return !s.loaded || !now.Before(overdueAt(a)) }, now)
}

// recallUnstarted recalls the dispatched runs of j that fit, to ask the rules about them again.
func (s *Shard) recallUnstarted(j *shardJob, fits func(*jobstate.Active) bool, now time.Time) {
	for _, id := range unfinished(j.st, func(a *jobstate.Active) bool { return recallable(a) && fits(a) }) {
		s.touch(j)
		s.recall(j, j.st.Find(id), run.ReasonUnclaimed, now)
	}
}

// outdated reports whether a run that its worker wants confirmed must be admitted again instead.
func (s *Shard) outdated(j *shardJob, a *jobstate.Active, now time.Time) bool {
	if j.def == nil || !recallable(a) {
		return false
	}
	delayedByOutage := s.outage.covers(a, now) && now.Sub(a.NotBefore) > grace
	return delayedByOutage || s.onHold(j, a, now)
}
