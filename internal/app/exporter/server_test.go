package exporter

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/server/ingest"
)

// TestRequestsAreCounted: each request counts by its area and class; a stream can
// flush through the counter, and its length is no latency.
func TestRequestsAreCounted(t *testing.T) {
	m := NewServer(prometheus.NewRegistry(), func() ingest.Progress { return ingest.Progress{} })
	var flushed error
	h := m.Count(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/api/v1/events":
			w.Header().Set("Content-Type", "text/event-stream")
			flushed = http.NewResponseController(w).Flush()
		case "/nosuch":
			http.NotFound(w, r)
		}
	}))
	for _, path := range []string{"/api/v1/events", "/nosuch", "/static/site.css", "/jobs"} {
		h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil))
	}
	require.NoError(t, flushed)
	for labels, want := range map[[2]string]int{
		{"api", "2xx"}: 1, {"pages", "4xx"}: 1, {"files", "2xx"}: 1, {"pages", "2xx"}: 1, {"pages", "5xx"}: 0,
	} {
		require.Equal(t, want, int(testutil.ToFloat64(m.requests.WithLabelValues(labels[:]...))), labels)
	}
	require.Equal(t, 1, testutil.CollectAndCount(m.open))
	require.Zero(t, testutil.ToFloat64(m.open))
	families := prometheus.NewRegistry()
	families.MustRegister(m.seconds)
	got, err := families.Gather()
	require.NoError(t, err)
	require.EqualValues(t, 3, got[0].GetMetric()[0].GetHistogram().GetSampleCount())
}
