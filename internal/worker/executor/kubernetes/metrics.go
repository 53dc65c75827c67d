package kubernetes

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

// metrics are the Prometheus metrics of an executor.
type metrics struct {
	maker                    *metric.Factory
	created, adopted, errors prometheus.Counter
	followed                 prometheus.Gauge
}

// Metrics describes the metrics about Kubernetes Jobs.
func Metrics() []metric.Desc { return newMetrics(prometheus.NewRegistry()).maker.Descs() }

func newMetrics(reg prometheus.Registerer) *metrics {
	k := metric.NewFactory(reg)
	return &metrics{
		maker:    k,
		created:  k.Counter(metric.Traffic, "belfry_kubernetes_jobs_created_total", "Kubernetes Jobs that this process created."),
		adopted:  k.Counter(metric.Traffic, "belfry_kubernetes_jobs_adopted_total", "Kubernetes Jobs that it found and adopted."),
		errors:   k.Counter(metric.Errors, "belfry_kubernetes_errors_total", "Failed requests to the API server that did not end an attempt at once."),
		followed: k.Gauge(metric.Saturation, "belfry_kubernetes_attempts", "Attempts that wait for a Kubernetes Job."),
	}
}
