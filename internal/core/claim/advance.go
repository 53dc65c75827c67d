package claim

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
	"github.com/belfry-cron/belfry/internal/core/claim/slots"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// advance does whatever has become due or possible for the runs of q. Steps calls it for each queue, after the
// inputs. It drops the runs that are past their deadline, finishes checks, and resends `starting` events that
// failed. If the worker's heartbeat is fresh, it then starts the commands that are due, announces further runs
// for the free slots, and returns runs that have waited too long for one.
func (s *State) advance(q *slots.Pool, now Now, out *effects) {
	q.Prune(now)
	s.runs.expire(q.Announced(), now, out)
	scans := q.Scans(now)
	if scans {
		pending := q.Pending()
		s.runs.expire(pending, now, out)
		s.runs.giveUpUnconfirmed(pending, now, out)
	}
	for _, h := range q.Announced() {
		s.starts.Check(h, now)
		if s.starts.MustResend(h, now) {
			s.starts.Resent(h, now)
			out.add(SendStarting{Run: h.Record})
		}
	}
	if !s.link.HeartbeatFresh(now) {
		return
	}
	mayExecute := func(h *held.Run) bool { return s.starts.MayExecute(h, now) }
	for _, h := range q.Execute(now, mayExecute) {
		h.Stage = held.Running
		out.add(Exec{Run: h.Record, Cleared: s.link.ReadSinceClaim(h), Keep: s.cfg.keeps(&h.Record), TooLarge: !s.pools.Fits(&h.Record)})
	}
	knowsRecalls := func(h *held.Run) bool { return s.link.KnowsRecalls(h, now) }
	for _, h := range s.pools.Grant(q, slots.Turn{Now: now, Lead: s.starts.Lead(q.Name()), Scans: scans, Safe: knowsRecalls}) {
		h.Stage = held.Starting
		s.starts.Announce(h, now)
		out.add(SendStarting{Run: h.Record})
	}
	if scans && !s.starts.Stalled() { // while events stand still, no shard could dispatch runs again
		s.runs.returnWaiting(q, now, out)
	}
}

// returnWaiting returns the runs of q that have waited too long for a slot here. advance calls it when it scans
// the waiting runs.
func (r *heldRuns) returnWaiting(q *slots.Pool, now Now, out *effects) {
	for _, h := range q.WithoutSlot(now) {
		r.returnRun(h, run.ReasonNoSlot, out)
	}
	for _, h := range q.TakeMovable(now) {
		reason := run.ReasonNoSlot
		if h.Slot.NoRoom {
			reason = run.ReasonNoRoom
		}
		r.returnRun(h, reason, out)
	}
}

// noticeSilence returns the runs that have not started if heartbeats have gone unacknowledged, or the control
// topic unread, for too long. After HeartbeatLost, it also kills the commands that must not go on while the
// worker is out of touch. Steps calls it before the inputs, so that a late acknowledgement cannot hide the
// silence before it.
//
// It may go through all held runs, so it must not be called for each input. A worker that is behind on
// 100,000 recalls would then fall further behind with each of them, until it missed its heartbeats.
func (s *State) noticeSilence(now Now, out *effects) {
	if s.link.Silent(now) {
		s.repeats.NoteSilence(now)
	}
	switch {
	case s.link.OutOfTouch(now):
		s.runs.returnAll(run.ReasonOutOfTouch, out)
	case s.link.HasUnusableClaims(now):
		for _, h := range s.pools.Held() {
			if h.Unexecuted() && !s.link.ReadSinceClaim(h) {
				s.runs.returnRun(h, run.ReasonOutOfTouch, out)
			}
		}
	}
	if !s.link.Lost(now) {
		return
	}
	for h := range s.pools.Announced {
		if h.Record.EndsOutOfTouch() {
			s.runs.kill(h, run.StateLost, run.ReasonOutOfTouch, out)
		}
	}
}

// Wake returns how long the shell may wait before it must call Step with a Tick, or false if only another
// input can change anything. The shell calls it before each wait. now must be the time of the last Step,
// because Wake takes every earlier instant for handled.
func (s *State) Wake(now Now) (time.Duration, bool) {
	var w held.Wake
	for _, q := range s.pools.All() {
		for _, h := range q.Announced() {
			s.starts.Wake(h, now, &w)
			wakeToGiveUp(h, now, &w)
		}
		pending, unexecuted := q.Wake(s.starts.Lead(q.Name()), now, &w)
		for _, h := range pending {
			wakeToGiveUp(h, now, &w)
		}
		if unexecuted {
			s.link.WakeToReturn(now, &w)
		}
	}
	return w.In, w.Set
}

// wakeToGiveUp adds to w the instants at which h misses its start deadline, or has waited too long for a
// confirmation.
func wakeToGiveUp(h *held.Run, now Now, w *held.Wake) {
	if !h.Unexecuted() {
		return
	}
	if left, bound := h.UntilDeadline(now); bound {
		w.After(left + 1)
	}
	if h.Stage == held.Waiting && h.Unconfirmed {
		w.After(h.ClaimedAt + ConfirmWait - now.Mono)
	}
}
