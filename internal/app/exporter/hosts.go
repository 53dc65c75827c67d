package exporter

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

// Hosts has the metric that says when the first join file of a host expires, after which that host cannot connect.
type Hosts struct {
	factory *metric.Factory
	first   atomic.Int64
}

// NewHosts registers the metric for the expiry of join files. It is 0 until Run has read the hosts.
func NewHosts(reg prometheus.Registerer) *Hosts {
	m := &Hosts{factory: metric.NewFactory(reg)}
	m.factory.GaugeFunc(metric.Fact, "belfry_join_file_end_timestamp_seconds", "When the first join file of a host expires, or 0.",
		func() float64 { return float64(m.first.Load()) })
	return m
}

// set stores the earliest time at which the join file of a host in r expires, or 0 if none does.
func (m *Hosts) set(r *host.Registry) {
	var first int64
	for _, h := range r.Hosts {
		isEarliest := first == 0 || h.EndsAt.Unix() < first
		if !h.EndsAt.IsZero() && isEarliest {
			first = h.EndsAt.Unix()
		}
	}
	m.first.Store(first)
}

// Run updates the metric once a minute until ctx ends, because reading the hosts from Kafka is too slow for each scrape.
// After an error of read, the previous value stays.
func (m *Hosts) Run(ctx context.Context, read func(context.Context) (host.Registry, error), log *slog.Logger) error {
	for again := true; again; again = clock.Sleep(ctx, time.Minute) {
		registry, err := read(ctx)
		if err == nil {
			m.set(&registry)
		} else if ctx.Err() == nil {
			log.Warn("cannot update the metric for the expiry of hosts' credentials. Jobs are not affected", "error", err)
		}
	}
	return ctx.Err()
}
