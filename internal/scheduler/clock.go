package scheduler

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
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

// wallTime returns the time by which a shard decides. It waits while the time is in doubt. After any jump of the
// clock it also waits for the watcher, which either accepts the new time or ends ctx.
func (s *scheduler) wallTime(ctx context.Context) (time.Time, error) {
	for {
		now, doubt := s.readClock()
		accepted := (s.drift(now) - time.Duration(s.acceptedDrift.Load())).Abs() < member.ClockTolerance
		if accepted && doubt.Left == 0 {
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
	mu   sync.Mutex
	gate wallclock.Gate
	// doubt is the gate's last answer.
	doubt wallclock.Doubt
	watch wallclock.Watch
	// brokers is what this scheduler has read of their clock, and reported what other schedulers have.
	brokers, reported member.BrokerClock
	// drift is that of the wall clock when the brokers' was read.
	drift time.Duration
}

// withClockNews puts what this scheduler has seen of its clock before the inputs, unless the core knows it.
func (t *term) withClockNews(inputs []shard.Input) []shard.Input {
	t.readings.mu.Lock()
	seen := t.readings.watch.Evidence
	t.readings.mu.Unlock()
	if seen == t.clockSeen {
		return inputs
	}
	t.clockSeen = seen
	return append([]shard.Input{shard.ClockSeen{Evidence: seen}}, inputs...)
}

// startClock is called once, when the members are read and before any shard is loaded.
func (w *watcher) startClock() {
	var lastAlive time.Time
	for _, m := range w.view.Schedulers() {
		lastAlive = instant.Latest(lastAlive, m.At)
	}
	w.readings.mu.Lock()
	w.readings.gate.Start(time.Since(w.born)+clock.Suspended(), clock.Uptime(), lastAlive)
	w.readings.mu.Unlock()
	w.readClock()
}

// readClock returns the time, and whether it is in doubt. The shards only learn of the times that are not.
func (s *scheduler) readClock() (time.Time, wallclock.Doubt) {
	r := &s.readings
	r.mu.Lock()
	defer r.mu.Unlock()
	now, suspended := time.Now(), clock.Suspended()
	wall, awake := now.Round(0), now.Sub(s.born)
	was := r.doubt
	r.doubt = r.gate.Observe(wallclock.Reading{
		Wall: wall, Elapsed: awake + suspended,
		Brokers:        cmp.Or(r.reported.Time(awake), r.brokers.Time(awake)),
		Unsynchronised: r.gate.Booting() && clock.Unsynchronised(),
	})
	switch {
	case r.doubt.Left > 0 && was.Left == 0:
		s.o.Log.Warn("jobs wait, because the clock of this host may be wrong. Check time synchronization (NTP)", "at_most", r.doubt.Left.Round(time.Second).String(), "after_boot", r.doubt.AfterBoot)
	case r.doubt.Left == 0 && was.Left > 0:
		s.o.Log.Info("jobs no longer wait for the clock")
	}
	if r.doubt.Left == 0 {
		r.watch.ObserveSuspended(wall, suspended)
		r.watch.Observe(wall, awake+suspended)
	}
	return now, r.doubt
}

// noteReportedTime takes the heartbeat of another scheduler. If a virtual machine is resumed, its own
// reading of the brokers' clock has stood still too, and it gets no new one while its shards wait.
func (s *scheduler) noteReportedTime(b *member.Heartbeat) {
	s.readings.mu.Lock()
	defer s.readings.mu.Unlock()
	if b.ID != s.o.Name && !b.BrokerTime.IsZero() {
		s.readings.reported = member.BrokerClock{}
		s.readings.reported.Observe(b.BrokerTime, time.Since(s.born))
	}
}

// noteBrokerTime takes the timestamp of a marker that Kafka has just written.
func (s *scheduler) noteBrokerTime(stamp time.Time) {
	if _, doubt := s.readClock(); doubt.Left > 0 {
		return // the brokers may share the clock that has jumped, as in `belfry up`, and must not confirm it
	}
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
	if now, doubt := s.readClock(); doubt.Left > 0 {
		b.ClockDoubt = &member.ClockDoubt{Until: now.Add(doubt.Left).UTC(), AfterBoot: doubt.AfterBoot}
	}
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
