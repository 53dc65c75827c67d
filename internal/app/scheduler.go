package app

import (
	"context"
	"errors"
	"time"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/scheduler"
	"github.com/belfry-cron/belfry/internal/scheduler/hostclock"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

// SchedulerOptions are the options of a scheduler process.
type SchedulerOptions struct {
	Node

	// Jobs are the job files and folders whose jobs are kept current.
	Jobs     []string
	Depth    Depth
	Clusters []string
	Lead     time.Duration
	// MaxQueuePartitions is the size up to which queues grow with their workers.
	MaxQueuePartitions int

	// OnEvent is called with every event that the scheduler commits. It must
	// not block.
	OnEvent func(run.Event)

	// inProcess is set by Up, and reports whether it runs a worker of that name.
	inProcess func(worker string) bool
}

// Scheduler runs a scheduler until ctx ends, and then shuts it down.
func Scheduler(ctx context.Context, o SchedulerOptions) (err error) {
	st := &stack{log: o.Log}
	defer func() { err = errors.Join(err, st.close(stopMargin)) }()
	o.startParts(ctx, st, o.StateDir)
	o.Kafka.Down = o.parts.down
	o.openJobPaths(ctx, st, o.Jobs)
	n, err := o.open(ctx, st, o.Clusters)
	if err != nil {
		return unlessEnded(ctx, err)
	}
	if err := n.awaitActive(ctx); err != nil {
		return unlessEnded(ctx, err)
	}
	n.roles.start(ctx, "watching for the passive mark", n.failWhenPassive)
	n.startScheduler(ctx, o)
	if len(o.Jobs) > 0 {
		n.watch(ctx, o.Jobs, o.Depth, n.ensure)
	}
	n.started()
	return n.roles.wait(ctx)
}

func (n *process) startScheduler(ctx context.Context, o SchedulerOptions) {
	health := n.health.begin(n.Name)
	so := scheduler.Options{
		Machine: hostclock.ThisMachine(),
		Name:    n.Name, Host: n.Host, Version: n.Version, Zones: n.Zones,
		Kafka: n.Kafka, Names: n.Names, Shards: n.topics.Shards,
		CreateTopics: n.CreateTopics, MaxQueuePartitions: o.MaxQueuePartitions, Lead: o.Lead,
		Registry: n.Registry, Log: n.Log, OnEvent: o.OnEvent, JobFiles: n.jobFiles.Load, InProcess: o.inProcess,
		Observe: func(state func() readiness.Scheduler) {
			health.observe(func(now time.Time) []readiness.Reason { return state().Reasons(now) })
		},
	}
	if len(o.Jobs) > 0 {
		so.AfterFreeze = func(ctx context.Context) { n.awaitJobFiles(ctx, time.Now()) }
	}
	n.roles.start(ctx, "scheduler", func(ctx context.Context) error {
		if len(o.Jobs) > 0 {
			n.awaitJobFiles(ctx, time.Time{})
		}
		so.Kafka.Expiring = watchEnds(ctx, n.kafkaEnds)
		return scheduler.Run(ctx, so)
	})
}

// awaitJobFiles waits until the job files are applied as they were at since, or later. Otherwise a job
// that was paused, edited or removed during an outage would catch up with its old definition.
func (n *process) awaitJobFiles(ctx context.Context, since time.Time) {
	deadline := time.Now().Add(startWait)
	for time.Now().Before(deadline) {
		settled := n.filesSettled.Load()
		if settled != nil && !settled.Before(since) {
			return
		}
		if !clock.Sleep(ctx, settledEvery) {
			return
		}
	}
	n.Log.Warn("the job files are not applied yet; using the jobs that are stored in Kafka until they are")
}
