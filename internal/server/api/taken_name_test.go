package api_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/access"
)

// The advice to move a job into the scope is of no use if its definition is there already.
func TestRefusalOfAHiddenJobsName(t *testing.T) {
	w, shop := newWorld(t), as(access.Editor)
	shop.Scope.Labels = map[string]string{"team": "shop"}
	definition := func(team string) string { return `{"name":"a","command":["true"],"labels":{"team":"` + team + `"}}` }
	got := w.ask(as(access.Admin), "PUT", "/api/v1/jobs/a", definition("data"), "If-None-Match: *")
	require.Equal(t, http.StatusCreated, got.status, got.body)

	for team, want := range map[string]string{"shop": "Choose another name", "mail": "If the job is yours, give it"} {
		detail, _ := w.problem(w.ask(shop, "PUT", "/api/v1/jobs/a", definition(team), "If-None-Match: *"), http.StatusForbidden)
		require.Contains(t, detail, want)
		detail, _ = w.problem(w.ask(shop, "POST", "/api/v1/apply", `{"jobs":[`+definition(team)+`]}`), http.StatusForbidden)
		require.Contains(t, detail, want)
	}
}
