package app

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

// hostMetrics says when the access of hosts ends.
type hostMetrics struct {
	maker *metric.Factory
	first atomic.Int64
}

func newHostMetrics(reg prometheus.Registerer) *hostMetrics {
	m := &hostMetrics{maker: metric.NewFactory(reg)}
	m.maker.GaugeFunc(metric.Fact, "belfry_join_file_end_timestamp_seconds", "When the first join file of a host expires, or 0.",
		func() float64 { return float64(m.first.Load()) })
	return m
}

func (m *hostMetrics) set(r *host.Registry) {
	var first int64
	for _, h := range r.Hosts {
		if !h.EndsAt.IsZero() && (first == 0 || h.EndsAt.Unix() < first) {
			first = h.EndsAt.Unix()
		}
	}
	m.first.Store(first)
}

// exportHosts reads the hosts once a minute, if the process serves metrics.
func (n *process) exportHosts(ctx context.Context) {
	m := newHostMetrics(n.Registry)
	if n.MetricsAddr == "" {
		return
	}
	n.roles.start(ctx, "metrics of hosts", func(ctx context.Context) error {
		for again := true; again; again = clock.Sleep(ctx, time.Minute) {
			if r, err := n.topics.Hosts(ctx); err == nil {
				m.set(&r)
			} else if ctx.Err() == nil {
				n.Log.Warn("cannot update the metric for the expiry of hosts' credentials. Jobs are not affected", "error", err)
			}
		}
		return ctx.Err()
	})
}
