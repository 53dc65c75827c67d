package scheduler

import (
	"context"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/scheduler/membership"
	"github.com/belfry-cron/belfry/internal/scheduler/metrics"
	"github.com/belfry-cron/belfry/internal/scheduler/owner"
	"github.com/belfry-cron/belfry/internal/scheduler/process"
	"github.com/belfry-cron/belfry/internal/scheduler/status"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

// DefaultLead is the lead of a scheduler that was not given another one.
const DefaultLead = process.DefaultLead

// ErrReplaced is returned by Run when a newer process uses this scheduler's name.
var ErrReplaced = membership.ErrReplaced

// Options are the options of a scheduler. Name must be unique among living members.
type Options struct {
	Name, Host, Version, Zones string
	Kafka                      kafka.Options
	Names                      topic.Names
	Shards                     int32

	// CreateTopics allows the scheduler to create the queues of a new cluster.
	CreateTopics bool
	// MaxQueuePartitions is the size up to which queues grow with their workers, if CreateTopics is set.
	MaxQueuePartitions int

	// Lead is how long before their due time runs are staged. Zero stages them when they are due.
	Lead time.Duration

	// InProcess, if set, reports whether a worker runs in this process, as that of `belfry up` does. While no other
	// member lives and no run is unfinished, the scheduler then sends fewer heartbeats and reports of free slots.
	InProcess func(worker string) bool

	Registry prometheus.Registerer
	Log      *slog.Logger

	// OnEvent, if set, is called with each event that a shard has committed, on the goroutine of that shard.
	OnEvent func(run.Event)
	// Ready, if set, is called once, when this scheduler has loaded all of its shards for the first time.
	Ready func()
	// Observe, if set, is called once at the start. It gets a function that returns the current state
	// of the scheduler, which any goroutine may call.
	Observe func(func() readiness.Scheduler)
	// JobFiles, if set, returns the field of that name for each heartbeat.
	JobFiles func() *member.JobFiles
	// AfterFreeze, if set, is called before a shard that was frozen or has fallen behind is loaded again.
	// It may wait for changes of jobs that this process has yet to write.
	AfterFreeze func(context.Context)
}

// Run runs a scheduler until ctx ends. It then saves its shards and sends a last heartbeat, so that the
// other schedulers take over at once. Package app calls it for `belfry scheduler` and `belfry up`, when
// the topics exist.
func Run(ctx context.Context, o Options) error {
	p := &process.Process{
		Name: o.Name, Host: o.Host, Version: o.Version, Zones: o.Zones, Kafka: o.Kafka, Names: o.Names,
		Shards: o.Shards, Lead: o.Lead, CreateTopics: o.CreateTopics, MaxQueuePartitions: o.MaxQueuePartitions,
		InProcess: o.InProcess, OnEvent: o.OnEvent, Ready: o.Ready, JobFiles: o.JobFiles, AfterFreeze: o.AfterFreeze,
	}
	if err := p.Open(o.Log, o.Registry); err != nil {
		return err
	}
	defer p.Client.Close()
	p.Metrics.RegisterGauges(p.Status, p.Shards)
	if o.Observe != nil {
		o.Observe(func() readiness.Scheduler { return p.Status.Readiness(p.Name, p.Clock.Born) })
	}
	defer context.AfterFunc(ctx, func() { p.Status.Leaving.Set(time.Now()) })()

	// A new Kafka creates its topic of transactions when it is first asked for a coordinator. That takes
	// seconds, in which this scheduler can read the heartbeats of the other members.
	go kadm.NewClient(p.Client).FindTxnCoordinators(ctx, owner.TransactionalID(p.Names, 0))

	return membership.Run(ctx, p, owner.NewGroup(p))
}

// Metrics describes the metrics of a scheduler without starting one. The catalogue of all metrics,
// from which the manual's page is generated, calls it.
func Metrics() []metric.Desc {
	m := metrics.New(prometheus.NewRegistry())
	m.RegisterGauges(new(status.Scheduler), 0)
	return m.Descs()
}
