package client

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func serve(t *testing.T, h http.HandlerFunc) *Client {
	t.Helper()
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	c, err := New(Options{URL: server.URL})
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

// endless answers with start, and then repeats a text until the client has gone.
func endless(start, again string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		_, err := io.WriteString(w, start)
		for more := strings.Repeat(again, 10_000); err == nil; {
			_, err = io.WriteString(w, more)
		}
	}
}

func TestEndlessResponsesAreRefused(t *testing.T) {
	for again, want := range map[string]string{
		"{},": "more than 500000 entries", "[": "nested", " ": "an entry that is longer", `"` + strings.Repeat("x", 200) + `",`: "is longer than 67108864 bytes",
	} {
		_, err := serve(t, endless(`{"jobs":[`, again)).Reader().Jobs(t.Context(), jobs.Filter{})
		require.ErrorContains(t, err, want)
	}
	_, err := serve(t, endless(`{"jobs":[`, "{},")).Reader().JobStates(t.Context(), jobs.Filter{})
	require.ErrorContains(t, err, "more than 8000000 entries", "the states of a million jobs must fit")
	_, err = serve(t, endless("data: ", "x")).Reader().Follow(t.Context(), runs.Ref{ID: "r"}, 0, func(run.Output) error { return nil })
	require.EqualError(t, err, "the server sent a line of more than 1048576 bytes")
}

func TestEndlessListsAreRefused(t *testing.T) {
	for _, step := range []int{0, 1} {
		c := serve(t, func(w http.ResponseWriter, r *http.Request) {
			after, _ := strconv.Atoi(r.URL.Query().Get("after"))
			_, _ = io.WriteString(w, `{"jobs":[],"next":"`+strconv.Itoa(after+step)+`"}`)
		})
		_, err := c.Reader().Jobs(t.Context(), jobs.Filter{})
		require.ErrorContains(t, err, "does not end")
	}
}

func TestRateLimitIsWaitedFor(t *testing.T) {
	for retryAfter, want := range map[string]int32{"0.001": maxTries, "60": 1, "": 1} {
		var tries atomic.Int32
		_, err := serve(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Retry-After", retryAfter)
			if body, _ := io.ReadAll(r.Body); strings.Contains(string(body), "eu") {
				tries.Add(1)
			}
			w.WriteHeader(http.StatusTooManyRequests)
			_, _ = io.WriteString(w, `{"status":429,"detail":"too many requests"}`)
		}).Writer().Trigger(t.Context(), "a", requests.RunOptions{Params: map[string]string{"region": "eu"}})
		require.ErrorContains(t, err, "too many requests")
		require.Equal(t, want, tries.Load(), retryAfter)
	}
}
