package exporter

import (
	"context"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

// Expiry has the metric belfry_expiring, which counts by kind the things that expire soon, such as certificates and
// keys.
type Expiry struct {
	factory  *metric.Factory
	expiring *prometheus.GaugeVec
}

// NewExpiry registers belfry_expiring with 0 for each kind, because alerts miss a series that first appears with a
// count. Run updates it.
func NewExpiry(reg prometheus.Registerer) Expiry {
	var kinds []string
	for _, kind := range expiry.Kinds() {
		kinds = append(kinds, string(kind))
	}
	m := Expiry{factory: metric.NewFactory(reg)}
	m.expiring = m.factory.Gauges(metric.Fact, "belfry_expiring", "Things that expire soon or have expired, and then stop work.", metric.OneOf("kind", kinds...))
	m.set(nil)
	return m
}

// set stores how many things of each kind expire soon. A kind that is missing from totals becomes 0.
func (m Expiry) set(totals map[expiry.Kind]int) {
	for _, kind := range expiry.Kinds() {
		m.expiring.WithLabelValues(string(kind)).Set(float64(totals[kind]))
	}
}

// Run updates the metric from the history once a minute until ctx ends. It begins when complete reports that the history has
// caught up, since it would count too little before. process is the name of this process.
func (m Expiry) Run(ctx context.Context, process string, db *history.DB, complete func() bool, log *slog.Logger) error {
	ctx = access.With(ctx, access.Principal{Name: process, Role: access.Admin}) // so that tokens count
	for wait := time.Second; clock.Sleep(ctx, wait); {
		if !complete() {
			continue
		}
		wait = time.Minute
		expiring, err := db.Expiring(ctx)
		if err == nil {
			m.set(expiring.Totals)
		} else if ctx.Err() == nil {
			log.Warn("cannot update the metric belfry_expiring. Jobs are not affected", "error", err)
		}
	}
	return ctx.Err()
}
