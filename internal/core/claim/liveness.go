package claim

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// mark is the latest time of something, by the monotonic clock.
type mark struct {
	at  time.Duration
	set bool
}

// note moves the mark on, never back.
func (m *mark) note(at time.Duration) {
	if !m.set || at > m.at {
		m.at, m.set = at, true
	}
}

// silence returns how long ago the latest heartbeat was sent that any lane has
// acknowledged. It returns false until there is one, and until control was read
// to an end once.
func (s *State) silence(now Now) (time.Duration, bool) {
	return now.Mono - s.heartbeat.at, s.heartbeat.set && s.control.set
}

// controlAge returns how old the worker's knowledge of control is: the time since
// it looked up the latest end to which it has read.
func (s *State) controlAge(now Now) time.Duration { return now.Mono - s.control.at }

// NeedsControlEnd reports whether the shell must look up the end of control. A worker that holds no
// run has nothing to recall. But if it could not read control while it held its last one, or since it
// started, it must first show that it can. Otherwise it would keep claiming runs that it cannot start.
func (s *State) NeedsControlEnd(now Now) bool {
	return s.n > 0 || !s.control.set || s.controlAge(now) > ControlFresh
}

// controlFetched keeps an idle worker ready to claim. A fetch does not prove that control was read to its
// end, because the broker may have been replaced. So it counts as older than any later poll, and
// a run still needs a look-up of its own to start (knowsRecalls).
func (s *State) controlFetched(now Now) {
	if !s.NeedsControlEnd(now) {
		s.control.note(now.Mono - 1)
		s.gaps.controlRead(s.control.at)
	}
}

// heartbeatAge returns how long ago the latest heartbeat was sent that was acknowledged.
// Shards know nothing newer of this worker.
func (s *State) heartbeatAge(now Now) time.Duration { return now.Mono - s.heartbeat.at }

// heartbeatFresh reports whether heartbeats were acknowledged recently enough to start
// runs.
func (s *State) heartbeatFresh(now Now) bool {
	silent, known := s.silence(now)
	return known && silent <= HeartbeatFresh
}

// mayClaim reports whether runs may be claimed, and started right after their claim.
func (s *State) mayClaim(now Now) bool {
	return s.heartbeatFresh(now) && s.controlAge(now) <= ControlFresh
}

// MayStart reports whether a command may start at now. The shell asks right
// before it starts the command, as it may have stood still since the state
// decided so. beaten is when the latest acknowledged heartbeat was sent, controlled
// when the worker looked up the latest end of control to which it has read.
// cleared is the field of Exec.
func MayStart(now, decided, lastHeartbeat, controlled time.Duration, cleared bool) bool {
	fresh := ControlFresh
	if cleared {
		fresh = ControlLost
	}
	return now-decided <= ExecSoon && now-lastHeartbeat <= HeartbeatFresh && now-controlled <= fresh
}

// noticeSilence gives runs back if heartbeats were not acknowledged in time or control cannot be
// read. It is called before every input, so that a late acknowledgement cannot hide the gap
// before it.
func (s *State) noticeSilence(now Now, out *effects) {
	d, ok := s.silence(now)
	if !ok {
		return
	}
	if d > HeartbeatStale {
		s.failed.silentAt.note(now.Mono)
	}
	if d > HeartbeatStale || s.controlAge(now) > ControlLost {
		for _, q := range s.queues() {
			s.returnAll(q, run.ReasonOutOfTouch, out)
		}
	} else if s.controlAge(now) > HeartbeatStale {
		s.returnNewClaims(out)
	}
	if d <= HeartbeatLost {
		return
	}
	for _, q := range s.queues() {
		for _, h := range q.taken {
			if h.run.EndsOutOfTouch() {
				s.kill(h, run.StateLost, run.ReasonOutOfTouch, out)
			}
		}
	}
}

// returnNewClaims returns the runs that cannot be started before control is
// read again.
func (s *State) returnNewClaims(out *effects) {
	if s.control.at >= s.lastClaim.at {
		return
	}
	for _, q := range s.queues() {
		for _, h := range q.all() {
			if h.unexecuted() && !s.readSinceClaim(h) {
				s.returnRun(h, run.ReasonOutOfTouch, out)
			}
		}
	}
}

// readSinceClaim reports whether control was read to an end that was looked up after h
// was claimed. A recall beyond that end was written after the claim, and its
// shard reads the claim before it withdraws the run.
func (s *State) readSinceClaim(h *held) bool {
	return h.stage != claiming && s.control.at >= h.claimedAt
}

// knowsRecalls reports whether the worker knows enough of control to start h.
// Either it knows control as of a moment ago, and no older than the poll of h,
// or it has read control to an end that was looked up after the claim.
func (s *State) knowsRecalls(h *held, now Now) bool {
	age := s.controlAge(now)
	return age <= ControlFresh && s.control.at >= h.polledAt || age <= ControlLost && s.readSinceClaim(h)
}
