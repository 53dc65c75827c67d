package status

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
	"github.com/belfry-cron/belfry/internal/worker/incarnation"
)

// Worker collects the shared state of one worker, for /readyz and the metrics. It exists before Kafka has
// answered. Each part of the worker is given only the fields that it uses.
type Worker struct {
	Self     *incarnation.Self
	Acks     Acks
	Commands Commands
	Summary  Summary
	// Queues has an entry for each queue that has slots. The map does not change once the worker is created.
	Queues map[run.Queue]*Queue
	// Leaving is set when the worker's context ends.
	Leaving readiness.AtomicTime

	joined atomic.Int32
}

// Join counts a claimer that has joined its consumer group, or stays out of it because the worker is drained.
// Each claimer calls it once, and the last of them calls ready.
func (w *Worker) Join(ready func()) {
	joined := int(w.joined.Add(1))
	if joined == len(w.Queues) {
		ready()
	}
}

// Readiness returns what /readyz judges the worker by. Any goroutine may call it at any time. It never asks
// the loop, so it also answers while the loop is stuck.
func (w *Worker) Readiness() readiness.Worker {
	state := readiness.Worker{Role: readiness.Role{
		Name: w.Self.Name, StartedAt: w.Self.StartedAt, Working: int(w.joined.Load()) == len(w.Queues), Leaving: w.Leaving.Get(),
	}}
	if lastHeartbeat := w.Acks.LastSent(); lastHeartbeat > 0 {
		state.LastHeartbeat = w.Self.StartedAt.Add(lastHeartbeat)
	}
	if o := w.Summary.Overdue.Load(); o != nil {
		state.Overdue, state.Oldest = o.Runs, o.Oldest
	}
	state.Unhealthy = slices.Collect(maps.Values(w.Summary.UnhealthyExecutors()))
	for _, name := range slices.Sorted(maps.Keys(w.Queues)) {
		q := w.Queues[name]
		state.Queues = append(state.Queues, readiness.Queue{Name: string(name), Outside: q.Outside.Get(), Failing: q.Failing.Get(), Claiming: q.Claiming.Get()})
	}
	return state
}

// Expose registers the gauges that are computed at each scrape. It is called once, when the worker is created.
// If the worker is stuck, these gauges show it, where a stored value would go on showing the last good state.
func (w *Worker) Expose(k *metric.Factory) {
	k.GaugeFunc(metric.Saturation, "belfry_worker_running_runs", "Running commands.",
		func() float64 { return float64(w.Commands.count()) })
	k.GaugeFunc(metric.Latency, "belfry_worker_longest_run_seconds", "Age of the oldest running command, or 0.",
		func() float64 { return w.Commands.longest(time.Now()).Seconds() })
	k.GaugeFunc(metric.Errors, "belfry_worker_last_beat_timestamp_seconds", "When the latest acknowledged heartbeat was sent.",
		func() float64 {
			if lastHeartbeat := w.Acks.LastSent(); lastHeartbeat > 0 {
				return float64(w.Self.StartedAt.Add(lastHeartbeat).UnixNano()) / 1e9
			}
			return 0
		})
	k.GaugeFunc(metric.Errors, "belfry_worker_overdue_runs",
		"Held runs that should have started a second ago and for which there are free slots, according to the latest heartbeat.",
		func() float64 { return float64(w.Readiness().Overdue) })
}

// Summary is what the loop publishes for goroutines that must not wait for it. Only the loop writes it. The
// heartbeater, /readyz and the metrics read it. The values behind the pointers are replaced, never changed.
type Summary struct {
	// Busy is true from a claim until a heartbeat lists no run. It is also set while the worker has yet to
	// show that it can read the control topic.
	Busy      atomic.Bool
	Overdue   atomic.Pointer[Overdue]
	Unhealthy atomic.Pointer[map[job.Kind]readiness.Executor]
}

// Overdue says, as of the latest heartbeat, how many runs are due and do not start although slots are idle,
// and when the oldest of them was due.
type Overdue struct {
	Runs   int
	Oldest time.Time
}

// UnhealthyExecutors returns what was wrong with each failing executor at the loop's latest health check. The
// caller must not change the map.
func (s *Summary) UnhealthyExecutors() map[job.Kind]readiness.Executor {
	if all := s.Unhealthy.Load(); all != nil {
		return *all
	}
	return nil
}

// Commands holds when each running command started. The goroutines of runs write it, and scrapes of the
// metrics read it.
type Commands struct {
	mu    sync.Mutex
	since map[run.Key]time.Time
}

// Begin counts the command of a run as running, until the returned function is called. The run's goroutine
// calls it just before it starts or reattaches to the command.
func (c *Commands) Begin(k run.Key, now time.Time) (end func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.since == nil {
		c.since = map[run.Key]time.Time{}
	}
	c.since[k] = now
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.since, k)
	}
}

// count returns how many commands are running, for a scrape of the metrics.
func (c *Commands) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.since)
}

// longest returns how long the oldest command has been running, or 0 if there is none, for a scrape of the
// metrics.
func (c *Commands) longest(now time.Time) (longest time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, since := range c.since {
		longest = max(longest, now.Sub(since))
	}
	return longest
}
