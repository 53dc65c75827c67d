package app

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/belfry-cron/belfry/internal/app/join"
	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/app/process"
	"github.com/belfry-cron/belfry/internal/app/resources"
	"github.com/belfry-cron/belfry/internal/app/workers"
	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker"
)

// Commands say what the commands of runs get and may do.
type Commands = worker.Commands

// Rules say which runs a worker refuses.
type Rules = worker.Rules

// WorkerOptions are the options of a worker process.
type WorkerOptions struct {
	Process process.Options
	Cluster string

	// Queues are the queues that the worker reads. Slots are for first attempts and RetrySlots for retries. Runs of
	// class heavy use HeavySlots instead, and calls use CallSlots.
	Queues                                   []run.Queue
	Slots, RetrySlots, HeavySlots, CallSlots int

	// Limits says how strictly the numbers of slots apply.
	Limits claim.Limits

	// Labels are matched by the runs_on of jobs.
	Labels map[string]string
	// Temporary says that no job waits for the worker once it is gone.
	Temporary bool

	// Drain is how long running commands may continue after ctx has ended.
	Drain time.Duration

	Commands Commands

	// OnEvent is called with every report that the worker sends, and its run.
	// It must not block.
	OnEvent func(run.Event, run.Run)

	// MemoryPressure replaces cgroup.MemoryPressure, unless it is nil. Tests in virtual time set it, because
	// a few seconds of real pressure would hold their commands back for minutes.
	MemoryPressure func() float64
}

// Worker runs a worker until ctx ends. It then returns the runs that it has not
// started, and lets the others finish within the drain time.
func Worker(ctx context.Context, o WorkerOptions) (err error) {
	stack := lifecycle.NewStack(o.Process.Log)
	defer func() { err = errors.Join(err, stack.Close(o.Drain+lifecycle.StopMargin)) }()
	needs := resources.DescriptorNeeds{Workers: 1, Commands: o.Slots + o.RetrySlots + o.HeavySlots, Calls: o.CallSlots}
	shares := resources.FitDescriptors(needs, o.Process.Log)
	parts := process.StartParts(ctx, o.Process, stack, o.Process.StateDir)
	workerParts := workers.OpenParts(ctx, parts, stack, o.Process.Settings, o.Commands)
	p, err := process.Open(ctx, withPartsInHeartbeats(o.Process, parts), stack, parts, []string{o.Cluster})
	if err == nil && o.Process.Join != nil {
		err = join.ClaimFile(ctx, p, o.Temporary)
	}
	if err != nil {
		return lifecycle.IgnoreCanceled(ctx, cmp.Or(join.Refusal(o.Process.Join, err), err))
	}

	launcher := workers.NewLauncher(p, workerParts)
	err = cmp.Or(launcher.OpenExecutors(ctx, false, ""), launcher.IdentifyTraces(ctx))
	p.Client.Close() // a worker has clients of its own
	if err != nil {
		return lifecycle.IgnoreCanceled(ctx, err)
	}
	watcher := join.NewWatcher(p)
	w := launcher.Start(ctx, worker.Options{
		Name: p.Name, Cluster: o.Cluster, Labels: o.Labels, Temporary: o.Temporary, StateDir: o.Process.StateDir,
		Queues: o.Queues, Slots: o.Slots, RetrySlots: o.RetrySlots, HeavySlots: o.HeavySlots, CallSlots: shares.Calls,
		Limits: o.Limits, Drain: o.Drain, ReportDeath: o.Process.ReportDeath, LockedOut: watcher.LockedOut,
		OnEvent: o.OnEvent, MemoryPressure: o.MemoryPressure,
	})
	stack.Push("worker", w.Stop)
	p.Group.Start(ctx, "host "+p.Name, watcher.Run)
	p.Started()
	return p.Group.Wait(ctx)
}
