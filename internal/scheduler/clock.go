package scheduler

import (
	"context"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/wallclock"
)

// drift returns how far the wall clock was set between the start and now.
func (s *scheduler) drift(now time.Time) time.Duration {
	return now.Round(0).Sub(s.born.Round(0)) - now.Sub(s.born)
}

// checkClockQuorum has this scheduler stand aside while its clock is outvoted: it owns no shard, and its
// heartbeats say that it has left, so that others take over.
func (w *watcher) checkClockQuorum() (aside bool) {
	now := time.Now()
	brokers, _ := w.brokerTime()
	off := w.clocks.Aside(now, brokers, now.Sub(w.born))
	switch was := w.status.clockOff.Swap(int64(off)); {
	case off != 0 && was == 0:
		w.o.Log.Warn("this scheduler has stopped scheduling because its clock differs from those of most other hosts, or of Kafka and another scheduler. Check time synchronization (NTP)", "ahead", off.Round(time.Second).String())
	case off == 0 && was != 0:
		w.o.Log.Info("this scheduler's clock is accepted again")
	}
	if off == 0 {
		w.acceptedDrift.Store(int64(w.drift(now)))
	}
	return off != 0
}

// wallTime returns the time by which a shard decides. After a jump of the clock it waits for the
// watcher, which either accepts the new time or ends ctx.
func (s *scheduler) wallTime(ctx context.Context) (time.Time, error) {
	for {
		if now := time.Now(); (s.drift(now) - time.Duration(s.acceptedDrift.Load())).Abs() < member.ClockTolerance {
			return now.Round(0), nil // due times have no monotonic reading
		}
		select {
		case <-ctx.Done():
			return time.Time{}, ctx.Err()
		case <-time.After(firstRetry):
		}
	}
}

// clockReadings has what the shards of a scheduler learn about its clock and that of the brokers.
type clockReadings struct {
	mu      sync.Mutex
	watch   wallclock.Watch
	brokers member.BrokerClock
	// drift is that of the wall clock when the brokers' was read.
	drift time.Duration
}

// withClockNews puts what this scheduler has seen of its clock before the inputs, unless the core knows it.
func (t *term) withClockNews(inputs []shard.Input) []shard.Input {
	seen := t.readClock()
	if seen == t.clockSeen {
		return inputs
	}
	t.clockSeen = seen
	return append([]shard.Input{shard.ClockSeen{Evidence: seen}}, inputs...)
}

func (s *scheduler) readClock() wallclock.Evidence {
	s.readings.mu.Lock()
	defer s.readings.mu.Unlock()
	now, suspended := time.Now(), clock.Suspended()
	s.readings.watch.ObserveSuspended(now.Round(0), suspended)
	s.readings.watch.Observe(now.Round(0), now.Sub(s.born)+suspended)
	return s.readings.watch.Evidence
}

// noteBrokerTime takes the timestamp of a marker that Kafka has just written.
func (s *scheduler) noteBrokerTime(stamp time.Time) {
	s.readings.mu.Lock()
	defer s.readings.mu.Unlock()
	now := time.Now()
	if drift := s.drift(now); !s.readings.current(drift) {
		s.readings.brokers, s.readings.drift = member.BrokerClock{}, drift
	}
	s.readings.brokers.Observe(stamp, now.Sub(s.born))
}

// brokerTime returns the brokers' time, or zero. It is not current after a jump of this clock, because
// the brokers may share that clock, or this machine was suspended.
func (s *scheduler) brokerTime() (at time.Time, current bool) {
	s.readings.mu.Lock()
	defer s.readings.mu.Unlock()
	now := time.Now()
	return s.readings.brokers.Time(now.Sub(s.born)), s.readings.current(s.drift(now))
}

func (r *clockReadings) current(drift time.Duration) bool {
	return (drift - r.drift).Abs() <= clockJump
}

// noteWrongClock takes a heartbeat that may show that a scheduler has decided by a clock that was ahead.
func (s *scheduler) noteWrongClock(b *member.Heartbeat) {
	if !b.Outvoted && b.AheadOfBrokers() < member.ClockTolerance {
		return
	}
	s.readings.mu.Lock()
	defer s.readings.mu.Unlock()
	s.readings.watch.ObserveAhead(b.At, time.Now().Round(0))
}

// describeClock adds what this scheduler knows about its clock to a heartbeat.
func (s *scheduler) describeClock(b *member.Heartbeat) {
	b.ClockJump = s.recentJump()
	if brokers, current := s.brokerTime(); current {
		b.BrokerTime = brokers
	}
}

// clockJump is how far the wall clock may move compared with the monotonic one
// between two ticks. Beyond it, the clock has jumped.
const clockJump = 2 * time.Second

// checkClockJump warns if the wall clock was set. Due times that the clock skips
// are late or missed.
func (w *watcher) checkClockJump(now time.Time) {
	last := w.ticked
	w.ticked = now
	w.readClock() // also while it owns no shard
	if last.IsZero() {
		return
	}
	jump := now.Round(0).Sub(last.Round(0)) - now.Sub(last)
	if jump.Abs() > clockJump {
		w.metrics.clockJumps.Inc()
		w.o.Log.Warn("the clock of this host jumped. If nobody changed it, check time synchronization (NTP)", "by", jump)
		w.noteJump(now.Add(-jump), now)
	}
}

// checkClockSinceLastStart notices a clock that was set back while this scheduler was down.
func (w *watcher) checkClockSinceLastStart(now time.Time) {
	for _, m := range w.view.Members() {
		w.noteWrongClock(&m.Heartbeat)
		if m.ID == w.o.Name && m.At.After(now) {
			w.noteJump(m.At, now)
		}
	}
}

// Heartbeats report a jump of at least reportedJump, for jumpReportedFor.
const (
	reportedJump    = time.Minute
	jumpReportedFor = 24 * time.Hour
)

func (s *scheduler) noteJump(from, to time.Time) {
	jump := member.ClockJump{From: from.UTC(), To: to.UTC()}
	if jump.To.Sub(jump.From).Abs() >= reportedJump {
		s.jump.Store(&jump)
	}
}

// recentJump returns the jump for the next heartbeat, or nil.
func (s *scheduler) recentJump() *member.ClockJump {
	jump := s.jump.Load()
	if jump == nil || time.Since(jump.To) > jumpReportedFor {
		return nil
	}
	return jump
}
