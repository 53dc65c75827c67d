package container

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestCPUTimesLeavesOutContainersThatDoNotRun(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "s")
	listener, err := new(net.ListenConfig).Listen(t.Context(), "unix", socket)
	require.NoError(t, err)
	server := &httptest.Server{Listener: listener, Config: &http.Server{ReadHeaderTimeout: time.Minute}}
	server.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasSuffix(r.URL.Path, "/running/stats"):
			_, _ = io.WriteString(w, `{"read":"2026-11-21T10:00:00Z","cpu_stats":{"cpu_usage":{"total_usage":1500000000}}}`+"\n")
		case strings.HasSuffix(r.URL.Path, "/removed/stats"):
			http.NotFound(w, r)
		default:
			_, _ = io.WriteString(w, "{}")
		}
	})
	server.Start()
	defer server.Close()

	var e Executor
	e.engine, err = newEngine(socket)
	require.NoError(t, err)
	for _, name := range []string{"running", "created", "removed"} {
		e.inUse.Store(name, true)
	}
	require.Equal(t, map[string]time.Duration{"running": 1500 * time.Millisecond}, e.CPUTimes(t.Context()))
	require.NoError(t, e.engine.Close())
}
