package app

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// serveMetrics listens on the metrics address, if one is set. /healthz succeeds as
// long as the process is alive, whatever the state of Kafka, and /readyz while
// every part can work.
func (n *process) serveMetrics(ctx context.Context) error {
	if n.MetricsAddr == "" {
		return nil
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", n.MetricsAddr)
	if err != nil {
		return fmt.Errorf("serving metrics: %w; choose another --metrics-addr", err)
	}
	mux := http.NewServeMux()
	n.metricsMux = mux
	mux.Handle("GET /metrics", metricsHandler(n.Registry))
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { reply(w, http.StatusOK, "ok\n") })
	mux.Handle("GET /readyz", n.health)
	server := &http.Server{
		Handler: mux, ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second,
		WriteTimeout: 30 * time.Second, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 16 << 10,
	}
	go func() {
		if err := server.Serve(listener); err != nil && !errors.Is(err, http.ErrServerClosed) {
			n.Log.Error("the metrics server has stopped, so /metrics and the health checks do not answer until a restart", "error", err)
		}
	}()
	n.stack.push("metrics", server.Shutdown)
	n.Log.Info("serving metrics", "addr", listener.Addr().String())
	return nil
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
