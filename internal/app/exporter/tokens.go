package exporter

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/server/auth"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

// RegisterTokens registers the metric that counts the API tokens that expire soon, so that an alert can fire before a
// script loses access. It returns the metric's description.
func RegisterTokens(reg prometheus.Registerer, tokens *auth.Tokens) []metric.Desc {
	factory := metric.NewFactory(reg)
	factory.GaugeFunc(metric.Fact, "belfry_tokens_expiring", "Tokens in use that expire soon or have just expired.",
		func() float64 { return float64(len(tokens.Expiring(time.Now()))) })
	return factory.Descs()
}
