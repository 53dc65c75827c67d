package container

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

// metrics are the Prometheus metrics of an executor.
type metrics struct {
	maker                    *metric.Factory
	up, running              prometheus.Gauge
	starts                   prometheus.Histogram
	pulls, pullErrors, swept prometheus.Counter
}

// Metrics describes the metrics about containers.
func Metrics() []metric.Desc { return newMetrics(prometheus.NewRegistry()).maker.Descs() }

func newMetrics(reg prometheus.Registerer) *metrics {
	k := metric.NewFactory(reg)
	return &metrics{
		maker:   k,
		up:      k.Gauge(metric.Errors, "belfry_container_engine_up", "1 if the container engine answered the latest sweep, else 0."),
		running: k.Gauge(metric.Saturation, "belfry_containers", "Containers that run."),
		starts: k.Histogram(metric.Latency, "belfry_container_start_seconds", "Time until a container ran, including any wait for its image.",
			[]float64{0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300}),
		pulls:      k.Counter(metric.Traffic, "belfry_container_pulls_total", "Images that the engine pulled for this process."),
		pullErrors: k.Counter(metric.Errors, "belfry_container_pull_errors_total", "Pulls that failed."),
		swept:      k.Counter(metric.Errors, "belfry_containers_swept_total", "Containers that were left behind and removed later."),
	}
}
