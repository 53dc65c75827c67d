package app

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

type expiryMetrics struct {
	maker    *metric.Factory
	expiring *prometheus.GaugeVec
}

func newExpiryMetrics(reg prometheus.Registerer) expiryMetrics {
	var kinds []string
	for _, kind := range expiry.Kinds() {
		kinds = append(kinds, string(kind))
	}
	m := expiryMetrics{maker: metric.NewFactory(reg)}
	m.expiring = m.maker.Gauges(metric.Fact, "belfry_expiring", "Things that expire soon or have expired, and then stop work.", metric.OneOf("kind", kinds...))
	m.set(nil)
	return m
}

func (m expiryMetrics) set(totals map[expiry.Kind]int) {
	for _, kind := range expiry.Kinds() {
		m.expiring.WithLabelValues(string(kind)).Set(float64(totals[kind]))
	}
}

// exportExpiring updates the metric once a minute, if the process serves metrics. It begins when the history is complete.
func (n *process) exportExpiring(ctx context.Context, own *roles, db *history.DB, complete func() bool) {
	m := newExpiryMetrics(n.Registry)
	if n.MetricsAddr == "" {
		return
	}
	own.start(ctx, "metric of what expires", func(ctx context.Context) error {
		ctx = access.With(ctx, access.Principal{Name: n.Name, Role: access.Admin}) // so that tokens count
		for wait := time.Second; clock.Sleep(ctx, wait); {
			if !complete() {
				continue
			}
			wait = time.Minute
			if expiring, err := db.Expiring(ctx); err == nil {
				m.set(expiring.Totals)
			} else if ctx.Err() == nil {
				n.Log.Warn("cannot update the metric belfry_expiring. Jobs are not affected", "error", err)
			}
		}
		return ctx.Err()
	})
}
