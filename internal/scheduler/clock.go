package scheduler

import (
	"context"
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
)

// drift returns how far the wall clock was set between the start and now.
func (s *scheduler) drift(now time.Time) time.Duration {
	return now.Round(0).Sub(s.born.Round(0)) - now.Sub(s.born)
}

// checkClockQuorum has this scheduler stand aside while its clock is outvoted: it owns no shard and sends
// no heartbeat, so that others take over as if it had died.
func (w *watcher) checkClockQuorum() (aside bool) {
	now := time.Now()
	off := w.clocks.Aside(now, now.Sub(w.born))
	switch was := w.status.clockOff.Swap(int64(off)); {
	case off != 0 && was == 0:
		w.o.Log.Warn("this scheduler has stopped scheduling because its clock differs from most other hosts. Check time synchronization (NTP)", "ahead", off.Round(time.Second).String())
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

// clockJump is how far the wall clock may move compared with the monotonic one
// between two ticks. Beyond it, the clock has jumped.
const clockJump = 2 * time.Second

// checkClockJump warns if the wall clock was set. Due times that the clock skips
// are late or missed. If it comes back, the shards reopen those that have not started.
func (w *watcher) checkClockJump(now time.Time) {
	last := w.ticked
	w.ticked = now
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
