package api_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/access"
)

func TestWrongTypesAreExplained(t *testing.T) {
	w, who := newWorld(t), as(access.Admin)
	for body, want := range map[string]string{
		`{"command":"echo hi"}`:                   "command must be an array, not a string",
		`{"command":["sleep",1]}`:                 "command.1 must be a string, not a number",
		`{"command":["true"],"env":["A=b"]}`:      "env must be an object, not an array",
		`{"command":["true"],"paused":"yes"}`:     "paused must be a boolean, not a string",
		`{"command":["true"],"max_parallel":"2"}`: "max_parallel must be a number, not a string",
		`{"command":["true"],"timeout_ms":"1h"}`:  "timeout_ms must be a number, not a string",
	} {
		detail, _ := w.problem(w.ask(who, "PUT", "/api/v1/jobs/a", body, "If-None-Match: *"), http.StatusUnprocessableEntity)
		require.Equal(t, want, detail)
	}
	detail, fields := w.problem(w.ask(who, "POST", "/api/v1/apply", `{"jobs":[{"name":"a","command":"true"}]}`), http.StatusUnprocessableEntity)
	require.Equal(t, "command must be an array, not a string", detail)
	require.Equal(t, []string{"body.command"}, fields)

	detail, _ = w.problem(w.ask(who, "POST", "/api/v1/apply", `{"jobs":[],"prune":"a"}`), http.StatusBadRequest)
	require.Equal(t, "the body is not a valid set of jobs: prune must be an array, not a string", detail)
}
