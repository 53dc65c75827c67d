package claim

import (
	"cmp"
	"slices"
	"time"
)

const (
	// For so many of the latest announcements it is remembered how long their
	// acknowledgement took. The lead is worked out again after each ackStep of them.
	ackSamples = 200
	ackStep    = 10
	// aheadMargin allows for the work between the acknowledgement and the start.
	aheadMargin = 5 * time.Millisecond
	// heartbeatApart is the least time between two heartbeats that are sent to announce starts.
	heartbeatApart = 100 * time.Millisecond
)

// acks measures how long Kafka takes to acknowledge a queue's announcements, and derives from that how long
// before its due time a run is announced. Later is better: if the worker dies after the announcement, nobody
// knows whether the run has started.
type acks struct {
	took   []time.Duration // oldest first
	sentAt time.Duration   // of the newest
	news   int             // samples since ahead was worked out
	ahead  time.Duration
}

// add records how long an announcement took that was sent at sentAt, and computes the lead again after every
// ackStep samples. It is called when a `starting` is acknowledged or fails, and when its check ends. The
// events of one step count as one sample, the slowest. They share a request, so a thousand of them say no more
// about the next request than one.
func (a *acks) add(sentAt, took time.Duration) {
	if last := len(a.took) - 1; last >= 0 && sentAt == a.sentAt {
		a.took[last] = max(a.took[last], took)
		return
	}
	a.took, a.sentAt = append(a.took[max(0, len(a.took)+1-ackSamples):], took), sentAt
	if a.news++; a.news < ackStep {
		return
	}
	a.news = 0
	sorted := slices.Sorted(slices.Values(a.took))
	slow := sorted[len(sorted)*99/100]
	a.ahead = min(max(slow*3/2+aheadMargin, LeastAhead), StartAhead)
}

// lead returns how long before its due time a run should be announced, judging by recent acknowledgements.
// Until there are enough samples, that is StartAhead.
func (a *acks) lead() time.Duration { return cmp.Or(a.ahead, StartAhead) }

// lead returns how long before its due time a run of q is announced. Usually that follows the measured latency
// of events. While events are stalled it is StartAhead, because announcing by heartbeat takes longer.
func (s *State) lead(q *queue) time.Duration {
	if s.stalled {
		return StartAhead
	}
	return q.acks.lead()
}

// ackTimeout returns how long a `starting` may stay unacknowledged before events count as stalled. A check
// waits as long for the control topic before it falls back on the lanes. 99 of 100 acknowledgements take less.
func (q *queue) ackTimeout() time.Duration { return q.acks.lead() * 3 / 4 }

// noticeStall sets s.stalled if some `starting` has stayed unacknowledged for too long, and clears it
// otherwise. It is called in every step and before each heartbeat.
//
// While events are stalled, heartbeats announce all starts, also those of other shards. A dead broker holds up
// every partition of which it has a replica. If the worker noticed that for each shard alone, one run of each
// would start late.
func (s *State) noticeStall(now Now) {
	s.stalled = false
	for q, h := range s.taken {
		if h.announced && h.mayResend() && now.Mono-h.sentAt >= q.ackTimeout() {
			s.stalled = true
			return
		}
	}
}

// wantsHeartbeat reports whether the heartbeat that is being built must announce the start of h, because
// events are stalled and its `starting` is not in the log.
func (s *State) wantsHeartbeat(h *held) bool { return s.stalled && h.announced && !h.inLog }

// requestHeartbeat asks for an early heartbeat if events are stalled, and some run's start has not been
// announced by a heartbeat yet. It is called at the end of every step.
func (s *State) requestHeartbeat(now Now, out *effects) {
	if !s.stalled {
		return
	}
	for _, h := range s.taken {
		if h.stage == starting && h.listed == 0 && !h.overflowed {
			s.sendHeartbeatSoon(now, out)
			return
		}
	}
}

// sendHeartbeatSoon adds a SendHeartbeat for a start that waits for one, unless it did so within
// heartbeatApart. Without that limit, a stall would cause a heartbeat for each run.
func (s *State) sendHeartbeatSoon(now Now, out *effects) {
	if s.heartbeatRequested.set && now.Mono-s.heartbeatRequested.at < heartbeatApart {
		return
	}
	s.heartbeatRequested.note(now.Mono)
	out.add(SendHeartbeat{})
}

// wakeForHeartbeat adds to w the instant at which an answer that q has awaited since that time is overdue, and
// the one at which another heartbeat may be requested in its place. Wake uses it for a `starting` that is not
// acknowledged, and for a check that waits for the control topic.
func (s *State) wakeForHeartbeat(q *queue, since time.Duration, now Now, w *wake) {
	w.after(since + q.ackTimeout() - now.Mono)
	if s.heartbeatRequested.set {
		w.after(s.heartbeatRequested.at + heartbeatApart - now.Mono)
	}
}

// startingAcked handles the input StartingAcked: the `starting` of h is in the log. Usually h becomes ready,
// and the check begins that it was not recalled. If a heartbeat had announced the run and its command has
// ended since, its `finished` is sent now.
func (s *State) startingAcked(h *held, now Now, out *effects) {
	q := s.queue(h.queue)
	q.acks.add(h.sentAt, now.Mono-h.sentAt)
	h.inLog, h.retry = true, false
	if h.stage == ended {
		s.finish(h, out)
	}
	if h.stage != starting {
		return // a heartbeat has announced it already
	}
	h.stage = ready
	// On a slow Kafka, a heartbeat that announces the run is on its way by now. Waiting for
	// another one would keep the slot twice as long, and runs would pile up.
	s.beginCheck(h, cmp.Or(h.listed, s.heartbeats+1), now)
}

// heartbeatAcked handles the input HeartbeatAcked, which keeps the worker in touch. Runs whose starts that
// heartbeat announces become ready and begin their check, as after an acknowledged `starting`. One lane is
// enough, because a scheduler reads every lane before it judges a worker.
func (s *State) heartbeatAcked(in HeartbeatAcked, now Now) {
	s.gaps.acked(in, now)
	s.heartbeat.note(in.Sent)
	s.acked = max(s.acked, in.Number)
	for _, h := range s.taken {
		if h.stage == starting && h.listed > 0 && h.listed <= s.acked {
			h.stage = ready
			s.beginCheck(h, h.listed, now)
		}
	}
}
