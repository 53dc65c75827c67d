package app

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
	"github.com/belfry-cron/belfry/internal/worker"
	"github.com/belfry-cron/belfry/internal/worker/secret"
)

// Commands say what the commands of runs get and may do.
type Commands = worker.Commands

// Rules say which runs a worker refuses.
type Rules = worker.Rules

// WorkerOptions are the options of a worker process.
type WorkerOptions struct {
	Node
	Cluster string

	// Queues are the queues that the worker reads. Each has its own slots, and runs of
	// class heavy have HeavySlots, calls CallSlots.
	Queues                                   []run.Queue
	Slots, RetrySlots, HeavySlots, CallSlots int

	// Limits says how strict these numbers are.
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

	// MemoryPressure replaces memoryPressure, unless it is nil. Tests in virtual time set it, because
	// a few seconds of real pressure would hold their commands back for minutes.
	MemoryPressure func() float64

	// leftToHosts, if set, reports whether Up has left the cluster to hosts.
	leftToHosts func() bool
	// finish and finished are as in worker.Options. Up sets them.
	finish   <-chan struct{}
	finished func()
	// slowWhenIdle is set by Up.
	slowWhenIdle bool
}

// Worker runs a worker until ctx ends. It then returns the runs that it has not
// started, and lets the others finish within the drain time.
func Worker(ctx context.Context, o WorkerOptions) (err error) {
	st := &stack{log: o.Log}
	defer func() { err = errors.Join(err, st.close(o.Drain+stopMargin)) }()
	needs := descriptorNeeds{workers: 1, commands: o.Slots + o.RetrySlots + o.HeavySlots, calls: o.CallSlots}
	o.CallSlots = affordable(needs, o.Log).calls
	o.startParts(ctx, st, o.StateDir)
	o.Kafka.Down = o.parts.down
	o.openWorkerParts(ctx, st, &o.Commands.Secrets)
	n, err := o.open(ctx, st, []string{o.Cluster})
	if err == nil && o.Join != nil {
		err = o.machineFile(os.DirFS("/")).claim(func() (string, error) { return n.checkNameFree(ctx) })
	}
	if err != nil && o.Join != nil {
		err = cmp.Or(joinRefusal(o.Join, err), err)
	}
	if err != nil {
		return unlessEnded(ctx, err)
	}
	err = cmp.Or(n.openExecutors(ctx, o.Commands.Rules, nil), n.identifyTraces(ctx, o.Commands))
	n.client.Close() // a worker has clients of its own
	if err != nil {
		return unlessEnded(ctx, err)
	}
	st.push("worker", n.runWorker(ctx, o))
	n.roles.start(ctx, "host "+o.Name, func(ctx context.Context) error { return n.failWhenRefused(ctx, o.Join) })
	n.started()
	return n.roles.wait(ctx)
}

// runsWorker reports whether this process has started a worker of that name.
func (n *process) runsWorker(name string) bool {
	_, started := n.workers.Load(name)
	return started
}

// runWorker starts a worker and returns a function that stops it. Its metrics
// are labelled with the cluster, because several workers in a process share the
// registry.
func (n *process) runWorker(ctx context.Context, o WorkerOptions) (stop func(context.Context) error) {
	reg := &removable{Registerer: prometheus.WrapRegistererWith(prometheus.Labels{"cluster": o.Cluster}, n.Registry)}
	health := n.health.begin(o.Name)
	if o.MemoryPressure == nil {
		o.MemoryPressure = func() float64 { return memoryPressure("/") }
	}
	wo := worker.Options{
		Name: o.Name, Host: n.Host, Version: n.Version, Zones: n.Zones, Cluster: o.Cluster, Labels: o.Labels,
		Limits: o.Limits, Temporary: o.Temporary, StateDir: o.StateDir, SlowWhenIdle: o.slowWhenIdle,
		Queues: o.Queues, Slots: o.Slots, RetrySlots: o.RetrySlots, HeavySlots: o.HeavySlots, CallSlots: o.CallSlots, Drain: o.Drain,
		Kafka: n.Kafka, Names: n.Names, Shards: n.topics.Shards, Keeper: n.Keeper, Shim: n.Shim,
		ReportDeath: n.ReportDeath, Successor: n.successor, LockedOut: n.lockedOut.Load, Executors: n.executors, Drivers: n.Drivers, Commands: o.Commands,
		Finish: o.finish, Finished: o.finished,
		Registry: reg, Log: n.Log, OnEvent: o.OnEvent, MemoryPressure: o.MemoryPressure,
		Ready: func() { n.Log.Info("worker connected", "worker", o.Name, "cluster", o.Cluster) },
		Observe: func(state func() readiness.Worker) {
			health.observe(func(now time.Time) []readiness.Reason { return withoutOptionalExecutors(state()).Reasons(now) })
		},
	}
	n.workers.Store(o.Name, struct{}{})
	end := n.roles.run(ctx, "worker "+o.Name, func(ctx context.Context) error {
		var certificates secret.Certificates
		wo.OnClientCertificate = certificates.Note
		wo.Kafka.Expiring = watchEnds(ctx, func() []expiry.End {
			return append(n.workerEnds(&o.Commands.Rules), certificates.Ends(ctx, &o.Commands.Secrets, time.Now())...)
		})
		return worker.Run(ctx, wo)
	})
	return func(limit context.Context) error {
		if o.leftToHosts != nil && o.leftToHosts() { // the process goes on without this worker
			n.health.end(health)
			defer reg.remove()
		}
		return end(limit)
	}
}

// withoutOptionalExecutors leaves out the executors whose failure does not keep a worker from running commands.
func withoutOptionalExecutors(w readiness.Worker) readiness.Worker {
	w.Unhealthy = slices.DeleteFunc(w.Unhealthy, func(e readiness.Executor) bool { return e.Kind != string(job.KindExec) })
	return w
}
