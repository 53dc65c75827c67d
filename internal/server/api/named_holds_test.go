package api_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/access"
)

// A deployment would otherwise go on with jobs that are not held.
func TestHoldingManyJobsFailsIfOneIsNotHeld(t *testing.T) {
	w := newWorld(t)
	w.put("a", "cluster-a", "{}")
	for body, status := range map[string]int{
		`{"name": "deploy", "jobs": ["a"]}`:                                  http.StatusAccepted,
		`{"name": "deploy", "jobs": ["a", "typo"]}`:                          http.StatusNotFound,
		`{"name": "deploy", "jobs": ["a"], "until": "2020-01-01T00:00:00Z"}`: http.StatusUnprocessableEntity,
	} {
		require.Equal(t, status, w.ask(as(access.Operator), http.MethodPost, "/api/v1/holds", body).status, body)
	}
}
