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

// checks is what a worker knows about whether it may have been paused.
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

// beginCheck notes that a record about h is in the log. Heartbeats from that number on announce h, or follow the record.
func (s *State) beginCheck(h *held, heartbeat int64, now Now) {
	h.unchecked, h.writtenAt, h.provedBy = true, now.Mono, heartbeat
	s.checks.lookUp = true
}

// awaitsCheck reports whether the start of h, or the commit of its message, waits for a check.
func (h *held) awaitsCheck() bool {
	inProgress := h.stage == ready || h.stage == running
	return h.unchecked && inProgress
}

// check ends the check of h, once no shard can have taken the run without seeing what the worker has written.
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

// mayFallBack reports whether the lanes can stand in for control. They only show whether the worker was silent.
// A shard also takes back runs whose claims it has not read, so control must have been read since the claim.
func (s *State) mayFallBack(h *held) bool {
	jumpedSince := s.checks.jumped.set && s.checks.jumped.at >= s.control.at
	return s.readSinceClaim(h) && !jumpedSince
}

// fallsBack reports whether h has waited too long for control.
func (s *State) fallsBack(q *queue, h *held, now Now) bool {
	if !h.awaitsCheck() || !s.mayFallBack(h) {
		return false
	}
	return s.stalled || now.Mono-h.writtenAt >= q.ackTimeout()
}

// requestChecks asks for what the announced runs need before they start.
func (s *State) requestChecks(now Now, out *effects) {
	if s.checks.lookUp {
		s.checks.lookUp = false
		out.add(LookUpControl{})
	}
	var needed int64
	for _, q := range s.queues() {
		for _, h := range q.taken {
			if s.fallsBack(q, h, now) {
				needed = max(needed, h.provedBy)
			}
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

// wakeToFallBack adds the instants at which an announced run that waits for control needs a step.
func (s *State) wakeToFallBack(q *queue, h *held, now Now, w *wake) {
	w.after(h.writtenAt + q.ackTimeout() - now.Mono)
	if s.heartbeatRequested.set {
		w.after(s.heartbeatRequested.at + heartbeatApart - now.Mono)
	}
}

// noticeJump checks the announced runs again if the wall clock has jumped ahead since the last step.
func (s *State) noticeJump(now Now) {
	jumped := gained(s.checks.lastStep, now) > clockJump
	s.checks.lastStep = now
	if !jumped {
		return
	}
	s.checks.jumped.note(now.Mono)
	for _, q := range s.queues() {
		for _, h := range q.taken {
			if h.stage == ready {
				s.beginCheck(h, s.heartbeats+1, now)
			}
		}
	}
}

// noticeCompacted takes the time in a ControlFree. Schedulers write one each second. If they are far apart, and the
// worker has not noticed that time, it was paused while Kafka compacted control. A recall may be gone too.
//
// The times alone do not prove that. A dead broker can hold back one record for many seconds, in which the
// scheduler writes no other. The next one then arrives right behind it, but no offset is missing.
func (s *State) noticeCompacted(written time.Time, now Now, out *effects) {
	free := Now{Wall: written, Mono: now.Mono}
	if !s.checks.contiguous && gained(s.checks.lastFree, free) > HeartbeatStale {
		s.missedControl(out)
	}
	s.checks.lastFree, s.checks.contiguous = free, true
}

// missedControl gives back all runs that have not started, because they may have been recalled.
func (s *State) missedControl(out *effects) {
	for _, q := range s.queues() {
		s.returnAll(q, run.ReasonOutOfTouch, out)
	}
}

// gained returns how much further Wall has moved than Mono, or zero if a reading is missing.
func gained(from, to Now) time.Duration {
	if from.Wall.IsZero() || to.Wall.IsZero() {
		return 0
	}
	return to.Wall.Sub(from.Wall) - (to.Mono - from.Mono)
}
