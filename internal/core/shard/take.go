package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/dispatch"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

func (s *Shard) take(in Input, now time.Time) {
	switch in := in.(type) {
	case JobChanged:
		s.changeJob(in, now)
	case JobsLoaded:
		s.finishLoading(now)
	case Requested:
		// The request may have waited for a scheduler, and may extend a hold that has expired since.
		s.due.endExpiredAdjustments(s.store.Peek(in.Request.Job), instant.Earliest(in.Request.At, now), now)
		s.requests.take(in.Request, now)
	case Reported:
		s.takeEvent(in, now)
	case EventsRead:
		s.store.NoteRead(in.Next)
	case SetAside:
		s.setAside(in, now)
	case WasAside:
		s.runs.AskAgain(in.Job, now)
	case ClusterClosed:
		s.runs.CloseCluster(in.Cluster, in.Reason)
	case Refused:
		s.reports.refused(in, now)
	case Heartbeats:
		s.observe(in, now)
	case TimersLoaded:
		s.timers.Load(in.Store, in.Parked, in.Cursor, now)
	case TimersRead:
		s.timers.Read(in.Records, in.Next, in.AsOf, now)
	case Stopping:
		s.store.Stopping = true
		s.store.SaveAll(0)
		s.timers.SaveCursor()
	case Unreadable:
		s.unreadable(in)
	}
}

func (s *Shard) takeEvent(in Reported, now time.Time) {
	j := s.store.Peek(in.Event.Job)
	s.due.endExpiredAdjustments(j, now, now)
	switch {
	case in.Event.Type == run.EventSignal:
		s.receive(in, now)
	case in.Event.Type.FromWorker():
		s.reports.take(in, now)
		if j != nil && s.store.IsAside(j.Name) { // its runs go on, but the end of the Step leaves it out
			s.store.Open(j)
			s.index(j)
		}
	}
}

// receive handles a signal. A job that is set aside cannot keep one, so it has queries repeated.
func (s *Shard) receive(in Reported, now time.Time) {
	s.store.NoteRead(in.Offset + 1)
	sig, j := in.Event.Signal, s.store.Job(in.Event.Job)
	switch {
	case sig == nil || j != nil && in.Offset < j.State.Read:
	case sig.Kind == run.SignalLockWants:
		s.locks.receiveWants(in.Event.Job, sig, now)
	case sig.Kind == run.SignalLockGrants:
		s.locks.receiveGrants(in.Event.Job, sig, now)
	case !s.store.IsAside(in.Event.Job):
		s.due.receiveLink(in.Event.Job, sig, now)
	case sig.Query != nil && j != nil:
		undecided := run.NeedStatus{Job: j.Name, Result: run.ResultPending, Verdict: run.VerdictWait}
		answer := &run.Answer{Run: sig.Query.Run, Asked: new(sig.Query.Chain), Status: undecided, Retry: true}
		s.store.Signal(j, sig.From, run.Signal{Kind: run.SignalAnswer, Need: sig.Need, Answer: answer}, now)
	}
}

// urgent reports whether an input may release a run: a query, an answer that meets a need, news of a lock, or the
// end of an attempt of a job that others are waiting for.
func (s *Shard) urgent(r Reported) bool {
	if sig := r.Event.Signal; sig != nil {
		meetsNeed := sig.Answer != nil && sig.Answer.Status.Verdict == run.VerdictMet
		grants := sig.Kind == run.SignalLockGrants && sig.Holder == nil
		return sig.Query != nil || meetsNeed || sig.Kind == run.SignalLockWants || grants
	}
	if r.Event.Type != run.EventFinished {
		return false
	}
	j := s.store.Peek(r.Event.Job)
	if j == nil || j.State == nil {
		return false
	}
	asked := j.State.Links != nil && j.State.Links.Asked()
	return asked || s.runs.RollsOut(j) || j.State.Lock != nil || s.timers.Queued(j)
}

// observe handles a membership snapshot. It takes runs from lost workers and updates the free slots.
func (s *Shard) observe(in Heartbeats, now time.Time) {
	before, first, last := s.store.Workers, !s.store.Snapshotted, s.store.Outage.AliveAt

	// Drained workers are marked first, so that the placer does not count their slots.
	s.store.NoteWorkers(in.Workers, now)
	s.drains.observe(in.Workers, now)
	s.placer.Observe(s.store.Workers)
	s.tracker.Observe(dispatch.Snapshot{
		Workers: s.store.Workers, Deaf: in.Deaf, Search: in.Search,
		Asked: in.Asked, LanesRead: in.LanesRead, Committed: in.Committed,
	})

	workersChanged := first || !s.store.Workers.SameAs(before)
	visit := s.store.BeginVisit(workersChanged || s.placer.HasFreeSlotsForBacklog())

	// A job's hosts decide what its runs wait for, and whether a silent worker keeps them.
	s.runs.UpdateRosters(before, first, now)
	s.runs.WakeWaiting(visit, first)
	s.backfills.WakeReady(now)

	// Lost commands are followed before the verdicts, which add new ones for the next snapshot.
	s.reports.recallLate(now)
	s.reports.followLostCommands(now)
	s.reports.judgeDispatches(visit, now)

	// These only move runs that still have their worker. One that must not start is not worth a free slot.
	s.reports.recallForPauseOrBlackout(visit, last, now)
	if visit.Sweep {
		s.reports.rebalance(s.store.Touched(), now)
	}
}
