package front

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

// metrics contains the metrics of the front.
type metrics struct {
	maker        *metric.Factory
	refused      *prometheus.CounterVec
	acceptErrors prometheus.Counter
}

// Metrics returns the descriptions of an embedded broker's metrics.
func Metrics() []metric.Desc {
	return newMetrics(prometheus.NewRegistry(), &Front{}).maker.Descs()
}

func newMetrics(reg prometheus.Registerer, f *Front) *metrics {
	if reg == nil {
		reg = prometheus.NewRegistry()
	}
	k := metric.NewFactory(reg)
	m := &metrics{
		maker: k,
		refused: k.Counters(metric.Errors, "belfry_broker_refused_total", "Connections to the embedded broker that it refused or ended.",
			metric.OneOf("reason", refusedFull, refusedStrangers, refusedFrame, refusedEarly, refusedSecret, refusedSlow, refusedIdle)),
		acceptErrors: k.Counter(metric.Errors, "belfry_broker_accept_errors_total", "Times the embedded broker could not accept a connection."),
	}
	k.GaugeFunc(metric.Saturation, "belfry_broker_connections", "Connections to the embedded broker.",
		func() float64 { return float64(f.connections()) })
	return m
}
