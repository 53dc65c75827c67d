package app

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/belfry-cron/belfry/internal/app/jobsource"
	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/app/process"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/scheduler"
	"github.com/belfry-cron/belfry/internal/scheduler/hostclock"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

// SchedulerOptions are the options of a scheduler process.
type SchedulerOptions struct {
	Process process.Options

	// Jobs are the job files and folders whose jobs are kept current.
	Jobs     []string
	Depth    jobsource.Depth
	Clusters []string
	Lead     time.Duration
	// MaxQueuePartitions is the size up to which queues grow with their workers.
	MaxQueuePartitions int

	// Machine replaces the real host, unless it is nil. Tests in virtual time set it, because
	// a recent boot or a suspend of the host would make their schedulers wait.
	Machine *hostclock.Machine
	// OnEvent is called with every event that the scheduler commits. It must
	// not block.
	OnEvent func(run.Event)
}

// Scheduler runs a scheduler until ctx ends, and then shuts it down. On a Kafka that is marked passive, it first waits for
// the mark to go. If the mark is set later, it returns process.ErrPassive.
func Scheduler(ctx context.Context, o SchedulerOptions) (err error) {
	stack := lifecycle.NewStack(o.Process.Log)
	defer func() { err = errors.Join(err, stack.Close(lifecycle.StopMargin)) }()
	parts := process.StartParts(ctx, o.Process, stack, o.Process.StateDir)
	jobsource.OpenPaths(ctx, parts, stack, o.Jobs)
	p, err := process.Open(ctx, withPartsInHeartbeats(o.Process, parts), stack, parts, o.Clusters)
	if err != nil {
		return lifecycle.IgnoreCanceled(ctx, err)
	}
	if err := p.AwaitActive(ctx); err != nil {
		return lifecycle.IgnoreCanceled(ctx, err)
	}
	p.Group.Start(ctx, "watching for the passive mark", p.FailWhenPassive)
	hasJobFiles := len(o.Jobs) > 0
	machine := cmp.Or(o.Machine, new(hostclock.ThisMachine()))
	startScheduler(ctx, p, scheduler.Options{Lead: o.Lead, MaxQueuePartitions: o.MaxQueuePartitions, OnEvent: o.OnEvent, Machine: *machine}, hasJobFiles)
	if hasJobFiles {
		p.WatchJobFiles(ctx, o.Jobs, o.Depth, p.EnsureTopics)
	}
	p.Started()
	return p.Group.Wait(ctx)
}

// withPartsInHeartbeats returns a copy of o with which a scheduler's or a worker's heartbeats list the optional parts that are
// down. A server and belfry up write a report instead.
func withPartsInHeartbeats(o process.Options, parts *lifecycle.Parts) process.Options {
	o.Kafka.Down = parts.Down
	return o
}

// startScheduler runs a scheduler in the background until the process stops. It adds to o what comes from the process.
//
// With awaitJobFiles, the scheduler decides nothing until the job files are applied, at its start and after the process was
// frozen. Otherwise a job that was paused, edited or removed meanwhile would catch up with its old definition.
func startScheduler(ctx context.Context, p *process.Process, o scheduler.Options, awaitJobFiles bool) {
	check := p.Health.Add(p.Name)
	o.Name, o.Host, o.Version, o.Zones = p.Name, p.Options.Host, p.Options.Version, p.Options.Zones
	o.Kafka, o.Names, o.Shards = p.Kafka, p.Names, p.Topics.Shards
	o.CreateTopics = p.Options.CreateTopics
	o.Registry, o.Log = p.Registry, p.Log
	o.JobFiles = p.JobFiles.Problem
	o.Observe = func(state func() readiness.Scheduler) {
		check.Observe(func(now time.Time) []readiness.Reason { return state().Reasons(now) })
	}
	if awaitJobFiles {
		o.AfterFreeze = func(ctx context.Context) { p.JobFiles.AwaitSettled(ctx, time.Now(), p.Log) }
	}
	p.Group.Start(ctx, "scheduler", func(ctx context.Context) error {
		if awaitJobFiles {
			p.JobFiles.AwaitSettled(ctx, time.Time{}, p.Log)
		}
		o.Kafka.Expiring = process.WatchEnds(ctx, p.KafkaEnds)
		return scheduler.Run(ctx, o)
	})
}
