package scheduler

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

// status contains the facts about a scheduler that other goroutines read.
type status struct {
	leaving, lastHeartbeat, heard readiness.AtomicTime
	clockOff                      atomic.Int64 // how far the clock is ahead; 0 unless it is outvoted
	working                       atomic.Bool
	loops                         atomic.Pointer[[]*loop]
	capacity                      atomic.Pointer[map[string]capacity] // by cluster
}

// loopStatus contains the facts about a shard's loop that other goroutines read.
type loopStatus struct {
	unloaded, committing     readiness.AtomicTime
	unclaimed                atomic.Pointer[unclaimed]
	overdue                  atomic.Pointer[map[string]shard.Overdue] // by cluster
	busiest                  atomic.Pointer[map[string]shard.Busiest] // by cluster
	timers                   atomic.Pointer[shard.TimerCounts]
	lateStarts               atomic.Int64
	hasTimers, noTimerTopics atomic.Bool
	drains                   atomic.Pointer[[]member.Drain]
	troubles                 atomic.Pointer[troubles]
	timersFailing            readiness.AtomicTime
	waiting                  atomic.Pointer[map[string]int] // by the label of the reason
	closed                   atomic.Pointer[[]string]       // clusters
}

// unclaimed contains the overdue runs on queues.
type unclaimed struct {
	runs   int
	oldest time.Time
}

// ready returns the current state of the scheduler.
func (s *scheduler) ready() readiness.Scheduler {
	state := readiness.Scheduler{
		Role: readiness.Role{
			Name: s.o.Name, StartedAt: s.born, LastHeartbeat: s.status.lastHeartbeat.Get(),
			Working: s.status.working.Load(), Leaving: s.status.leaving.Get(),
		},
		LastReceived: s.status.heard.Get(), ClockOffset: time.Duration(s.status.clockOff.Load()),
	}
	if loops := s.status.loops.Load(); loops != nil {
		for _, l := range *loops {
			state.Shards = append(state.Shards, l.ready())
		}
	}
	return state
}

// anyShard reports whether something is true of a shard of this scheduler.
func (s *scheduler) anyShard(is func(*loop) bool) bool {
	loops := s.status.loops.Load()
	return loops != nil && slices.ContainsFunc(*loops, is)
}

// timersWait reports whether the shard has timers that it cannot read, for more than a moment.
func (l *loop) timersWait() bool {
	since := l.status.timersFailing.Get()
	return l.status.hasTimers.Load() && (l.status.noTimerTopics.Load() || !since.IsZero() && time.Since(since) > readiness.GracePeriod)
}

func (l *loop) ready() readiness.Shard {
	state := readiness.Shard{Number: l.shard, Unloaded: l.status.unloaded.Get(), Committing: l.status.committing.Get()}
	if u := l.status.unclaimed.Load(); u != nil && state.Unloaded.IsZero() {
		state.Unclaimed, state.Oldest = u.runs, u.oldest
	}
	return state
}

// publishLoops publishes the loops of this scheduler. The scheduler is working
// when it has read its own heartbeats and loaded all of its shards. It may own none.
func (w *watcher) publishLoops(loaded int) {
	loops := make([]*loop, 0, len(w.loops))
	for _, l := range w.loops {
		loops = append(loops, l)
	}
	slices.SortFunc(loops, func(a, b *loop) int { return cmp.Compare(a.shard, b.shard) })
	w.status.loops.Store(&loops)
	if w.selfHeard && loaded == len(loops) {
		w.status.working.Store(true)
	}
}

// publishUnclaimed publishes the number of overdue runs, and how many of them no
// worker claims.
func (t *term) publishUnclaimed(now time.Time) {
	t.status.timers.Store(new(t.core.Timers(now)))
	t.status.lateStarts.Store(int64(t.core.LateStarts(now.Add(-lateStartsFor))))
	if !t.core.GaugesAreDue() {
		return
	}
	runs, oldest := t.core.Unclaimed(now.Add(-readiness.GracePeriod))
	t.status.unclaimed.Store(&unclaimed{runs, oldest})
	late := t.core.Overdue(now)
	t.status.overdue.Store(&late)
	t.status.busiest.Store(new(t.core.Busiest()))
	waiting := t.core.Waiting()
	t.status.waiting.Store(&waiting)
}
