package claim

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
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

// checks holds what the checks of all runs share: whether a look-up is needed, and the signs that the worker's
// machine was paused.
type checks struct {
	// lookUp says that a check has begun in this step.
	lookUp bool
	// lastStep is the time of the last step, and jumped is when the wall clock last jumped ahead.
	lastStep Now
	jumped   mark
	// lastFree has the time in the latest ControlFree, and when that was read.
	lastFree Now
	// contiguous says that no offset of control is missing since then.
	contiguous bool
}

// beginCheck makes h wait until the worker has seen that the run is still its own, and has the step look up
// the end of the control topic. It is called when the run's announcement, or the `finished` in its
// transaction, has been acknowledged. It is called again if that check may be outdated. heartbeat is the first
// heartbeat that announces h or follows that record.
func (s *State) beginCheck(h *held, heartbeat int64, now Now) {
	h.unchecked, h.writtenAt, h.provedBy = true, now.Mono, heartbeat
	s.checks.lookUp = true
}

// awaitsCheck reports whether the start of h, or the commit of its message, waits for a check that beginCheck
// has begun.
func (h *held) awaitsCheck() bool {
	inProgress := h.stage == ready || h.stage == running
	return h.unchecked && inProgress
}

// check ends the check of h once no shard can have taken the run without seeing what the worker has written.
// advance calls it in every step, for each announced run. Either the control topic was read up to an end that
// was looked up after the write, or a lane shows that the worker's heartbeats had no gap. If the look-up is
// too old by now, the check of a start begins again.
func (s *State) check(q *queue, h *held, now Now) {
	if !h.awaitsCheck() {
		return
	}
	readControl := s.control.at >= h.writtenAt
	// The worker may have been paused since an old look-up, for so long that the run was called lost.
	outdated := readControl && now.Mono-s.control.at > ControlFresh
	if outdated && h.stage == ready {
		s.beginCheck(h, s.heartbeats+1, now)
		return
	}
	noGap := s.mayFallBack(h) && s.gaps.provedUpTo() >= h.provedBy
	if !readControl && !noGap {
		return
	}
	h.unchecked = false
	if h.stage == ready && now.Mono > h.writtenAt { // the lead must cover the check too
		q.acks.add(h.sentAt, now.Mono-h.sentAt)
	}
}

// mayFallBack reports whether the check of h may rely on the lanes instead of the control topic. The lanes
// only show whether the worker was silent. A shard also takes back runs whose claims it has not read, so the
// control topic must have been read since the claim, and since the last jump of the wall clock.
func (s *State) mayFallBack(h *held) bool {
	jumpedSince := s.checks.jumped.set && s.checks.jumped.at >= s.control.at
	return s.readSinceClaim(h) && !jumpedSince
}

// fallsBack reports whether the check of h should turn to the lanes now, because it may, and because events
// are stalled or the control topic has taken too long. requestChecks asks at the end of every step.
func (s *State) fallsBack(q *queue, h *held, now Now) bool {
	if !h.awaitsCheck() || !s.mayFallBack(h) {
		return false
	}
	return s.stalled || now.Mono-h.writtenAt >= q.ackTimeout()
}

// requestChecks adds the effects that open checks need, at the end of every step. If a check has begun, that
// is a LookUpControl. For checks that fall back on the lanes, it is a heartbeat if none has followed their
// record yet, and reads of the lanes.
func (s *State) requestChecks(now Now, out *effects) {
	if s.checks.lookUp {
		s.checks.lookUp = false
		out.add(LookUpControl{})
	}
	var needed int64
	for q, h := range s.taken {
		if s.fallsBack(q, h, now) {
			needed = max(needed, h.provedBy)
		}
	}
	if needed == 0 {
		return
	}
	if s.heartbeats < needed {
		s.sendHeartbeatSoon(now, out)
	}
	s.gaps.requestReads(out)
}

// noticeJump begins the check of every ready run again if the wall clock has jumped ahead since the last step.
// It is the first thing that a step does. Such a jump is how a suspended machine looks from inside, and shards
// may have taken the runs meanwhile.
func (s *State) noticeJump(now Now) {
	jumped := gained(s.checks.lastStep, now) > clockJump
	s.checks.lastStep = now
	if !jumped {
		return
	}
	s.checks.jumped.note(now.Mono)
	for _, h := range s.taken {
		if h.stage == ready {
			s.beginCheck(h, s.heartbeats+1, now)
		}
	}
}

// noticeCompacted returns all runs that have not started if records of the control topic seem to have been
// compacted before the worker read them, because a recall may be among them. It is called for each
// ControlFree, with the time at which that was written.
//
// Schedulers write one each second. If two are far apart, and the worker's own clock has not seen that time
// pass, it was paused. That alone proves nothing, because a dead broker can hold one record back for many
// seconds, and the next then arrives right behind it. So an offset must be missing too.
func (s *State) noticeCompacted(written time.Time, now Now, out *effects) {
	free := Now{Wall: written, Mono: now.Mono}
	if !s.checks.contiguous && gained(s.checks.lastFree, free) > HeartbeatStale {
		s.returnAll(run.ReasonOutOfTouch, out)
	}
	s.checks.lastFree, s.checks.contiguous = free, true
}

// gained returns how much further Wall has moved than Mono between two readings, or zero if one is missing. A
// large value shows that the machine was paused, or that a clock was set ahead.
func gained(from, to Now) time.Duration {
	if from.Wall.IsZero() || to.Wall.IsZero() {
		return 0
	}
	return to.Wall.Sub(from.Wall) - (to.Mono - from.Mono)
}
