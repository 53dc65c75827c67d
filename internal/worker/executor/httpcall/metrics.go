package httpcall

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

// result is how a call ended, as the value of a label.
type result string

const (
	resultSucceeded result = "succeeded"
	resultRetryable result = "retryable" // 408, 429, 5xx, or a body that fails its check
	resultPermanent result = "permanent" // any other status
	resultUnknown   result = "unknown"
	resultNotSent   result = "not_sent"
	resultRefused   result = "address_refused"
	resultCancelled result = "cancelled"
)

// metrics are the Prometheus metrics of an executor.
type metrics struct {
	factory  *metric.Factory
	calls    *prometheus.CounterVec
	seconds  prometheus.Histogram
	inFlight prometheus.Gauge
}

// Metrics describes the metrics about HTTP calls.
func Metrics() []metric.Desc { return newMetrics(prometheus.NewRegistry()).factory.Descs() }

func newMetrics(reg prometheus.Registerer) *metrics {
	k := metric.NewFactory(reg)
	results := metric.OneOf("result",
		resultSucceeded, resultRetryable, resultPermanent, resultUnknown, resultNotSent, resultRefused, resultCancelled)
	m := &metrics{
		factory: k,
		calls:   k.Counters(metric.Traffic, "belfry_http_calls_total", "Attempts of jobs with `http`, by how they ended.", results),
		seconds: k.Histogram(metric.Latency, "belfry_http_call_seconds", "Time from connecting to the end of the answer.",
			[]float64{0.005, 0.025, 0.1, 0.5, 2.5, 10, 30, 60, 180, 600}),
		inFlight: k.Gauge(metric.Saturation, "belfry_http_calls_in_flight", "Calls that have not ended."),
	}
	metric.Zero(m.calls, results)
	return m
}
