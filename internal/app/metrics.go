package app

import (
	"maps"
	"slices"

	"github.com/belfry-cron/belfry/internal/app/exporter"
	"github.com/belfry-cron/belfry/internal/app/jobsource"
	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/broker/front"
	"github.com/belfry-cron/belfry/internal/scheduler"
	"github.com/belfry-cron/belfry/internal/server/notify"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
	"github.com/belfry-cron/belfry/internal/worker"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/keeper"
)

// MetricGroup is the metrics of one part of a process, which are served at Path. Roles are the roles that have this part.
type MetricGroup struct {
	Name  string
	Path  string
	Roles []string
	Descs []metric.Desc
}

// Metrics describes all metrics of Belfry, and which roles have them. The reference in the manual is generated from it,
// and tests compare it with what real processes serve.
func Metrics(drivers executor.Drivers) ([]MetricGroup, error) {
	clients, err := kafka.ClientMetrics()
	if err != nil {
		return nil, err
	}
	const path = "/metrics"
	groups := []MetricGroup{
		{"scheduler", path, []string{"scheduler", "up"}, scheduler.Metrics()},
		{"worker", path, []string{"worker", "up"}, append(worker.Metrics(), keeper.Metrics()...)},
		{"job files", path, []string{"scheduler", "up"}, jobsource.Metrics()},
		{"embedded broker", path, []string{"up"}, front.Metrics()},
		{"server", path, []string{"server", "up"}, append(exporter.ServerMetrics(), notify.Metrics()...)},
		{"expiry", path, []string{"server", "up"}, exporter.ExpiryMetrics()},
		{"jobs", exporter.JobsPath, []string{"server", "up"}, exporter.JobMetrics()},
		{"Kafka clients", path, []string{"scheduler", "worker", "server", "up"}, clients},
		{"process", path, []string{"scheduler", "worker", "server", "up"}, exporter.ProcessMetrics(lifecycle.PartKinds())},
	}
	for _, kind := range slices.Sorted(maps.Keys(drivers)) {
		d, roles := drivers[kind], []string{"worker", "up"}
		if d.Flag != "" {
			roles = []string{"workers with `" + d.Flag + "`"}
		}
		if d.Metrics != nil {
			groups = append(groups, MetricGroup{"executor " + string(kind), path, roles, d.Metrics()})
		}
	}
	return groups, nil
}
