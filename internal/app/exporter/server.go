package exporter

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/server/api"
	"github.com/belfry-cron/belfry/internal/server/auth"
	"github.com/belfry-cron/belfry/internal/server/ingest"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

// area is the part of a server that answers a request.
type area string

const (
	areaAPI   area = "api"
	areaFiles area = "files" // styles and scripts
	areaPages area = "pages"
)

// areaOf returns whether a request's path belongs to the API, the static files or the pages. The metrics have that as a
// label, because the paths themselves are too many.
func areaOf(path string) area {
	switch {
	case strings.HasPrefix(path, api.Prefix+"/"):
		return areaAPI
	case strings.HasPrefix(path, auth.StaticPrefix):
		return areaFiles
	}
	return areaPages
}

// Server has the metrics of the requests that a server answers, and of how far its history is behind.
type Server struct {
	factory  *metric.Factory
	requests *prometheus.CounterVec
	open     prometheus.Gauge
	seconds  prometheus.Histogram
}

// NewServer registers the metrics of a server. progress is asked at each scrape how far the history has read Kafka.
func NewServer(reg prometheus.Registerer, progress func() ingest.Progress) *Server {
	k := metric.NewFactory(reg)
	m := &Server{
		factory: k,
		requests: k.Counters(metric.Traffic, "belfry_http_requests_total", "Requests answered, by part of the server and class of status.",
			metric.OneOf("area", areaAPI, areaFiles, areaPages), metric.OneOf("class", "2xx", "3xx", "4xx", "5xx")),
		open: k.Gauge(metric.Saturation, "belfry_http_requests_open", "Requests that are being answered, including streams."),
		seconds: k.Histogram(metric.Latency, "belfry_http_request_seconds", "Time until a request was answered. Streams do not count.",
			prometheus.ExponentialBuckets(0.001, 2, 14)),
	}
	k.GaugeFunc(metric.Latency, "belfry_history_behind_seconds", "Age of the oldest record that the server's history may not contain yet, or 0.",
		func() float64 { return progress().BehindFor.Seconds() })
	k.GaugeFunc(metric.Saturation, "belfry_history_behind_records", "Records that the server's history does not contain yet.",
		func() float64 { return float64(progress().Behind) })
	k.GaugeFunc(metric.Errors, "belfry_history_stuck", "1 while the server cannot update its history, else 0.", func() float64 {
		if progress().LastError != "" {
			return 1
		}
		return 0
	})
	return m
}

// Count wraps a server's handler, and records the number, the status and the duration of its requests. The duration of
// an event stream is left out, because it says nothing about latency.
func (m *Server) Count(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		began := time.Now()
		m.open.Inc()
		defer m.open.Dec()
		noted := &statusRecorder{ResponseWriter: w, status: http.StatusOK}
		next.ServeHTTP(noted, r)
		m.requests.WithLabelValues(string(areaOf(r.URL.Path)), strconv.Itoa(noted.status/100)+"xx").Inc()
		if !strings.HasPrefix(w.Header().Get("Content-Type"), "text/event-stream") {
			m.seconds.Observe(time.Since(began).Seconds())
		}
	})
}

// statusRecorder passes a response on, and notes its status for the metrics.
type statusRecorder struct {
	http.ResponseWriter
	status int
}

// WriteHeader sends the status, and notes it for the metrics. It does not note an informational one (1xx), because the
// final status follows.
func (w *statusRecorder) WriteHeader(status int) {
	if status >= http.StatusOK {
		w.status = status
	}
	w.ResponseWriter.WriteHeader(status)
}

// Unwrap returns the original writer, so that an http.ResponseController can flush an event stream through the
// recorder.
func (w *statusRecorder) Unwrap() http.ResponseWriter { return w.ResponseWriter }
