package status

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

// Scheduler contains the facts about the whole process. The watcher of package membership writes them,
// except where a field names another writer.
type Scheduler struct {
	// Leaving is when the process was told to stop. scheduler.Run writes it.
	Leaving readiness.AtomicTime
	// LastHeartbeat is when the latest acknowledged heartbeat was sent. The heartbeater writes it.
	LastHeartbeat readiness.AtomicTime
	// Heard is when the watcher last fetched a heartbeat of any member.
	Heard readiness.AtomicTime
	// ClockOffset is how far this host's clock is ahead while other hosts outvote it, and otherwise 0.
	ClockOffset readiness.Latest[time.Duration]
	// Working becomes true when this scheduler has read its own heartbeat and has loaded all of its
	// shards, which may be none.
	Working atomic.Bool
	// Alone is true while all living members run in this process.
	Alone atomic.Bool
	// Shards has the shards that belong to this scheduler, in order, and Loaded the numbers of those that are loaded.
	Shards readiness.Latest[[]*Shard]
	Loaded readiness.Latest[[]int32]
	// Capacity has an entry for each cluster that has had a worker in the last hour.
	Capacity readiness.Latest[map[string]Capacity]
	// LateStarts is written by the owners of all shards.
	LateStarts LateStarts
}

// Capacity is the number of live workers of a cluster, with their free slots for first attempts and for retries.
type Capacity struct{ Workers, Free, FreeRetries int }

// Shard contains the facts about one shard. The goroutine of its owner writes them, except where a
// field names another writer.
type Shard struct {
	Number int32
	// Loaded is true from the end of a load until the next error. Unloaded is since when it has been false.
	Loaded   atomic.Bool
	Unloaded readiness.AtomicTime
	// Committing is when the open transaction began, or zero.
	Committing readiness.AtomicTime
	// Idle is true if the shard had no unfinished run at its last membership snapshot, and has had none since.
	Idle atomic.Bool
	// Closed has the clusters to whose topics Kafka denies writes.
	Closed readiness.Latest[[]string]

	// These are written after each step. Unheard has the workers that hold runs of the shard and are missing
	// from the membership snapshots, so that the watcher searches for them. Size is for the gauges, and the others go into heartbeats.
	Size      readiness.Latest[Size]
	Unheard   readiness.Latest[[]string]
	Drains    readiness.Latest[[]member.Drain]
	ClockWait readiness.Latest[member.ClockWait]
	Loss      readiness.Latest[member.Loss]
	HasTimers atomic.Bool

	// These are written with a membership snapshot, for the gauges and the readiness check.
	Timers     readiness.Latest[shard.TimerCounts]
	LateStarts atomic.Int64
	Runs       readiness.Latest[Runs]

	// The shard's timer feed writes these. NoTimerTopics is true if the topics of timers are missing and may not
	// be created. TimersFailing is since when they cannot be read, or zero.
	NoTimerTopics atomic.Bool
	TimersFailing readiness.AtomicTime
}

// Size is the number of jobs and of unfinished runs in a shard.
type Size struct{ Jobs, Unfinished int }

// Runs describes the unfinished runs of a shard.
type Runs struct {
	// Unclaimed counts the runs that are overdue on a queue.
	Unclaimed shard.Overdue
	// Overdue and Busiest are by cluster, and Waiting is by reason.
	Overdue map[string]shard.Overdue
	Busiest map[string]shard.Busiest
	Waiting map[string]int
}

// Readiness returns the facts from which package readiness decides whether the scheduler is ready. It is
// called for each probe, on the goroutine of the HTTP request.
func (s *Scheduler) Readiness(name string, started time.Time) readiness.Scheduler {
	state := readiness.Scheduler{
		Role:         readiness.Role{Name: name, StartedAt: started, LastHeartbeat: s.LastHeartbeat.Get(), Working: s.Working.Load(), Leaving: s.Leaving.Get()},
		LastReceived: s.Heard.Get(), ClockOffset: s.ClockOffset.Get(),
	}
	for _, of := range s.Shards.Get() {
		one := readiness.Shard{Number: of.Number, Unloaded: of.Unloaded.Get(), Committing: of.Committing.Get()}
		if one.Unloaded.IsZero() {
			unclaimed := of.Runs.Get().Unclaimed
			one.Unclaimed, one.Oldest = unclaimed.Runs, unclaimed.Oldest
		}
		state.Shards = append(state.Shards, one)
	}
	return state
}

// Idle reports whether no owned shard has an unfinished run. The watcher asks in each tick, because the membership snapshot
// then needs no request to Kafka for the ends of the events.
func (s *Scheduler) Idle() bool {
	return !slices.ContainsFunc(s.Shards.Get(), func(of *Shard) bool { return !of.Idle.Load() })
}

// IdleAndAlone reports whether all living members run in this process, and no shard has work. The heartbeater and the
// watcher then write less often. Heartbeats and reports of free slots are nearly all that an idle `belfry up`
// writes, and at their normal rate they would wear out an SD card.
func (s *Scheduler) IdleAndAlone() bool { return s.Alone.Load() && s.Idle() }

// TimersWait reports whether the shard has timers that cannot fire, because their topics are missing or have been
// unreadable for more than a moment. The heartbeater calls it for each heartbeat, so that `belfry status` can say so.
func (s *Shard) TimersWait() bool {
	since := s.TimersFailing.Get()
	keepsFailing := !since.IsZero() && time.Since(since) > readiness.GracePeriod
	unreadable := s.NoTimerTopics.Load() || keepsFailing
	return s.HasTimers.Load() && unreadable
}

const (
	// listLateFor is how long heartbeats list a late start.
	listLateFor = 24 * time.Hour
	// maxLateKnown limits the late starts that a scheduler remembers. It forgets the oldest.
	maxLateKnown = 1000
)

// LateStarts remembers the runs that may have started twice, because a worker announced a start after the run
// had been given to another worker. Heartbeats list them, because `belfry status` could otherwise only find
// them by reading all events. The owners of all shards write, and the heartbeater reads.
type LateStarts struct {
	mu    sync.Mutex
	known []lateStart // oldest first
}

type lateStart struct {
	member.LateStart
	fence int64
	at    time.Time
}

// Note is called by the owner of a shard for each `late` event that it has committed. A late `starting` adds the
// run. If the worker then returns or drops it, the command has not started after all, and the run is removed.
func (l *LateStarts) Note(ev *run.Event, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	report, _, _ := strings.Cut(ev.Reason, " ")
	if report == string(run.EventFinished) {
		return
	}
	l.known = slices.DeleteFunc(l.known, func(s lateStart) bool { return s.Run == ev.Run && s.fence == ev.Fence })
	if report == string(run.EventStarting) {
		l.known = append(l.known, lateStart{member.LateStart{Job: ev.Job, Run: ev.Run, Due: ev.Due}, ev.Fence, now})
		l.known = l.known[max(0, len(l.known)-maxLateKnown):]
	}
}

// Listed returns the newest late starts of the last day, as many as fit into a heartbeat. The heartbeater
// calls it for each heartbeat.
func (l *LateStarts) Listed(now time.Time) (latest []member.LateStart) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.known[max(0, len(l.known)-member.MaxLateStarts):] {
		if now.Sub(s.at) < listLateFor {
			latest = append(latest, s.LateStart)
		}
	}
	return latest
}
