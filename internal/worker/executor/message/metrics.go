package message

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

// metrics are the Prometheus metrics of an executor.
type metrics struct {
	maker    *metric.Factory
	attempts *prometheus.CounterVec
	seconds  prometheus.Histogram
}

// Metrics describes the metrics about the messages of jobs.
func Metrics() []metric.Desc { return newMetrics(prometheus.NewRegistry()).maker.Descs() }

func newMetrics(reg prometheus.Registerer) *metrics {
	k := metric.NewFactory(reg)
	return &metrics{
		maker: k,
		attempts: k.Counters(metric.Traffic, "belfry_message_attempts_total", "Attempts to send the Kafka message of a job, by their result.",
			metric.OneOf("result", statusCommitted, statusUnknown, statusRefused, statusNotSent)),
		seconds: k.Histogram(metric.Latency, "belfry_message_transaction_seconds", "Duration of the committed transactions with messages.",
			[]float64{0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1, 2.5, 10}),
	}
}
