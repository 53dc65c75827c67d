package compat

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// hookJobs has a job that exits with the code that a delivery names.
const hookJobs = `
  - name: deploy
    timers: {rate: 1/s}
    params: {code: {type: string, required: true}}
    command: 'echo $BELFRY_TIMER_KEY >>deployed; exit $BELFRY_PARAM_CODE'
    retries: 3
    exit_codes: {succeed: [24], no_retry: [2]}
    notify: [{when: [succeeded, failed], to: chat}]
`

const (
	hookSecret = "0123456789abcdef0123456789abcdef"
	hooksFile  = `
hooks:
  push: {job: deploy, scheme: token, secret_file: push.secret, match: {/ref: main}, params: {code: /code}, rate: 50}
`
	targetsFile = `
targets:
  chat: {kind: webhook, url_file: chat-url, max_text: 2000, body: {content: "{job} {when}"}}
notify_hosts: [chat]
allow: [127.0.0.1]
`
)

// TestUpgradeWithHooks kills a release that has run one delivery of a webhook and holds two more.
// This tree's binary continues with the same files of hooks and targets.
func TestUpgradeWithHooks(t *testing.T) {
	t.Parallel()
	for _, r := range sampledReleases() {
		if !r.Hooks {
			continue
		}
		t.Run(r.Commit, func(t *testing.T) {
			t.Parallel()
			old, c := released(t, r), newFolder(t)
			chat := newChat(t)
			c.write("chat-url", chat.url)
			c.write("push.secret", hookSecret)
			c.serverFlags = []string{"--hooks", c.write("hooks.yaml", hooksFile), "--notices", c.write("targets.yaml", targetsFile)}
			c.start(old)
			apply := []string{"apply", "-f", c.jobFile(hookJobs)}
			c.belfry(apply...)
			c.deliver("first", 24)
			c.awaitSettledNotices(1)
			c.belfry("pause", "deploy")
			c.await("the pause", func() bool { return query[[]jobInfo](c, "jobs", "deploy")[0].Paused })
			c.deliver("second", 24)
			c.deliver("third", 2)
			c.await("the timers", func() bool { return len(query[[]timerInfo](c, "timer", "list", "deploy")) == 2 })
			c.kill()

			c.start(current())
			require.NotRegexp(t, `(?m)^[-+~] `, c.belfry(apply...), "the same job file changes nothing")
			c.deliver("first", 24) // a repetition, which must not run
			c.deliver("fourth", 0)
			resumed := time.Now()
			c.belfry("resume", "deploy")
			c.awaitSettledNotices(4)
			require.Greater(t, c.modified("deployed").Sub(resumed), time.Second, "the rate spaces three attempts")
			require.ElementsMatch(t, []string{"push:first", "push:second", "push:third", "push:fourth"}, strings.Fields(c.read("deployed")))
			require.Equal(t, map[string]int{"deploy succeeded": 3, "deploy failed": 1}, chat.received())
			c.requireAllReadable()
		})
	}
}

// deliver sends a delivery to the hook until the server accepts it.
func (c *cluster) deliver(id string, exitCode int) {
	c.t.Helper()
	body := fmt.Sprintf(`{"ref": "main", "code": "%d"}`, exitCode)
	c.await("the hook to accept "+id, func() bool {
		req, err := http.NewRequestWithContext(c.t.Context(), http.MethodPost, "http://"+c.http+"/hooks/push", strings.NewReader(body))
		require.NoError(c.t, err)
		req.Header.Set("Authorization", "Bearer "+hookSecret)
		req.Header.Set("Idempotency-Key", id)
		resp, err := (&http.Client{Timeout: patience}).Do(req)
		require.NoError(c.t, err)
		require.NoError(c.t, resp.Body.Close())
		return resp.StatusCode == http.StatusAccepted
	})
}

// awaitSettledNotices waits until n deliveries of notices are recorded.
func (c *cluster) awaitSettledNotices(n int) {
	c.t.Helper()
	c.await("the delivery of notices", func() bool {
		settled := 0
		for _, notice := range query[[]struct{ Settled map[string]any }](c, "notices", "list") {
			settled += len(notice.Settled)
		}
		return settled >= n
	})
}

// modified returns when a file in the test's folder was last written.
func (c *cluster) modified(name string) time.Time {
	c.t.Helper()
	info, err := os.Stat(c.path(name))
	require.NoError(c.t, err)
	return info.ModTime()
}

// chatServer is the target of notices in targetsFile.
type chatServer struct {
	url string

	mu     sync.Mutex
	counts map[string]int
}

func newChat(t *testing.T) *chatServer {
	t.Helper()
	chat := &chatServer{counts: map[string]int{}}
	server := httptest.NewServer(chat)
	t.Cleanup(server.Close)
	chat.url = server.URL
	return chat
}

func (s *chatServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var message map[string]string
	if err := json.NewDecoder(r.Body).Decode(&message); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts[message["content"]]++
}

// received returns how often each message has arrived.
func (s *chatServer) received() map[string]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.counts)
}
