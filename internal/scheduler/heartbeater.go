package scheduler

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/kafka/heartbeat"
)

// newHeartbeater returns the beater of this scheduler.
func (s *scheduler) newHeartbeater(lanes int) (*heartbeat.Sender, error) {
	seq := int64(0)
	return heartbeat.New(heartbeat.Options{
		Kafka: s.o.Kafka, Topic: s.o.Names.Members(), Lanes: lanes, Every: member.SchedulerEvery, Log: s.o.Log,
		Next: func() (member.Heartbeat, bool) {
			seq++
			s.sent.note(seq, time.Since(s.born))
			b := s.self(seq)
			b.Outvoted = s.status.clockOff.Load() != 0
			b.Leaving = b.Outvoted
			return b, true
		},
		Idle:       s.slowedDown,
		Acked:      func(ack heartbeat.Ack) { s.status.lastHeartbeat.Set(ack.Sent) },
		Heartbeats: s.metrics.heartbeats, Late: s.metrics.heartbeatsLate,
		Errors: s.metrics.errors.MustCurryWith(prometheus.Labels{"what": whatHeartbeat}),
	})
}

// sentMost is the number of heartbeats in a minute.
const sentMost = 120

// sentHeartbeats contains when the latest heartbeats were sent.
type sentHeartbeats struct {
	mu sync.Mutex
	at [sentMost]time.Duration
	of [sentMost]int64
}

func (s *sentHeartbeats) note(seq int64, at time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.of[seq%sentMost], s.at[seq%sentMost] = seq, at
}

// when returns when a heartbeat was sent, or 0 if that was too long ago.
func (s *sentHeartbeats) when(seq int64) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.of[seq%sentMost] != seq {
		return 0
	}
	return s.at[seq%sentMost]
}
