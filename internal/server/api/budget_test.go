package api_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/access"
)

func TestReadsBeyondTheBudgetAreRefused(t *testing.T) {
	w := newWorld(t)
	w.topics.Searches = scan.NewBudget(1, 10*time.Millisecond)
	w.settled()
	const list = "/api/v1/ledger?since=2000-01-01T00:00:00Z"
	viewer := as(access.Viewer)

	_, release, err := w.topics.Searches.Take(t.Context())
	require.NoError(t, err)
	for _, path := range []string{"/api/v1/states", "/api/v1/backfills", "/api/v1/chains/abcd", "/api/v1/jobs/a/explain?from=yesterday&to=now"} {
		got := w.ask(viewer, "GET", path, "")
		require.Equal(t, http.StatusServiceUnavailable, got.status, path)
		require.Equal(t, "2", got.header.Get("Retry-After"), path)
	}
	require.Equal(t, http.StatusOK, w.ask(viewer, "GET", list, "").status, "the history needs no turn")

	release()
	for range 2 { // each gives its turn back
		require.Equal(t, http.StatusOK, w.ask(viewer, "GET", "/api/v1/states", "").status)
	}
}
