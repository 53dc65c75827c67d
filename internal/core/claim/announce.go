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

// acks remembers how long the acknowledgement of the latest announcements
// took, and works out how long before its due time a run is to be announced.
// The later the better: if the worker dies after the announcement, nobody knows
// whether the run has started.
type acks struct {
	took   []time.Duration // oldest first
	sentAt time.Duration   // of the newest
	news   int             // samples since ahead was worked out
	ahead  time.Duration
}

// add takes the acknowledgement of an event. The events of one step are one sample, the slowest:
// they share a request, so a thousand of them say no more about the next request than one.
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

// lead returns how long before its due time a run is announced.
func (a *acks) lead() time.Duration {
	if a.ahead == 0 {
		return StartAhead
	}
	return a.ahead
}

// lead returns how long before its due time a run of q is announced. Heartbeats need more time
// for it than events.
func (s *State) lead(q *queue) time.Duration {
	if s.stalled {
		return StartAhead
	}
	return q.acks.lead()
}

// ackTimeout returns how long a `starting` may stay unacknowledged before
// events count as stalled. 99 of 100 take less.
func (q *queue) ackTimeout() time.Duration { return q.acks.lead() * 3 / 4 }

// noticeStall notes whether some `starting` has stayed unacknowledged for too
// long. Then heartbeats announce all starts, also those of other shards: a dead
// broker holds up every partition of which it has a copy, and if the worker
// noticed that for each shard alone, a run of each would start late.
func (s *State) noticeStall(now Now) {
	s.stalled = false
	for _, q := range s.queues() {
		for _, h := range q.taken {
			if h.announced && h.mayResend() && now.Mono-h.sentAt >= q.ackTimeout() {
				s.stalled = true
				return
			}
		}
	}
}

// wantsHeartbeat reports whether the next heartbeat has to announce h.
func (s *State) wantsHeartbeat(h *held) bool { return s.stalled && h.announced && !h.inLog }

// requestHeartbeat asks for a heartbeat if the start of a run waits to be announced by one.
func (s *State) requestHeartbeat(now Now, out *effects) {
	if !s.stalled {
		return
	}
	for _, q := range s.queues() {
		for _, h := range q.taken {
			if h.stage == starting && h.listed == 0 && !h.overflowed {
				s.sendHeartbeatSoon(now, out)
				return
			}
		}
	}
}

// sendHeartbeatSoon asks for a heartbeat, unless it has just done so.
func (s *State) sendHeartbeatSoon(now Now, out *effects) {
	if s.heartbeatRequested.set && now.Mono-s.heartbeatRequested.at < heartbeatApart {
		return
	}
	s.heartbeatRequested.note(now.Mono)
	out.add(SendHeartbeat{})
}

// wakeForHeartbeat adds the instant at which a heartbeat may have to announce h.
func (s *State) wakeForHeartbeat(q *queue, h *held, now Now, w *wake) {
	if h.listed > 0 || h.overflowed {
		return
	}
	w.after(h.sentAt + q.ackTimeout() - now.Mono)
	if s.heartbeatRequested.set {
		w.after(s.heartbeatRequested.at + heartbeatApart - now.Mono)
	}
}

// startingAcked notes that the `starting` of h is in the log.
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

// heartbeatAcked notes that a lane has acknowledged a heartbeat. The runs that the heartbeat
// announces count as announced: a scheduler reads every lane before it judges this
// worker.
func (s *State) heartbeatAcked(in HeartbeatAcked, now Now) {
	s.gaps.acked(in, now)
	s.acks.Acked(in.Lane, in.Number, in.Sent)
	if since, ok := s.acks.Since(); ok {
		s.heartbeat.note(since)
	}
	number := s.acks.Number()
	for _, q := range s.queues() {
		for _, h := range q.taken {
			if h.stage == starting && h.listed > 0 && h.listed <= number {
				h.stage = ready
				s.beginCheck(h, h.listed, now)
			}
		}
	}
}
