package exporter

import (
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// maxScrapes limits the concurrent scrapes. Further ones get a 503, so that
// many slow readers do not cost more than these.
const maxScrapes = 10

// Handler returns the handler that answers a scrape with the metrics of reg. It supports OpenMetrics, because only that
// format has exemplars. If a collector fails, the answer still contains all other metrics.
func Handler(reg *prometheus.Registry) http.Handler {
	return promhttp.HandlerFor(reg, promhttp.HandlerOpts{
		EnableOpenMetrics: true, ErrorHandling: promhttp.ContinueOnError,
		MaxRequestsInFlight: maxScrapes, Timeout: 10 * time.Second,
	})
}
