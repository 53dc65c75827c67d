package kubernetes

import (
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/executors"
)

func executorFor(t *testing.T, api http.HandlerFunc) *Executor {
	server := httptest.NewServer(api)
	t.Cleanup(server.Close)
	e, err := New(t.Context(), Options{Kubeconfig: kubeconfigFor(t, server.URL)}, hostWith(""))
	require.NoError(t, err)
	t.Cleanup(func() { _ = e.Close() })
	return e
}

// TestHowAnAttemptEnds has the API server go through states, one for each poll. The last one stays.
func TestHowAnAttemptEnds(t *testing.T) {
	const (
		running     = `{"metadata": {"name": "p"}, "status": {"phase": "Running"}}`
		terminating = `{"metadata": {"name": "p", "deletionTimestamp": "2026-01-02T03:00:00Z"}, "status": {"phase": "Running", "containerStatuses": [{}]}}`
		creating    = `{"status": {"phase": "Pending", "containerStatuses": [{"name": "c", "state": {"waiting": {"reason": "ContainerCreating"}}}]}}`
		stuck       = "pod p has not ended"
	)
	with := func(kind, reason string) string {
		return `{"metadata": {"uid": "u"}, "status": {"conditions": [{"type": "` + kind + `", "status": "True", "reason": "` + reason + `"}]}}`
	}
	type state struct{ job, pod string }
	for name, c := range map[string]struct {
		states            []state
		timeout, stopWait time.Duration
		want, note        string
	}{
		"timeout on a lost node":   {states: []state{{with("FailureTarget", "DeadlineExceeded"), terminating}}, want: "timed_out ", note: stuck},
		"lost node":                {states: []state{{with("FailureTarget", "BackoffLimitExceeded"), terminating}}, want: "lost evicted", note: stuck},
		"success policy":           {states: []state{{with("SuccessCriteriaMet", "SuccessPolicy"), terminating}}, want: "succeeded ", note: stuck},
		"no Job controller":        {states: []state{{runningJob, running}}, timeout: time.Millisecond, want: "timed_out ", note: stuck},
		"deleted pod exits with 0": {states: []state{{runningJob, terminating}, {completeJob, ""}}, want: "lost evicted", note: podDeleted},
		"deleted Job":              {states: []state{{"", terminating}, {"", terminating}, {"", ""}}, stopWait: time.Hour, want: "lost job_deleted"},
		"orphaned pod":             {states: []state{{"", running}, {"", running}, {"", running}, {"", ""}}, want: "lost job_deleted"},
		"failed before its pod ends": {
			states: []state{{with("Failed", ""), terminating}, {with("Failed", ""), ""}}, stopWait: time.Hour, want: "lost evicted",
		},
		"timeout while pending": {
			states: []state{{runningJob, creating}, {runningJob, ""}, {with("Failed", "DeadlineExceeded"), ""}},
			want:   "timed_out ", note: "container c: ContainerCreating; configmap x not found",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var polls atomic.Int32
			e := executorFor(t, func(w http.ResponseWriter, r *http.Request) {
				now, name := c.states[min(int(polls.Load()), len(c.states)-1)], path.Base(r.URL.Path)
				answer := map[string]string{
					"v1": "{}", "suspended": `{"spec": {"suspend": true}}`, "jobs": runningJob, "belfry-r1-2": now.job,
					"pods": `{"items": [` + now.pod + `]}`, "events": `{"items": [{"message": "configmap x not found"}]}`,
				}[name]
				if name == "pods" {
					polls.Add(1)
				}
				if answer == "" {
					w.WriteHeader(http.StatusNotFound)
				}
				_, _ = io.WriteString(w, answer)
			})
			a := attemptOf("suspended")
			a.Timeout, e.stopWait = c.timeout, c.stopWait
			var out strings.Builder
			o := e.Run(t.Context(), a, func(_ string, p []byte) { out.Write(p) })
			require.Equal(t, c.want, string(o.State)+" "+o.Reason)
			require.Contains(t, out.String(), c.note)
			require.GreaterOrEqual(t, int(polls.Load()), len(c.states), "it ended before its pod")
		})
	}
}

func TestExpiredCredentials(t *testing.T) {
	t.Parallel()
	var expired atomic.Bool
	api := &apiServer{}
	e := executorFor(t, func(w http.ResponseWriter, r *http.Request) {
		if expired.Load() {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		api.ServeHTTP(w, r)
	})
	executors.TestOutage(t, e, attemptOf("suspended"), func() { expired.Store(true) }, func() { expired.Store(false) })
}

func TestRetryAfter(t *testing.T) {
	var requests atomic.Int32
	e := executorFor(t, func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		w.Header().Set("Retry-After", "86400")
		w.WriteHeader(http.StatusTooManyRequests)
	})
	require.True(t, hasCode(e.client.get(t.Context(), "/other", nil), http.StatusTooManyRequests))
	require.EqualValues(t, 1, requests.Load())
	require.LessOrEqual(t, e.client.pause(), maxRetryAfter)
	require.NoError(t, e.Health())
}
