package app

import (
	"context"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// serveMetrics opens the metrics address, if one is set. /healthz succeeds as long as the process is alive,
// whatever the state of Kafka, and /readyz while it can do its main work.
func (n *process) serveMetrics(ctx context.Context) {
	mux := http.NewServeMux()
	n.metricsMux = mux
	if n.MetricsAddr == "" {
		return
	}
	mux.Handle("GET /metrics", metricsHandler(n.Registry))
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { reply(w, http.StatusOK, "ok\n") })
	mux.Handle("GET /readyz", n.health)
	server := &http.Server{
		Handler: mux, ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second,
		WriteTimeout: 30 * time.Second, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 16 << 10,
	}
	n.parts.open(ctx, n.stack, n.sideAddress(partMetrics, "--metrics-addr", n.MetricsAddr, server, server.Shutdown, func(addr net.Addr) {
		n.Log.Info("serving metrics", "addr", addr.String())
	}))
}

// maxScrapes limits the concurrent scrapes. Further ones get a 503, so that
// many slow readers do not cost more than these.
const maxScrapes = 10

// metricsHandler returns the handler of /metrics. It supports OpenMetrics, because
// only that format has exemplars. If a collector fails, the answer still
// contains all other metrics.
func metricsHandler(reg *prometheus.Registry) http.Handler {
	return promhttp.HandlerFor(reg, promhttp.HandlerOpts{
		EnableOpenMetrics: true, ErrorHandling: promhttp.ContinueOnError,
		MaxRequestsInFlight: maxScrapes, Timeout: 10 * time.Second,
	})
}

func reply(w http.ResponseWriter, status int, text string) {
	w.WriteHeader(status)
	_, _ = w.Write([]byte(text)) // ignored: the client has gone
}

// removable is a Registerer for a part that can end before its process.
type removable struct {
	prometheus.Registerer
	mu         sync.Mutex
	collectors []prometheus.Collector
}

// MustRegister implements prometheus.Registerer.
func (r *removable) MustRegister(all ...prometheus.Collector) {
	r.Registerer.MustRegister(all...)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.collectors = append(r.collectors, all...)
}

// remove unregisters what MustRegister has registered.
func (r *removable) remove() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.collectors {
		r.Unregister(c)
	}
}
