package app

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/server/auth"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

func newTokenMetrics(reg prometheus.Registerer, tokens *auth.Tokens) *metric.Factory {
	maker := metric.NewFactory(reg)
	maker.GaugeFunc(metric.Fact, "belfry_tokens_expiring", "Tokens in use that expire soon or have just expired.",
		func() float64 { return float64(len(tokens.Expiring(time.Now()))) })
	return maker
}
