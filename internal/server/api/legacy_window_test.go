package api_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Release 0.4 stored an entry with start_deadline with a longer catch-up window than today's.
func TestPlanOfAFileKeepsALegacyWindow(t *testing.T) {
	w := newWorld(t)
	const yaml = "Content-Type: application/yaml"
	const file = "jobs:\n  - {name: a, cluster: cluster-a, schedule: '@hourly', start_deadline: 1m, command: 'true', env: {KEY: s3cret}}\n"
	applied := w.ask(as(access.Editor), "POST", "/api/v1/apply", file, yaml)
	require.Equal(t, http.StatusOK, applied.status, applied.body)
	stored, err := direct.NewReader(w.topics).Job(t.Context(), "a")
	require.NoError(t, err)
	stored.Job = stored.Job.WithLegacyWindow()
	value, err := topic.EncodeJob(stored)
	require.NoError(t, err)
	legacy := &kgo.Record{Topic: w.topics.Names.Jobs(), Partition: topic.Partition("a", w.topics.Shards), Key: []byte("a"), Value: value}
	require.NoError(t, w.topics.Client.ProduceSync(t.Context(), legacy).FirstErr())
	plan := func(who access.Principal, file string) string {
		planned := w.ask(who, "POST", "/api/v1/plan", file, yaml)
		require.Equal(t, http.StatusOK, planned.status, planned.body)
		return planned.body
	}

	require.Equal(t, "false", string(fieldOf(t, plan(as(access.Editor), file), "differs")))

	// Otherwise a viewer could try out values until the window is kept.
	right := plan(as(access.Viewer), file)
	wrong := plan(as(access.Viewer), strings.Replace(file, "s3cret", "guess", 1))
	require.Equal(t, strings.Contains(right, "catch_up"), strings.Contains(wrong, "catch_up"), "%s\n%s", right, wrong)
}
