package exporter

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

// ProcessMetrics describes the metrics of RegisterProcess, for the reference in the manual. maxParts is as in Process.
func ProcessMetrics(maxParts int) []metric.Desc {
	return RegisterProcess(prometheus.NewRegistry(), Process{MaxParts: maxParts})
}

// ServerMetrics describes the metrics of a server's requests and its history, for the reference in the manual.
func ServerMetrics() []metric.Desc { return NewServer(prometheus.NewRegistry(), nil).factory.Descs() }

// ExpiryMetrics describes the metrics of certificates, join files and tokens that expire, for the reference in the manual.
func ExpiryMetrics() []metric.Desc {
	reg := prometheus.NewRegistry()
	return slices.Concat(NewExpiry(reg).factory.Descs(), NewHosts(reg).factory.Descs(), RegisterTokens(reg, nil))
}

// JobMetrics describes the metrics at JobsPath, for the reference in the manual.
func JobMetrics() []metric.Desc { return newJobMetrics(prometheus.NewRegistry()).factory.Descs() }
