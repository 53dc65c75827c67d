package notify

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

// metrics are the Prometheus metrics of a Service.
type metrics struct {
	maker *metric.Factory

	delivered, failed, givenUp *prometheus.CounterVec
	unreadable                 prometheus.Counter
}

// Metrics describes the metrics of a server that has targets.
func Metrics() []metric.Desc { return newMetrics(prometheus.NewRegistry(), nil).maker.Descs() }

// newMetrics registers the metrics, which count by target. There are no more
// targets than the settings name.
func newMetrics(reg prometheus.Registerer, targets []string) *metrics {
	k := metric.NewFactory(reg)
	target := metric.AtMost("target", maxTargets)
	target.Values = targets
	return &metrics{
		maker:     k,
		delivered: k.Counters(metric.Traffic, "belfry_notices_delivered_total", "Notices delivered to a target.", target),
		failed:    k.Counters(metric.Errors, "belfry_notices_failed_tries_total", "Messages that were not delivered to a target and are retried.", target),
		givenUp:   k.Counters(metric.Errors, "belfry_notices_given_up_total", "Notices that could not be delivered to a target.", target),
		unreadable: k.Counter(metric.Errors, "belfry_notices_unreadable_total",
			"Unreadable records in the topic notices."),
	}
}

// addTarget starts the series of a target at 0, so that an alert sees their first increase.
func (m *metrics) addTarget(name string) {
	for _, counters := range []*prometheus.CounterVec{m.delivered, m.failed, m.givenUp} {
		counters.WithLabelValues(name)
	}
}
