package workers

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/app/exporter"
	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/app/process"
	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/telemetry/cgroup"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
	"github.com/belfry-cron/belfry/internal/worker"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/secret"
)

// Launcher starts the workers of a process, and has what they share.
type Launcher struct {
	p         *process.Process
	parts     Parts
	executors executor.Table // set by OpenExecutors
	started   sync.Map       // has the name of each worker that was started as a key
}

// NewLauncher returns a launcher for the workers of p. Call its OpenExecutors before starting one.
func NewLauncher(p *process.Process, parts Parts) *Launcher { return &Launcher{p: p, parts: parts} }

// IdentifyTraces tells the tracer, if there is one, which installation its runs belong to. The IDs of traces depend on that,
// so it must be called before a run is traced or logged.
func (l *Launcher) IdentifyTraces(ctx context.Context) (err error) {
	if tracer := l.parts.commands.Tracer; tracer != nil {
		tracer.Installation, err = l.p.Installation(ctx)
	}
	return err
}

// HasStarted reports whether this process has started a worker of that name. The scheduler of belfry up uses it to tell the
// workers in its own process from those on other hosts.
func (l *Launcher) HasStarted(name string) bool {
	_, started := l.started.Load(name)
	return started
}

// Start runs a worker in the background until the caller stops it. o says what is particular to this worker, such as its name,
// cluster and slots, and Start adds what comes from the process. The worker's metrics are labelled with its cluster,
// because several workers in a process share the registry.
func (l *Launcher) Start(ctx context.Context, o worker.Options) *Worker {
	p := l.p
	w := &Worker{
		health:   p.Health,
		check:    p.Health.Add(o.Name),
		registry: exporter.NewRemovable(prometheus.WrapRegistererWith(prometheus.Labels{"cluster": o.Cluster}, p.Registry)),
	}
	o.Host, o.Version, o.Zones = p.Options.Host, p.Options.Version, p.Options.Zones
	o.Kafka, o.Names, o.Shards = p.Kafka, p.Names, p.Topics.Shards
	o.Keeper, o.Shim = p.Options.Keeper, p.Options.Shim
	o.Executors, o.Drivers, o.Commands = l.executors, p.Options.Drivers, l.parts.commands
	o.Registry, o.Log = w.registry, p.Log
	if o.MemoryPressure == nil {
		o.MemoryPressure = func() float64 { return cgroup.MemoryPressure("/") }
	}
	o.Ready = func() { p.Log.Info("worker connected", "worker", o.Name, "cluster", o.Cluster) }
	o.Observe = func(state func() readiness.Worker) {
		w.check.Observe(func(now time.Time) []readiness.Reason { return withoutOptionalExecutors(state()).Reasons(now) })
	}
	l.started.Store(o.Name, struct{}{})
	w.stop = p.Group.Run(ctx, "worker "+o.Name, func(ctx context.Context) error { return l.run(ctx, o) })
	return w
}

// run runs a worker until ctx ends. Beside it, it watches when the worker's certificates and keys expire, so that the
// heartbeats can warn of that.
func (l *Launcher) run(ctx context.Context, o worker.Options) error {
	var certificates secret.Certificates
	secrets := o.Commands.Secrets
	o.OnClientCertificate = certificates.Note
	o.Kafka.Expiring = process.WatchEnds(ctx, func() []expiry.End {
		return append(l.ends(), certificates.Ends(ctx, &secrets, time.Now())...)
	})
	return worker.Run(ctx, o)
}

// ends returns when the certificates and keys in a worker's flags expire: those for Kafka, --call-ca, and the trusted keys.
func (l *Launcher) ends() []expiry.End {
	ends := append(l.p.KafkaEnds(), process.EndOfCA(expiry.CallCA, "", l.parts.settings.CallCA))
	for _, key := range l.parts.commands.Rules.Trusted {
		ends = append(ends, expiry.End{Kind: expiry.TrustedKey, Name: expiry.KeyID(key.Public), At: key.Until})
	}
	return ends
}

// withoutOptionalExecutors returns a worker's state for /readyz, without the executors that are optional parts. A worker
// whose container engine is away can still run commands, and so is ready.
func withoutOptionalExecutors(w readiness.Worker) readiness.Worker {
	w.Unhealthy = slices.DeleteFunc(w.Unhealthy, func(e readiness.Executor) bool { return e.Kind != string(job.KindExec) })
	return w
}

// Worker is a worker that a Launcher has started.
type Worker struct {
	stop     func(context.Context) error
	health   *lifecycle.Health
	check    *lifecycle.Check
	registry *exporter.Removable
}

// Stop tells the worker to drain, and waits until it has stopped or limit ends.
func (w *Worker) Stop(limit context.Context) error { return w.stop(limit) }

// retire stops a worker of a process that goes on without it. It also removes the worker's metrics and its
// part in /readyz, which would otherwise report a stopped worker for ever.
func (w *Worker) retire(limit context.Context) error {
	w.health.Remove(w.check)
	defer w.registry.Remove()
	return w.stop(limit)
}
