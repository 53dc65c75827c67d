package jobsource

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

// sourceMetrics say whether the job files are in use, and how many jobs they have changed.
type sourceMetrics struct {
	factory *metric.Factory
	errors  prometheus.Counter
	valid   prometheus.Gauge
	writes  prometheus.Counter
}

// newSourceMetrics creates the metrics of a Source, and registers them with reg.
func newSourceMetrics(reg prometheus.Registerer) *sourceMetrics {
	k := metric.NewFactory(reg)
	return &sourceMetrics{
		factory: k,
		errors: k.Counter(metric.Errors, "belfry_jobs_file_errors_total",
			"Versions of the job files that could not be used."),
		valid: k.Gauge(metric.Errors, "belfry_jobs_file_valid",
			"1 if the current job files are used, 0 if they contain an error."),
		writes: k.Counter(metric.Traffic, "belfry_jobs_file_changes_total",
			"Jobs added, changed or removed because of the job files."),
	}
}

// Metrics describes the metrics of a Source, for the reference in the manual.
func Metrics() []metric.Desc { return newSourceMetrics(prometheus.NewRegistry()).factory.Descs() }
