package contact

import (
	"iter"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
)

// A worker first announces a start, and then checks that the run is still its own. A shard first commits a
// recall, and then reads the announcements. So one of them sees the other, whatever their clocks do.
//
// The check is a look-up of the end of control, and a read up to there. When a broker dies, control can
// stall for many seconds. The worker then falls back on the lanes: no shard takes a run from a worker whose
// heartbeats have no gap (gaps.go).

// clockJump is how far the wall clock may move ahead of the monotonic clock between two steps. Linux
// does not count the time in which a machine is suspended in the monotonic clock.
const clockJump = time.Second

// beginCheck makes h wait until the worker has seen that the run is still its own, and has the step look up
// the end of the control topic. It is called when the run's announcement, or the `finished` in its
// transaction, has been acknowledged. It is called again if that check may be outdated. heartbeat is the first
// heartbeat that announces h or follows that record.
func (s *Starts) beginCheck(h *held.Run, heartbeat int64, now held.Now) {
	h.Start.Unchecked, h.Start.WrittenAt, h.Start.ProvedBy = true, now.Mono, heartbeat
	s.lookUp = true
}

// awaitsCheck reports whether the start of h, or the commit of its message, waits for a check that beginCheck
// has begun.
func awaitsCheck(h *held.Run) bool {
	inProgress := h.Stage == held.Ready || h.Stage == held.Running
	return h.Start.Unchecked && inProgress
}

// Check ends the check of h once no shard can have taken the run without seeing what the worker has written.
// It is called in every step, for each announced run. Either the control topic was read up to an end that
// was looked up after the write, or a lane shows that the worker's heartbeats had no gap. If the look-up is
// too old by now, the check of a start begins again.
func (s *Starts) Check(h *held.Run, now held.Now) {
	if !awaitsCheck(h) {
		return
	}
	readControl := s.link.control.At >= h.Start.WrittenAt
	// The worker may have been paused since an old look-up, for so long that the run was called lost.
	outdated := readControl && now.Mono-s.link.control.At > ControlFresh
	if outdated && h.Stage == held.Ready {
		s.beginCheck(h, s.heartbeats+1, now)
		return
	}
	noGap := s.mayFallBack(h) && s.link.gaps.provedUpTo() >= h.Start.ProvedBy
	if !readControl && !noGap {
		return
	}
	h.Start.Unchecked = false
	if h.Stage == held.Ready && now.Mono > h.Start.WrittenAt { // the lead must cover the check too
		s.acksOf(h.Queue).add(h.Start.SentAt, now.Mono-h.Start.SentAt)
	}
}

// mayFallBack reports whether the check of h may rely on the lanes instead of the control topic. The lanes
// only show whether the worker was silent. A shard also takes back runs whose claims it has not read, so the
// control topic must have been read since the claim, and since the last jump of the wall clock.
func (s *Starts) mayFallBack(h *held.Run) bool {
	jumpedSince := s.jumped.Set && s.jumped.At >= s.link.control.At
	return s.link.ReadSinceClaim(h) && !jumpedSince
}

// fallsBack reports whether the check of h should turn to the lanes now, because it may, and because events
// are stalled or the control topic has taken too long. TakeRequests asks at the end of every step.
func (s *Starts) fallsBack(h *held.Run, now held.Now) bool {
	if !awaitsCheck(h) || !s.mayFallBack(h) {
		return false
	}
	return s.stalled || now.Mono-h.Start.WrittenAt >= s.acksOf(h.Queue).timeout()
}

// NoticeJump begins the check of every ready run again if the wall clock has jumped ahead since the last step.
// It is the first thing that a step does. Such a jump is how a suspended machine looks from inside, and shards
// may have taken the runs meanwhile.
func (s *Starts) NoticeJump(announced iter.Seq[*held.Run], now held.Now) {
	jumped := gained(s.lastStep, now) > clockJump
	s.lastStep = now
	if !jumped {
		return
	}
	s.jumped.Note(now.Mono)
	for h := range announced {
		if h.Stage == held.Ready {
			s.beginCheck(h, s.heartbeats+1, now)
		}
	}
}

// MayExecute reports whether the command of h may start as far as shards are concerned: its start is announced
// and checked, and the worker would know of a recall.
//
// A run that writes `finished` in its own transaction also needs its `starting` event in the log, even if a
// heartbeat has announced it. Otherwise `finished` could come first.
func (s *Starts) MayExecute(h *held.Run, now held.Now) bool {
	if h.Stage != held.Ready || h.Start.Unchecked {
		return false
	}
	awaitsStarting := !h.Start.InLog && h.Record.Kind().Transactional()
	return !awaitsStarting && s.link.KnowsRecalls(h, now)
}

// Written begins the check of h after Kafka has acknowledged the `finished` event in its transaction.
func (s *Starts) Written(h *held.Run, now held.Now) { s.beginCheck(h, s.heartbeats+1, now) }

// MustAbort reports whether the transaction of h must be aborted, because the worker has been out of touch
// since the claim, or the check after Written has taken longer than HeartbeatStale.
func (s *Starts) MustAbort(h *held.Run, now held.Now) bool {
	outOfTouch := h.Stale || s.link.heartbeatAge(now) > HeartbeatStale
	checkTooSlow := h.Start.Unchecked && now.Mono-h.Start.WrittenAt > HeartbeatStale
	return outOfTouch || checkTooSlow
}
