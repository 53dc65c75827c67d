package exporter

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/telemetry/cgroup"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

// Process is what the metrics of a process are made from. Its functions are called at each scrape.
type Process struct {
	// Version is that of Belfry, and Zones that of the time zone data.
	Version, Zones string
	// Crashed is when the process before this one crashed, zero if it did not.
	Crashed time.Time
	// Readiness returns the answer of /readyz.
	Readiness func(now time.Time) readiness.Answer
	// PartsDown returns 1 for each optional part that is down, and 0 for the others. There are at most MaxParts.
	PartsDown func() map[string]float64
	MaxParts  int
	// CertificateEnd reads when the client certificate for Kafka expires. The file may be replaced while the process runs.
	CertificateEnd func() (time.Time, error)
}

// RegisterProcess registers the metrics that every role has: its versions, whether it is ready, which optional parts are down,
// and the limits of its control group. It returns their descriptions.
func RegisterProcess(reg prometheus.Registerer, p Process) []metric.Desc {
	k := metric.NewFactory(reg)
	info := k.Gauges(metric.Fact, "belfry_info", "1, with the versions of the process.",
		metric.AtMost("version", 1), metric.AtMost("zones", 1))
	info.WithLabelValues(p.Version, p.Zones).Set(1)
	k.Gauge(metric.Errors, "belfry_crash_timestamp_seconds", "When the previous process crashed, or 0.").Set(unix(p.Crashed))
	k.GaugesFunc(metric.Errors, "belfry_unready", "1 for each reason why /readyz answers 503 now, else 0.",
		metric.OneOf("code", readiness.Codes()...), p.unready)
	k.GaugesFunc(metric.Errors, "belfry_part_down", "For each optional part of the process, 1 if it does not work now, else 0.",
		metric.AtMost("part", p.MaxParts), p.PartsDown)
	k.GaugeFunc(metric.Fact, "belfry_certificate_end_timestamp_seconds",
		"When the client certificate for Kafka expires, or 0.", p.certificateEnd)

	group := cgroup.Own("/")
	k.GaugeFunc(metric.Saturation, "belfry_cgroup_memory_limit_bytes",
		"Memory limit of the process's control group, or 0.", group.MemoryLimit)
	k.GaugeFunc(metric.Saturation, "belfry_cgroup_memory_used_bytes",
		"Memory that the process's control group uses, without inactive cached files.", group.MemoryUsed)
	k.GaugeFunc(metric.Saturation, "belfry_cgroup_cpu_limit_cores",
		"Processor limit of the process's control group, or 0.", group.CPULimit)
	k.CounterFunc(metric.Saturation, "belfry_cgroup_cpu_throttled_seconds_total",
		"Time for which the processor limit stopped the process's control group.", group.Throttled)
	return k.Descs()
}

// unready returns the values of belfry_unready: 1 under the code of each reason why the process is not ready now.
func (p Process) unready() map[string]float64 {
	codes := map[string]float64{}
	for _, r := range p.Readiness(time.Now()).Reasons {
		codes[string(r.Code)] = 1
	}
	return codes
}

// certificateEnd returns when the client certificate for Kafka expires, in Unix seconds. It returns 0 if there is none, or
// it cannot be read.
func (p Process) certificateEnd() float64 {
	end, err := p.CertificateEnd()
	if err != nil || end.IsZero() {
		return 0
	}
	return float64(end.Unix())
}
