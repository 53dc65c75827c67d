package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/policy"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// apiServer stands in for Kubernetes, with at most one Job, which has no pod. It is for what a worker
// may send when; test/e2e/kubernetes has the tests on a real node.
type apiServer struct {
	mu     sync.Mutex
	job    string   // "" if there is none
	writes []string // the methods of the requests that change something
	// before is called with each request for a Job or CronJob. If it returns false, the connection is cut.
	before func(s *apiServer, r *http.Request) bool
}

const (
	runningJob  = `{"metadata": {"uid": "u"}}`
	completeJob = `{"metadata": {"uid": "u"}, "status": {"conditions": [{"type": "Complete", "status": "True"}]}}`
	stoppedJob  = `{"metadata": {"uid": "u", "annotations": {"belfry/stopped": "cancelled"}}, "status": {"conditions": [{"type": "Failed", "status": "True"}]}}`
)

func (s *apiServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.Method != http.MethodGet {
		s.writes = append(s.writes, r.Method)
	}
	if s.before != nil && strings.Contains(r.URL.Path, "jobs") && !s.before(s, r) {
		panic(http.ErrAbortHandler)
	}
	answer, code := "{}", http.StatusOK
	switch name := path.Base(r.URL.Path); {
	case name == "suspended" || name == "active":
		answer = fmt.Sprintf(`{"spec": {"suspend": %t}}`, name == "suspended")
	case name == "jobs" && s.job != "":
		code = http.StatusConflict
	case name == "jobs":
		s.job, answer = completeJob, runningJob
	case name == "unknown", name == "belfry-r1-2" && s.job == "":
		code = http.StatusNotFound
	case r.Method == http.MethodPatch:
		s.job = stoppedJob
	case name == "belfry-r1-2":
		answer = s.job
	}
	w.WriteHeader(code)
	_, _ = io.WriteString(w, answer)
}

func hostWith(kubeconfig string) executor.Host {
	h := executor.Host{Registry: prometheus.NewRegistry(), Log: slog.New(slog.DiscardHandler), Policy: &policy.Policy{Namespaces: []string{"db"}}}
	h.Settings.Kubernetes.Kubeconfig = kubeconfig
	return h
}

func kubeconfigFor(t *testing.T, url string) string {
	file := filepath.Join(t.TempDir(), "kubeconfig")
	text := `{current-context: c, contexts: [{name: c, context: {cluster: c}}], clusters: [{name: c, cluster: {server: "` + url + `"}}]}`
	require.NoError(t, os.WriteFile(file, []byte("---\n"+text), 0o600))
	return file
}

func TestRun(t *testing.T) {
	takeover := executor.Lease{Takeover: true, NotBefore: time.Now()}
	var frozen atomic.Bool
	for name, c := range map[string]struct {
		from, job, cancel string
		lease             executor.Lease
		before            func(*apiServer, *http.Request) bool

		want, writes string
	}{
		"created":         {want: "succeeded", writes: "POST"},
		"unknown CronJob": {from: "unknown", want: "failed there is no cronjob/unknown in namespace db"},
		"not suspended": {
			from: "active", want: "failed permanent cronjob/active in namespace db is not suspended, so it would run twice: set its spec.suspend to true",
		},
		"cancelled before":             {cancel: "cancelled", want: "cancelled cancelled"},
		"adopted, without its CronJob": {from: "unknown", job: completeJob, lease: takeover, want: "succeeded"},
		"adopted to be stopped":        {job: runningJob, lease: takeover, cancel: "cancelled", want: "cancelled cancelled", writes: "PATCH"},
		"never created before":         {lease: takeover, want: "succeeded", writes: "POST"},
		"taken over after the TTL":     {lease: executor.Lease{Takeover: true, NotBefore: time.Now().Add(-ttl)}, want: "lost job_deleted"},
		"left by a draining worker":    {job: runningJob, lease: takeover, cancel: "draining", want: "lost draining"},
		"frozen before the creation": {
			lease: executor.Lease{Expired: frozen.Load}, want: "lost out_of_touch",
			before: func(*apiServer, *http.Request) bool { frozen.Store(true); return true },
		},
		"the answer to the creation is lost": {want: "succeeded", writes: "POST", before: func(s *apiServer, r *http.Request) bool {
			if r.Method == http.MethodPost {
				s.job = completeJob
			}
			return r.Method != http.MethodPost
		}},
		"deleted by somebody": {want: "lost job_deleted", writes: "POST", before: func(s *apiServer, _ *http.Request) bool {
			s.job = ""
			return true
		}},
		"the API server goes away": {
			want: "lost engine_lost", writes: "POST", before: func(s *apiServer, _ *http.Request) bool { return s.job == "" },
		},
		"only requests for Jobs fail": {
			want: "failed requests to Kubernetes failed for 100ms", before: func(*apiServer, *http.Request) bool { return false },
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			api := &apiServer{job: c.job, before: c.before}
			server := httptest.NewServer(api)
			defer server.Close()
			e, err := New(t.Context(), Options{Kubeconfig: kubeconfigFor(t, server.URL), Patience: 100 * time.Millisecond}, hostWith(""))
			require.NoError(t, err)
			defer func() { _ = e.Close() }()
			ctx, cancel := context.WithCancelCause(t.Context())
			defer cancel(nil)
			if c.cancel != "" {
				cancel(errors.New(c.cancel))
			}
			a := attemptOf(cmp.Or(c.from, "suspended"))
			a.Lease = c.lease
			o := e.Run(ctx, a, func(string, []byte) {})
			if o.Permanent {
				o.Reason = run.ReasonPermanent
			}
			got, _, _ := strings.Cut(strings.Join(strings.Fields(string(o.State)+" "+o.Reason+" "+o.StartFailure), " "), ": Get")
			require.Equal(t, c.want, got)
			server.Close()
			require.Equal(t, c.writes, strings.Join(api.writes, " "))
		})
	}
}

func TestOpen(t *testing.T) {
	server := httptest.NewServer(&apiServer{})
	defer server.Close()
	file := kubeconfigFor(t, server.URL)
	t.Setenv("KUBECONFIG", file)
	e, err := Open(t.Context(), hostWith(""))
	require.NoError(t, err)
	require.Nil(t, e, "only its flags turn it on")

	e, err = Open(t.Context(), hostWith(file))
	require.NoError(t, err)
	a := attemptOf("suspended")
	a.Kubernetes.Namespace = "other"
	require.Contains(t, e.Run(t.Context(), a, nil).StartFailure, `namespaces: "other" is not listed`)

	h := hostWith(file)
	h.Policy = nil
	_, err = Open(t.Context(), h)
	require.ErrorContains(t, err, "--policy")

	_, err = Open(t.Context(), hostWith(file+".missing"))
	require.ErrorContains(t, err, "reading the kubeconfig "+file+".missing")

	require.NoError(t, os.WriteFile(file, nil, 0o600))
	_, err = Open(t.Context(), hostWith(file))
	require.ErrorContains(t, err, "has no current context")
}
