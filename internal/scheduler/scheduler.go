package scheduler

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kadm"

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

// Options are the options of a scheduler.
type Options = process.Options

// Run runs a scheduler until ctx ends. It then saves its shards and sends a last heartbeat, so that the
// other schedulers take over at once. Package app calls it for `belfry scheduler` and `belfry up`, when
// the topics exist.
func Run(ctx context.Context, o Options) error {
	p, err := process.Open(o)
	if err != nil {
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
