package shard

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// minLostAttempts is the minimum number of attempts with on_lost: retry. It
// also stops a run that kills its workers.
const minLostAttempts = 3

// maxResends is the number of attempts of a transactional action that is lost each time. Such an
// attempt has had no effect, so on_lost does not apply.
const maxResends = 1000

// report handles a worker's report. A report about an old dispatch changes
// nothing.
func (s *Shard) report(in Reported, now time.Time) {
	ev := in.Event
	if !ev.Type.FromWorker() {
		return
	}
	s.read = max(s.read, in.Offset+1)
	j := s.job(ev.Job)
	if j == nil {
		s.stray(ev, now)
		return
	}
	if in.Offset < j.st.Read {
		return // the state contains it already
	}
	if s.aside[j.name] != "" {
		s.play(j, &ev)
		s.indexActive(j)
		s.close(j)
		return
	}
	a := j.st.Concerns(&ev)
	if a == nil {
		s.noteRefused(j, &ev)
		s.stray(ev, now)
		s.noteEndOfLost(j, &ev)
		s.takeLateSuccess(j, &ev, now)
		return
	}
	if a.Phase == phase.Dispatched {
		s.notePolled(j, a, &ev, now)
	}
	s.touch(j)
	if ev.Type == run.EventStarting {
		s.followStart(j, a, &ev, now)
	}
	a.Note(&ev)
	switch ev.Type {
	case run.EventClaimed:
		s.placer.NoteClaimed(ev.By)
		s.answerClaim(j, a, &ev, now)
	case run.EventStarting:
		s.noteStart(j, a)
	case run.EventFinished:
		s.finished(j, a, ev, now)
	case run.EventReturned:
		s.returned(j, a, ev, now)
	case run.EventDropped:
		if s.unproven(a, &ev) {
			s.recall(j, a, run.ReasonUnclaimed, now)
			break
		}
		s.dropped(j, a, ev.Reason, now)
	case run.EventEnqueued, run.EventSkipped, run.EventRecalling, run.EventRetrying,
		run.EventLost, run.EventEnded, run.EventLate, run.EventWithdrawn, run.EventDiscarded, run.EventMarked, run.EventClockSetBack, run.EventSignal, run.EventBackfill, run.EventDeferred:
	}
}

// refused handles a run that the shell could not enqueue.
func (s *Shard) refused(in Refused, now time.Time) {
	j := s.job(in.Run.Job)
	if j == nil {
		return
	}
	if a := j.st.Find(in.Run.ID); a != nil && a.Key() == in.Run.Key() && a.Phase == phase.Dispatched {
		s.touch(j)
		s.dropped(j, a, in.Reason, now)
	}
}

// stray answers a report about an old dispatch, or from a member that does
// not hold the run. If it is a claim, stray recalls the run from this member
// only, because another one may hold it. If it is a start or an end, the ledger
// gets a late event, and another one if the member gives the run back after all
// and so has not started it. A command that a worker adopts in vain must end.
func (s *Shard) stray(ev run.Event, now time.Time) {
	if s.tracker.IsLate(&ev) {
		ev.Type, ev.Reason, ev.Unknown = run.EventLate, string(ev.Type)+" by "+ev.By, nil
		s.tracker.NoteLate(&ev, now)
		s.event(ev, now)
	}
	if ev.Type != run.EventClaimed {
		return
	}
	c := run.Control{
		Type: run.ControlRecall, At: now.UTC(), Cluster: ev.Cluster, Member: ev.By,
		Run: ev.Run, Fence: ev.Fence, Reason: run.ReasonNotHeld,
	}
	if ev.Adopts {
		c.Type, c.Reason = run.ControlCancel, run.ReasonWorkerLost
	}
	s.out.Control = append(s.out.Control, c)
}

// answerClaim repeats a recall for the worker that claimed the run, because the
// worker may have started after the first recall. It also confirms an old run
// if the worker asks whether it still counts.
func (s *Shard) answerClaim(j *shardJob, a *jobstate.Active, ev *run.Event, now time.Time) {
	c := run.Control{At: now.UTC(), Cluster: a.Cluster, Run: a.ID, Fence: a.Fence}
	switch {
	case a.Cancel != "":
		c.Type, c.Reason = run.ControlCancel, a.Cancel
	case a.Recall != "":
		c.Type, c.Reason = run.ControlRecall, a.Recall
	case ev.Confirm && s.outdated(j, a, now):
		s.recall(j, a, run.ReasonUnclaimed, now)
		return
	case ev.Confirm && a.Phase == phase.Claimed: // one that has started must not start again
		c.Type, c.Member, c.Incarnation = run.ControlConfirm, ev.By, ev.Incarnation
	default:
		return
	}
	s.out.Control = append(s.out.Control, c)
}

// finished handles the end of an attempt.
func (s *Shard) finished(j *shardJob, a *jobstate.Active, ev run.Event, now time.Time) {
	outcome := ev.Outcome
	if outcome == nil {
		outcome = &run.Outcome{State: run.StateFailed, Reason: "reported without an outcome"}
	}
	s.notify(j, s.notices(j).Printed(a, outcome, now))
	switch {
	case s.handOverUnfinished(j, a, outcome, now):
	case outcome.State == run.StateSucceeded:
		s.out.Succeeded = append(s.out.Succeeded, ev)
		ev.Due, ev.Trigger, ev.Backfill, ev.Parent = a.Due, a.Trigger, a.Backfill, a.Parent // workers need not repeat them
		root := j.st.Root(a)
		ev.OtherParams = j.hasOtherParams(root.Backfill, root.Override)
		if ev.OtherParams {
			s.write(j) // a new owner could not tell that from the worker's report
		}
		s.record(&ev, now)
		s.placer.Forget(a.ID)
		before, succeeded := j.st.Watch.Clone(), *a
		s.recoverByBackfill(j, a, ev.At)
		j.st.Succeed(a, &ev)
		s.notify(j, s.notices(j).Succeeded(&succeeded, &ev, before, now))
	case a.Cancel != "":
		s.end(j, a, run.Event{State: run.StateCancelled, Reason: a.Cancel, Outcome: outcome}, now)
	case outcome.State == run.StateCancelled:
		s.end(j, a, run.Event{State: run.StateCancelled, Reason: outcome.Reason, Outcome: outcome}, now)
	case outcome.State == run.StateLost:
		s.retryLost(j, a, outcome, now)
	default:
		s.retryFailed(j, a, outcome, now)
	}
}

// retryFailed waits for the backoff before the next attempt, or gives the run
// up.
func (s *Shard) retryFailed(j *shardJob, a *jobstate.Active, outcome *run.Outcome, now time.Time) {
	switch {
	case j.def == nil:
		s.giveUp(j, a, outcome, j.undefined(), now)
	case outcome.Permanent:
		s.giveUp(j, a, outcome, run.ReasonPermanent, now)
	case a.Attempt > j.rulesFor(a).Retries:
		s.giveUp(j, a, outcome, run.ReasonAttemptsUsed, now)
	default:
		s.retry(j, a, outcome, now.Add(j.backoff(a, outcome)), now)
	}
}

// backoff returns the wait before the next attempt of a: the job's backoff, or what
// the outcome asks for if that is longer.
func (j *shardJob) backoff(a *jobstate.Active, outcome *run.Outcome) time.Duration {
	return max(j.rulesFor(a).BackoffBefore(a.Attempt+1, spread(a.ID, a.Attempt+1)), min(outcome.RetryAfter, run.MaxRetryAfter))
}

// retryLost retries or ends a lost run, according to the job's on_lost.
func (s *Shard) retryLost(j *shardJob, a *jobstate.Active, outcome *run.Outcome, now time.Time) {
	if a.Cancel != "" {
		s.end(j, a, run.Event{State: run.StateCancelled, Reason: a.Cancel, Outcome: outcome}, now)
		return
	}
	if j.def != nil && j.rulesFor(a).Kind().Transactional() && a.Attempt < maxResends {
		s.retry(j, a, outcome, now.Add(outcome.RetryAfter), now)
		return
	}
	if j.def == nil || onLoss(j.rulesFor(a), outcome.Reason) != job.LostRetry {
		s.giveUp(j, a, outcome, cmp.Or(outcome.Reason, run.ReasonWorkerLost), now)
		return
	}
	if a.Attempt >= attemptsAfterLoss(j.rulesFor(a), outcome.Reason) {
		s.giveUp(j, a, outcome, run.ReasonAttemptsUsed, now)
		return
	}
	at := now
	if outcome.Reason == run.ReasonUnknownOutcome { // the next attempt goes to the same service
		at = now.Add(j.backoff(a, outcome))
	}
	s.retry(j, a, outcome, at, now)
}

// attemptsAfterLoss returns how many attempts a run with on_lost: retry gets if the last was lost
// for this reason. A service that does not answer gets no more requests than retries says.
func attemptsAfterLoss(def *job.Job, reason string) int {
	if reason == run.ReasonUnknownOutcome && def.Retries > 0 {
		return def.Retries + 1
	}
	return max(def.Retries+1, minLostAttempts)
}

// onLoss returns the policy of def for a started run that was lost for this
// reason.
func onLoss(def *job.Job, reason string) job.OnLost {
	if reason == run.ReasonAnnounced {
		return cmp.Or(def.OnAnnounced, def.OnLost)
	}
	return def.OnLost
}

// retry lets a wait for its next attempt.
func (s *Shard) retry(j *shardJob, a *jobstate.Active, outcome *run.Outcome, at, now time.Time) {
	ev := s.eventOn(j, a, run.EventRetrying)
	ev.Outcome, ev.NotBefore = outcome, at.UTC()
	s.event(ev, now)
	a.AwaitRetry(a.Attempt+1, at)
}

// giveUp ends a as dead and writes a dead letter to its cluster. A child leaves that to its parent.
func (s *Shard) giveUp(j *shardJob, a *jobstate.Active, outcome *run.Outcome, reason string, now time.Time) {
	if a.IsChild() {
		s.noteCause(j, a, outcome, reason)
		s.end(j, a, run.Event{State: run.StateDead, Reason: reason, Outcome: outcome}, now)
		return
	}
	letter := run.DeadLetter{
		At: now.UTC(), By: s.cfg.By, Reason: reason, Outcome: outcome,
		Run: &run.Run{
			ID: a.ID, Job: j.st.Job, Cluster: a.Cluster, Due: a.Due.UTC(), NotBefore: a.NotBefore.UTC(),
			Attempt: a.Attempt, Fence: a.Fence, Trigger: a.Trigger, Shard: s.cfg.Shard,
			Values: run.Values{ParamValues: j.st.RequestedParams(a), TimerKey: a.Override.Timer()},
		},
	}
	if j.def != nil {
		action, _ := j.actionFor(a)
		letter.Run.Action = action.Outline()
	}
	s.out.Dead = append(s.out.Dead, Dead{Cluster: a.Cluster, Letter: letter})
	s.end(j, a, run.Event{State: run.StateDead, Reason: reason, Outcome: outcome}, now)
}

// returned places a claimed run that has not started again. A worker that was
// out of touch may also return a run whose start it had announced, because it
// did not start it.
func (s *Shard) returned(j *shardJob, a *jobstate.Active, ev run.Event, now time.Time) {
	if a.Recalled() {
		s.dropped(j, a, a.Recall, now)
		return
	}
	if s.unproven(a, &ev) {
		s.recall(j, a, run.ReasonUnclaimed, now)
		return
	}
	// A worker that had claimed the run was only short of room at that time.
	if ev.Reason == run.ReasonNoRoom && a.Phase == phase.Dispatched {
		s.placer.NoteTooLarge(a.ID, ev.By)
	}
	if ev.Reason == run.ReasonNoSlot || ev.Reason == run.ReasonNoRoom {
		a.Hops++
		a.Holder = ev.By // may be new, if the worker claimed and returned the run in one transaction
	}
	// The run is too large only if it is so for every worker.
	if s.placer.MayFitElsewhere(a.ID, s.queueOf(j, a)) {
		a.Hops = min(a.Hops, run.MaxHops-1)
	}
	s.takeBack(j, a, heldUntil(&ev), now)
}

// unproven reports whether no heartbeat shows the member that claimed and returned a
// in one transaction. The record of the run may then still be on its queue.
func (s *Shard) unproven(a *jobstate.Active, ev *run.Event) bool {
	return a.Phase == phase.Dispatched && !a.Recalled() && s.tracker.MayBeQueued(ev)
}

// dropped decides about a, which its worker will not start.
func (s *Shard) dropped(j *shardJob, a *jobstate.Active, reason string, now time.Time) {
	if a.Takeovers > 0 && a.Cancel != "" && s.handOver(j, a, now) {
		return
	}
	// The worker got a recall for itself alone, while its claim did not count. Nothing speaks against the run.
	claimWasRefused := a.Recall == "" && reason == run.ReasonNotHeld
	stillWanted := dispatchesAgain(a.Recall) || claimWasRefused
	if a.Cancel == "" && stillWanted {
		s.takeBack(j, a, time.Time{}, now)
		return
	}
	if a.Recall != "" && a.Cancel == "" && a.Attempt == 1 {
		s.reconsider(j, a, a.Recall, now)
		return
	}
	s.endUnstarted(j, a, reason, now)
}
