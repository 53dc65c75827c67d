package claim

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// mark is when something last happened, by the monotonic clock. set is false until it has happened once.
type mark struct {
	at  time.Duration
	set bool
}

// note records that the thing happened at that time. An earlier time than the one stored is ignored, because
// acknowledgements can arrive out of order.
func (m *mark) note(at time.Duration) {
	if !m.set || at > m.at {
		m.at, m.set = at, true
	}
}

// silence returns how long ago the latest acknowledged heartbeat was sent. It returns false while the worker
// is still starting: until a heartbeat has been acknowledged, and the control topic has been read to its end
// once.
func (s *State) silence(now Now) (time.Duration, bool) {
	return now.Mono - s.heartbeat.at, s.heartbeat.set && s.control.set
}

// controlAge returns how old the worker's knowledge of the control topic is. That is the time since it asked
// for the latest end offset up to which it has read. It may not know of a recall that is younger.
func (s *State) controlAge(now Now) time.Duration { return now.Mono - s.control.at }

// NeedsControlEnd reports whether the shell must keep looking up the end of the control topic. The loop asks
// after everything that it handles. A worker that holds no run has nothing that could be recalled, and can
// pause the look-ups. But if its knowledge of the topic is missing or old, it must first show that it can read
// it. Otherwise it would keep claiming runs that it cannot start.
func (s *State) NeedsControlEnd(now Now) bool {
	return s.n > 0 || !s.control.set || s.controlAge(now) > ControlFresh
}

// controlFetched handles the input ControlFetched. It lets an idle worker count its knowledge of the control
// topic as fresh, so that it stays ready to claim without look-ups. A fetch does not prove that the topic was
// read to its end, because the broker may have been replaced. So it counts as older than any later poll, and a
// run still needs a look-up of its own to start (knowsRecalls).
func (s *State) controlFetched(now Now) {
	if !s.NeedsControlEnd(now) {
		s.control.note(now.Mono - 1)
		s.gaps.controlRead(s.control.at)
	}
}

// heartbeatAge returns how long ago the latest acknowledged heartbeat was sent. Shards may know nothing newer
// of this worker, so it decides when commands are killed and messages are aborted.
func (s *State) heartbeatAge(now Now) time.Duration { return now.Mono - s.heartbeat.at }

// heartbeatFresh reports whether a heartbeat that was sent within HeartbeatFresh has been acknowledged.
// Without one, the worker does not claim, announce or start any run.
func (s *State) heartbeatFresh(now Now) bool {
	silent, known := s.silence(now)
	return known && silent <= HeartbeatFresh
}

// mayClaim reports whether the worker is in touch: it has a fresh heartbeat, and has read the control topic
// within ControlFresh. Only then does it poll, because it could not start what it claimed otherwise.
func (s *State) mayClaim(now Now) bool {
	return s.heartbeatFresh(now) && s.controlAge(now) <= ControlFresh
}

// MayStart reports whether a command may still start at now. The run's goroutine asks right before it starts
// the command, because the process may have been paused since the Exec effect. It needs no State, so any
// goroutine may call it.
//
// Three instants must be recent: that of the decision, that at which the latest acknowledged heartbeat was
// sent, and that as of which the control topic has been read. cleared comes from the Exec, and allows the last
// one to be as old as ControlLost.
func MayStart(now, decided, lastHeartbeat, controlled time.Duration, cleared bool) bool {
	fresh := ControlFresh
	if cleared {
		fresh = ControlLost
	}
	return now-decided <= ExecSoon && now-lastHeartbeat <= HeartbeatFresh && now-controlled <= fresh
}

// noticeSilence returns the runs that have not started if heartbeats have gone unacknowledged, or the control
// topic unread, for too long. After HeartbeatLost, it also kills the commands that must not go on while the
// worker is out of touch. Steps calls it before the inputs, so that a late acknowledgement cannot hide the
// silence before it.
//
// It may go through all held runs, so it must not be called for each input. A worker that is behind on
// 100,000 recalls would then fall further behind with each of them, until it missed its heartbeats.
func (s *State) noticeSilence(now Now, out *effects) {
	d, ok := s.silence(now)
	if !ok {
		return
	}
	if d > HeartbeatStale {
		s.failed.silentAt.note(now.Mono)
	}
	if d > HeartbeatStale || s.controlAge(now) > ControlLost {
		s.returnAll(run.ReasonOutOfTouch, out)
	} else if s.controlAge(now) > HeartbeatStale {
		s.returnNewClaims(out)
	}
	if d <= HeartbeatLost {
		return
	}
	for _, h := range s.taken {
		if h.run.EndsOutOfTouch() {
			s.kill(h, run.StateLost, run.ReasonOutOfTouch, out)
		}
	}
}

// returnNewClaims returns the runs that were claimed after the control topic was last read. noticeSilence
// calls it when that was more than HeartbeatStale ago. These runs cannot start until the topic answers again,
// while those that were claimed earlier can.
func (s *State) returnNewClaims(out *effects) {
	if s.control.at >= s.lastClaim.at {
		return
	}
	for _, h := range s.all() {
		if h.unexecuted() && !s.readSinceClaim(h) {
			s.returnRun(h, run.ReasonOutOfTouch, out)
		}
	}
}

// readSinceClaim reports whether the control topic has been read up to an end that was looked up after the
// claim of h was committed. Any recall beyond that end was written after the claim, and its shard reads the
// claim before it withdraws the run. So such a run may start while the topic is unavailable.
func (s *State) readSinceClaim(h *held) bool {
	return h.stage != claiming && s.control.at >= h.claimedAt
}

// knowsRecalls reports whether the worker has read the control topic recently enough to announce or start h.
// It must have read it within ControlFresh and after it polled h, or within ControlLost and after it claimed
// h.
func (s *State) knowsRecalls(h *held, now Now) bool {
	age := s.controlAge(now)
	freshSincePoll := age <= ControlFresh && s.control.at >= h.polledAt
	usableSinceClaim := age <= ControlLost && s.readSinceClaim(h)
	return freshSincePoll || usableSinceClaim
}
