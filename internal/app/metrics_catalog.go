package app

import (
	"maps"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/broker/front"
	"github.com/belfry-cron/belfry/internal/scheduler"
	"github.com/belfry-cron/belfry/internal/server/auth"
	"github.com/belfry-cron/belfry/internal/server/ingest"
	"github.com/belfry-cron/belfry/internal/server/notify"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
	"github.com/belfry-cron/belfry/internal/worker"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/keeper"
)

// Part is a part of a process with its metrics, which are served at Path. Roles
// are the roles that have this part.
type Part struct {
	Name  string
	Path  string
	Roles []string
	Descs []metric.Desc
}

// Metrics returns all metrics of Belfry, grouped by part.
func Metrics(drivers executor.Drivers) ([]Part, error) {
	clients, err := kafka.ClientMetrics()
	if err != nil {
		return nil, err
	}
	reg := prometheus.NewRegistry()
	const path = "/metrics"
	parts := []Part{
		{"scheduler", path, []string{"scheduler", "up"}, scheduler.Metrics()},
		{"worker", path, []string{"worker", "up"}, append(worker.Metrics(), keeper.Metrics()...)},
		{"job files", path, []string{"scheduler", "up"}, newSourceMetrics(reg).maker.Descs()},
		{"embedded broker", path, []string{"up"}, front.Metrics()},
		{"server", path, []string{"server", "up"}, append(newServerMetrics(reg, func() ingest.Progress { return ingest.Progress{} }).maker.Descs(), notify.Metrics()...)},
		{"expiry", path, []string{"server", "up"}, slices.Concat(
			newExpiryMetrics(reg).maker.Descs(), newHostMetrics(reg).maker.Descs(), newTokenMetrics(reg, auth.NewTokens()).Descs())},
		{"jobs", jobMetricsPath, []string{"server", "up"}, newJobMetrics(reg).maker.Descs()},
		{"Kafka clients", path, []string{"scheduler", "worker", "server", "up"}, clients},
		{"process", path, []string{"scheduler", "worker", "server", "up"}, (&process{Node: Node{Registry: reg, parts: &parts{}}, health: &health{}}).registerMetrics()},
	}
	for _, kind := range slices.Sorted(maps.Keys(drivers)) {
		d, roles := drivers[kind], []string{"worker", "up"}
		if d.Flag != "" {
			roles = []string{"workers with `" + d.Flag + "`"}
		}
		if d.Metrics != nil {
			parts = append(parts, Part{"executor " + string(kind), path, roles, d.Metrics()})
		}
	}
	return parts, nil
}

// registerMetrics registers metrics about the process: its versions, whether it is
// ready, and its control group.
func (n *process) registerMetrics() []metric.Desc {
	k := metric.NewFactory(n.Registry)
	info := k.Gauges(metric.Fact, "belfry_info", "1, with the versions of the process.",
		metric.AtMost("version", 1), metric.AtMost("zones", 1))
	info.WithLabelValues(n.Version, n.Zones).Set(1)
	k.Gauge(metric.Errors, "belfry_crash_timestamp_seconds", "When the previous process crashed, or 0.").Set(unix(n.Crashed))
	k.GaugesFunc(metric.Errors, "belfry_unready", "1 for each reason why /readyz answers 503 now, else 0.",
		metric.OneOf("code", readiness.Codes()...), func() map[string]float64 {
			codes := map[string]float64{}
			for _, r := range n.health.status(time.Now()).Reasons {
				codes[string(r.Code)] = 1
			}
			return codes
		})
	k.GaugesFunc(metric.Errors, "belfry_part_down", "For each optional part of the process, 1 if it does not work now, else 0.",
		metric.AtMost("part", len(partKinds())), n.partGauges)
	k.GaugeFunc(metric.Fact, "belfry_certificate_end_timestamp_seconds",
		"When the client certificate for Kafka expires, or 0.", n.certificateEnd)
	ownCgroup("/").registerMetrics(k)
	return k.Descs()
}

// partGauges also counts job files as down if their paths exist, but what is in them cannot be read.
func (n *process) partGauges() map[string]float64 {
	values := n.parts.gauges()
	if files := n.jobFiles.Load(); files != nil && files.Reason == member.FilesUnreadable {
		values[partJobFiles] = 1
	}
	return values
}

// certificateEnd reads the certificate at each scrape, because it may have been
// replaced while the process was running.
func (n *process) certificateEnd() float64 {
	end, err := n.Kafka.TLS.CertificateExpiry()
	if err != nil || end.IsZero() {
		return 0
	}
	return float64(end.Unix())
}
