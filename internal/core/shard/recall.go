package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/schedule"
)

// recallAll recalls the runs of j that a change of the job affects.
func (s *Shard) recallAll(j *shardJob, reason string, now time.Time) {
	for _, id := range unfinished(j.st, func(a *jobstate.Active) bool { return j.affects(reason, a, now) }) {
		a := j.st.Find(id)
		dueAfterPause := reason == run.ReasonPaused && !j.pausedAt(a.Due)
		if !a.Phase.InShard() && !dueAfterPause {
			s.recall(j, a, reason, now)
		}
	}
}

// affects reports whether a change of the job takes a back. An edit does so to runs that are not due
// yet, a pause to those that it skips, and a deletion to all that have not started.
func (j *shardJob) affects(change string, a *jobstate.Active, now time.Time) bool {
	switch {
	case a.HasStarted() || a.Cancel != "":
		return false
	case change == run.ReasonDeleted:
		return true
	case change == run.ReasonPaused:
		return a.Attempt == 1 && j.st.OriginOf(a).Rights().Pause == admission.Skip && (a.Recall == "" || dispatchesAgain(a.Recall))
	}
	return a.Attempt == 1 && a.Trigger == run.TriggerSchedule && a.Due.After(now) && !a.IsChild()
}

// recall takes a back from its queue or its worker.
func (s *Shard) recall(j *shardJob, a *jobstate.Active, reason string, now time.Time) {
	a.MarkRecalled(reason, false)
	s.out.Control = append(s.out.Control, run.Control{
		Type: run.ControlRecall, At: now.UTC(), Cluster: a.Cluster, Run: a.ID, Fence: a.Fence, Reason: reason,
	})
	ev := s.eventOn(j, a, run.EventRecalling)
	ev.Reason = reason
	s.event(ev, now)
}

// dispatchesAgain reports whether a run that was recalled for that reason is dispatched again.
func dispatchesAgain(reason string) bool {
	return reason == run.ReasonUnclaimed || reason == run.ReasonNoWorker
}

// reopen moves Through after a change of j.
func (s *Shard) reopen(j *shardJob, since, now time.Time) {
	through := s.stillDecided(j, since, now)
	if through.After(j.st.Through) {
		j.noteNotDue(through, now)
	}
	if through.Before(j.st.Through) {
		j.st.ForgetUnstarted(func(p jobstate.Period) bool { return p.To.After(through) })
	}
	j.st.Through = through
	if j.sched != nil {
		j.st.Floor = j.st.Through
	}
}

// stillDecided returns the newest due time that remains decided after a change. The new
// definition applies from since on, so what the old one decided ahead is open again: the
// new one may name due times in between. A run that the shard knows does not run twice.
func (s *Shard) stillDecided(j *shardJob, since, now time.Time) time.Time {
	decided := instant.Latest(j.st.Through, since)
	switch {
	case !decided.After(now):
		return decided
	case decided.Sub(now) > s.cfg.Lead+s.cfg.BatchWindow:
		return decided // the clock was set back, so future due times have already been decided
	case j.sched == nil:
		return instant.Latest(now.UTC(), j.st.Floor) // earlier due times are not known any more
	}
	through := instant.Latest(since, j.st.Floor)
	for due, ok := j.sched.Next(through); ok && !due.After(decided); due, ok = j.sched.Next(due) {
		if !due.After(now) || !j.st.Remembers(run.NewID(j.st.Job, due, "")) { // cancelled, or decided before the clock was set back
			through = due
		}
	}
	return through
}

// revise applies a new definition to the runs that are on no queue yet.
func (s *Shard) revise(j *shardJob, now time.Time) {
	for _, id := range unfinished(j.st, func(a *jobstate.Active) bool {
		return a.Phase.InShard() && j.affects(run.ReasonEdited, a, now)
	}) {
		s.reconsider(j, j.st.Find(id), run.ReasonEdited, now)
	}
}

// reconsider decides again about a first attempt that was taken back. It waits
// if the job's schedule still contains its due time and the catch-up policy
// still covers it. Otherwise it ends.
func (s *Shard) reconsider(j *shardJob, a *jobstate.Active, reason string, now time.Time) {
	if j.withdrawable(a, now) {
		s.withdrawEarly(j, a, now)
		return
	}
	if !j.schedules(a.Due) || s.admissionJob(j).Missed(a.NotBefore, false, now) {
		s.endUnstarted(j, a, j.whyGivenUp(a, reason), now)
		return
	}
	s.write(j)
	if !a.IsChild() && j.awaitsNeeds(a.Override) {
		s.decideWithNeeds(j, a, now)
		return
	}
	if !a.Phase.InShard() {
		s.takeBack(j, a, time.Time{}, now)
	}
	if !a.IsChild() && !a.Override.MetNeeds() { // the jitter may have changed
		a.NotBefore, a.Waited = a.Due.Add(j.jitterOf(a.ID)), 0
	}
	if reason == run.ReasonOverlap && a.Reason != run.ReasonMissed {
		a.Displace()
	}
}

// decideWithNeeds ends a, which was staged before its job had needs, and decides its due time again.
func (s *Shard) decideWithNeeds(j *shardJob, a *jobstate.Active, now time.Time) {
	staged := *a
	s.endUnstarted(j, a, run.ReasonEdited, now)
	if staged.Due.After(j.st.Through) {
		return
	}
	s.decide(j, staged.Due, run.TriggerSchedule, now)
	// If the run was late on its queue, its targets have had that notice, and must not get it again.
	if w := j.st.Links.FindWaiting(staged.ID); w != nil {
		w.Late = staged.Late
	}
}

// whyGivenUp returns the reason with which a recalled run ends if reconsider does not let it wait.
func (j *shardJob) whyGivenUp(a *jobstate.Active, recall string) string {
	madeWay := recall == run.ReasonOverlap
	reopened := recall == run.ReasonEdited && a.Due.After(j.st.Through)
	wouldBeDecidedAgain := j.schedules(a.Due) && (madeWay || reopened)
	switch {
	case !wouldBeDecidedAgain:
		return recall
	case j.pausedAt(a.Due):
		return run.ReasonPaused
	}
	return run.ReasonMissed
}

// schedules reports whether the job's schedule contains the due time.
func (j *shardJob) schedules(due time.Time) bool {
	return j.sched != nil && hasDueTime(j.sched, due)
}

func hasDueTime(s *schedule.Schedule, due time.Time) bool {
	named, ok := s.Next(due.Add(-time.Nanosecond))
	return ok && named.Equal(due)
}

// endUnstarted ends a, whose latest attempt has never started.
func (s *Shard) endUnstarted(j *shardJob, a *jobstate.Active, reason string, now time.Time) {
	switch {
	case a.Cancel != "":
		s.end(j, a, run.Event{State: run.StateCancelled, Reason: a.Cancel}, now)
	case run.ReasonLabel(reason) == run.ReasonRefused:
		// Another attempt would be refused, too. The worker has written the dead letter.
		s.noteCause(j, a, nil, reason)
		s.end(j, a, run.Event{State: run.StateDead, Reason: reason}, now)
	case a.Attempt == 1 && a.Takeovers == 0 && a.Override.Timer() == "": // no later due time makes up for a timer
		s.end(j, a, run.Event{State: run.StateSkipped, Reason: reason}, now)
	case reason == run.ReasonDeleted:
		if !a.HasStarted() {
			s.keepDeletedTimer(j, a.Override, a.Due, now)
		}
		s.end(j, a, run.Event{State: run.StateCancelled, Reason: reason}, now)
	default:
		s.giveUp(j, a, nil, reason, now)
	}
}

// undefined returns the reason why j has no definition.
func (j *shardJob) undefined() string {
	if j.unreadable {
		return run.ReasonInvalidJob
	}
	return run.ReasonDeleted
}
