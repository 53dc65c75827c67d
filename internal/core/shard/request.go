package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// request carries out a request once, or records why it cannot.
func (s *Shard) request(r run.Request, now time.Time) {
	if r.Type == run.RequestDiscard {
		s.discard(r, now)
		return
	}
	if r.Type == run.RequestDrain {
		s.requestDrain(&r, now)
		return
	}
	j := s.job(r.Job)
	switch {
	case j != nil && j.st.HasSeen(r.ID):
		return
	case s.aside[r.Job] != "":
		s.refuseRequest(r, s.aside[r.Job], now)
		return
	case j == nil || j.def == nil && r.Type != run.RequestCancel:
		s.refuseRequest(r, run.ReasonUnknownJob, now)
		return
	case s.requeueAsTimer(j, &r, now):
		return
	}
	j.st.MarkSeen(r.ID, now)
	s.write(j)
	switch r.Type {
	case run.RequestRun:
		s.requestRun(j, r, now)
	case run.RequestRequeue, run.RequestReplay:
		s.repeat(j, r, now)
	case run.RequestPause, run.RequestResume, run.RequestSkip, run.RequestMute:
		s.requestHold(j, &r, now)
	case run.RequestCancel:
		s.cancel(j, r.Run, now)
	case run.RequestMarkSucceeded:
		s.markSucceeded(j, r, now)
	case run.RequestBackfill:
		s.requestBackfill(j, r, now)
	case run.RequestBackfillPause, run.RequestBackfillResume, run.RequestBackfillCancel:
		s.controlBackfill(j, r, now)
	case run.RequestTimer:
		s.requestTimer(j, r, now)
	case run.RequestRemoveHost:
		s.removeHosts(j, r.Hosts, now)
	case run.RequestDiscard, run.RequestDrain: // handled above
	}
}

// refuseRequest records why a request is not carried out, under the ID that its sender was
// given: that of the new run, of the backfill, or else of the request.
func (s *Shard) refuseRequest(r run.Request, reason string, now time.Time) {
	ev := run.Event{Job: r.Job, Reason: reason, AskedBy: r.By}
	ev.Run, ev.Due, ev.Trigger = r.NewRun()
	switch {
	case ev.Run != "":
		ev.Type, ev.State, ev.Original = run.EventSkipped, run.StateSkipped, r.Run
	case r.Type == run.RequestBackfill:
		ev.Type, ev.Backfill = run.EventBackfill, r.ID
		ev.Progress = &run.Progress{ID: r.ID, By: r.By, At: now.UTC(), From: r.From.UTC(), To: r.To.UTC(), Phase: run.PhaseCancelled}
	default:
		ev.Type, ev.Request, ev.RequestType = run.EventDiscarded, r.ID, r.Type
	}
	s.event(ev, now)
}

// cancel ends a run in any state.
func (s *Shard) cancel(j *shardJob, id run.ID, now time.Time) {
	s.unparkForCancel(j, id, now)
	j.noteCancelOfUnknown(id)
	if a := j.st.Find(id); a != nil {
		s.cancelActive(j, a, run.ReasonCancelled, now)
		return
	}
	if c := j.st.FindLostCommand(id); c != nil {
		s.cancelLost(j, c, run.ReasonCancelled, now)
	}
	s.cancelRequeue(j, id, now)
	s.skipAllWaiting(j, run.ReasonCancelled, func(w *jobstate.Waiting) bool { return w.ID == id }, now)
	if d, deferred := j.st.Undefer(id); deferred {
		s.skipRun(j, d, run.ReasonCancelled, now)
	}
}

func (s *Shard) cancelActive(j *shardJob, a *jobstate.Active, reason string, now time.Time) {
	if a.FanOut != nil {
		s.cancelParent(j, a, reason, now)
		return
	}
	if s.stopsLater(j, a, reason, now) {
		return
	}
	if a.Phase.InShard() {
		s.end(j, a, run.Event{State: run.StateCancelled, Reason: j.cancelReason(a, reason)}, now)
		return
	}
	a.MarkRecalled(reason, true)
	s.out.Control = append(s.out.Control, run.Control{
		Type: run.ControlCancel, At: now.UTC(), Cluster: a.Cluster, Run: a.ID, Fence: a.Fence, Reason: reason,
	})
	ev := s.eventOn(j, a, run.EventRecalling)
	ev.Reason, ev.State = reason, run.StateCancelled
	s.event(ev, now)
}
