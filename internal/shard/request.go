package shard

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/run"
)

// wrongClock is how far ahead due times are decided only by a scheduler with a wrong
// clock. The job would stand still for as long. Resuming it corrects that.
const wrongClock = 24 * time.Hour

// request carries out a request. If its job does not exist, the ledger says so.
func (s *Shard) request(r run.Request, now time.Time) {
	if r.Type == run.RequestDiscard {
		s.discard(r, now)
		return
	}
	j := s.job(r.Job)
	if j == nil || s.aside[r.Job] == "" && j.def == nil && r.Type != run.RequestCancel {
		s.turnDown(r, run.ReasonUnknownJob, now)
		return
	}
	if why := s.aside[r.Job]; why != "" {
		s.turnDown(r, why, now)
		return
	}
	if j.st.seen(r.ID, now) {
		return
	}
	s.write(j)
	switch r.Type {
	case run.RequestRun:
		s.askRun(j, r, now)
	case run.RequestReplay:
		s.replayRun(j, r, now)
	case run.RequestRequeue:
		s.admit(j, Deferred{ID: run.NewID(r.Job, r.Due, r.ID), Due: r.Due.UTC(), Trigger: run.TriggerRequeue}, now)
	case run.RequestPause:
		j.st.Paused = true
		s.recallAll(j, run.ReasonPaused, now)
	case run.RequestResume:
		wasPaused := j.paused()
		if wasPaused && r.At.Before(now) { // the request may have waited for a scheduler
			s.decidePast(j, r.At, now)
		}
		j.st.Paused = false
		if j.st.Through.Sub(now) > wrongClock {
			j.st.Through = now.UTC()
		}
		s.watch(j, wasPaused, now)
	case run.RequestCancel:
		s.cancel(j, r.Run, now)
	case run.RequestBackfill:
		s.askBackfill(j, r, now)
	case run.RequestBackfillPause, run.RequestBackfillResume, run.RequestBackfillCancel:
		s.steerBackfill(j, r, now)
	case run.RequestDiscard: // handled above
	}
	s.arm(j)
}

// turnDown says in the ledger why a request is not carried out.
func (s *Shard) turnDown(r run.Request, why string, now time.Time) {
	s.event(run.Event{
		Type: run.EventSkipped, Job: r.Job, Run: run.NewID(r.Job, r.At, r.ID), Due: r.At.UTC(),
		Trigger: run.TriggerManual, Reason: why, State: run.StateSkipped,
	}, now)
}

// cancel ends a run in any state.
func (s *Shard) cancel(j *shardJob, id run.ID, now time.Time) {
	if a := j.st.find(id); a != nil {
		s.cancelActive(j, a, run.ReasonCancelled, now)
		return
	}
	i := slices.IndexFunc(j.st.Deferred, func(d Deferred) bool { return d.ID == id })
	if i >= 0 {
		s.skipRun(j, j.st.Deferred[i], run.ReasonCancelled, now)
		j.st.undefer(id)
	}
}

// cancelAll ends the unfinished runs of j for which meant returns true.
func (s *Shard) cancelAll(j *shardJob, reason string, meant func(*Active) bool, now time.Time) {
	for _, id := range unfinished(j.st, func(a *Active) bool { return a.Cancel == "" && meant(a) }) {
		if a := j.st.find(id); a != nil {
			s.cancelActive(j, a, reason, now)
		}
	}
}

func (s *Shard) cancelActive(j *shardJob, a *Active, reason string, now time.Time) {
	if a.State == run.StateWaiting {
		s.end(j, a, run.Event{State: run.StateCancelled, Reason: reason}, now)
		return
	}
	a.ask(reason, true)
	s.out.Control = append(s.out.Control, run.Control{
		Type: run.ControlCancel, At: now.UTC(), Cluster: a.Cluster, Run: a.ID, Fence: a.Fence, Reason: reason,
	})
	ev := s.eventOn(j, a, run.EventRecalling)
	ev.Reason, ev.State = reason, run.StateCancelled
	s.event(ev, now)
}
