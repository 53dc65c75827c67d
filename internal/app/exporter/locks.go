package exporter

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

// maxShownLocks bounds the locks with a label of their own. The others share run.LabelOther, which
// is always there, so that a sum is 0 while all locks are free.
const maxShownLocks = 100

// lockMetrics are the metrics of locks in one scrape of JobsPath.
type lockMetrics struct{ holders, waiting, longest *prometheus.GaugeVec }

// newLockMetrics registers the metrics of locks for one scrape of JobsPath, without values.
func newLockMetrics(k *metric.Factory) lockMetrics {
	name := metric.AtMost("lock", maxShownLocks+1)
	return lockMetrics{
		holders: k.Gauges(metric.Saturation, "belfry_lock_holding_runs", "Runs that hold a permit of the lock. A free lock has no series.", name),
		waiting: k.Gauges(metric.Saturation, "belfry_lock_waiting_runs", "Runs in the queue of the lock: up to 10 of each job.", name),
		longest: k.Gauges(metric.Latency, "belfry_lock_wait_seconds", "How long the first run in the queue of the lock has waited, or 0.", name),
	}
}

// set adds to a scrape how many runs hold each lock, how many wait for it, and for how long. Locks beyond maxShownLocks
// are added up under one label, which bounds the number of series.
func (m lockMetrics) set(locks []states.Lock, now time.Time) {
	longest := map[string]time.Duration{}
	for i, l := range append(locks, states.Lock{Name: run.LabelOther}) {
		if i >= maxShownLocks {
			l.Name = run.LabelOther
		}
		if len(l.Waiting) > 0 {
			longest[l.Name] = max(longest[l.Name], now.Sub(l.Waiting[0].Since))
		}
		m.holders.WithLabelValues(l.Name).Add(float64(len(l.Holders)))
		m.waiting.WithLabelValues(l.Name).Add(float64(len(l.Waiting)))
		m.longest.WithLabelValues(l.Name).Set(longest[l.Name].Seconds())
	}
}
