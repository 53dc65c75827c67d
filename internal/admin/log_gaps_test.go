package admin_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/output"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// header returns a header of the answer to a GET.
func (b *backends) header(path, name string) string {
	b.t.Helper()
	r, err := http.NewRequestWithContext(b.t.Context(), http.MethodGet, b.url+path, nil)
	require.NoError(b.t, err)
	got, err := new(http.Client).Do(r)
	require.NoError(b.t, err)
	require.NoError(b.t, got.Body.Close())
	require.Equal(b.t, http.StatusOK, got.StatusCode, path)
	return got.Header.Get(name)
}

func TestViewsSayThatTheStartOfALogHasExpired(t *testing.T) {
	b := newBackends(t)
	b.define(hourly("a", "east"))
	r := b.died("a", 5)
	value, err := topic.EncodeOutput(run.Output{Run: r.ID, Attempt: 1, Fence: 1, Seq: 7, At: b.now, Stream: "stdout", Data: []byte("end\n"), Last: true})
	b.putAt(b.kafka.Topics.Names.Output("east"), 0, string(r.ID), value, err)
	b.readers()

	path := "/runs/" + string(r.ID)
	require.Equal(t, "its beginning", b.header(path+"/lines?text=x", "Belfry-Missing"))
	require.Contains(t, b.header("/api/v1"+path+"/logs", "Warning"), output.StartExpired)
	_, body := b.send(http.MethodGet, path+"/log?notes=1", "")
	require.Contains(t, body, output.StartExpired+"]\nend\n")
}

func TestAPISaysThatAListIsPartial(t *testing.T) {
	b := newBackends(t)
	b.define(hourly("a", "east"))
	older, newer := b.died("a", 9), b.died("a", 5)
	b.readers()

	from, to := older.Due.Add(-time.Second).Format(time.RFC3339), newer.Due.Format(time.RFC3339)
	for _, path := range []string{"/api/v1/ledger?since=" + from, "/api/v1/jobs/a/explain?from=" + from + "&to=" + to} {
		require.Equal(t, "false", b.header(path, "Belfry-More"))
		require.Equal(t, "true", b.header(path+"&limit=1", "Belfry-More"))
		_, body := b.send(http.MethodGet, path+"&limit=1", "")
		require.Contains(t, body, newer.ID)
		require.NotContains(t, body, older.ID)
	}
	_, body := b.send(http.MethodGet, "/api/v1/runs?text=x", "")
	require.Contains(t, body, "only the last 64 KiB")
}
