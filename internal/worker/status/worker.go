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
// answered. A part of the worker gets only the fields that it uses. The type of each says who writes and who reads it.
type Worker struct {
	Acks     Acks
	Control  Control
	Drain    Drain
	Commands Commands
	Summary  Summary
	// Queues has an entry for each queue that has slots. The map does not change once the worker is created.
	Queues map[run.Queue]*Queue
	// Leaving is set when the worker's context ends.
	Leaving readiness.AtomicTime

	self   *incarnation.Self
	joined atomic.Int32
}

// New returns the status of a worker that has no queues yet.
func New(self *incarnation.Self) *Worker {
	return &Worker{
		self:    self,
		Acks:    Acks{self: self, byLane: map[int]time.Duration{}},
		Control: Control{lookUpNow: make(chan struct{}, 1)},
		Queues:  map[run.Queue]*Queue{},
	}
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
		Name: w.self.Name, StartedAt: w.self.StartedAt, Working: int(w.joined.Load()) == len(w.Queues), Leaving: w.Leaving.Get(),
	}}
	if lastHeartbeat := w.Acks.LastSent(); lastHeartbeat > 0 {
		state.LastHeartbeat = w.self.StartedAt.Add(lastHeartbeat)
	}
	overdue := w.Summary.Overdue.Get()
	state.Overdue, state.Oldest = overdue.Runs, overdue.Oldest
	state.Unhealthy = slices.Collect(maps.Values(w.Summary.Unhealthy.Get()))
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
		func() float64 { return float64(len(w.Commands.ages())) })
	k.GaugeFunc(metric.Latency, "belfry_worker_longest_run_seconds", "Age of the oldest running command, or 0.",
		func() float64 { return slices.Max(append(w.Commands.ages(), 0)) })
	k.TimeFunc(metric.Errors, "belfry_worker_last_beat_timestamp_seconds", "When the latest acknowledged heartbeat was sent.",
		func() time.Time { return w.Readiness().LastHeartbeat })
	k.GaugeFunc(metric.Errors, "belfry_worker_overdue_runs",
		"Held runs that should have started a second ago and for which there are free slots, according to the latest heartbeat.",
		func() float64 { return float64(w.Readiness().Overdue) })
}

// Summary is what the loop publishes for goroutines that must not wait for it. Only the loop writes it. The
// heartbeater, /readyz and the metrics read it.
type Summary struct {
	// Busy is true from a claim until a heartbeat lists no run. It is also set while the worker has yet to
	// show that it can read the control topic.
	Busy    atomic.Bool
	Overdue readiness.Latest[Overdue]
	// Unhealthy says what was wrong with each failing executor at the latest health check.
	Unhealthy readiness.Latest[map[job.Kind]readiness.Executor]
}

// Overdue says, as of the latest heartbeat, how many runs are due and do not start although slots are idle,
// and when the oldest of them was due.
type Overdue struct {
	Runs   int
	Oldest time.Time
}

// Commands holds when each running command started. The goroutines of runs write it, and scrapes of the
// metrics read it.
type Commands struct {
	since sync.Map // of run.Key to time.Time
}

// Begin counts the command of a run as running, until the returned function is called. The run's goroutine
// calls it just before it starts or reattaches to the command.
func (c *Commands) Begin(k run.Key, now time.Time) (end func()) {
	c.since.Store(k, now)
	return func() { c.since.Delete(k) }
}

// ages returns for how many seconds each command has been running, for a scrape of the metrics.
func (c *Commands) ages() (seconds []float64) {
	for _, since := range c.since.Range {
		seconds = append(seconds, time.Since(since.(time.Time)).Seconds())
	}
	return seconds
}
