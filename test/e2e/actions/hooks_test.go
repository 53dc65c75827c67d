package actions

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// TestRepeatedDeliveriesRunOnce sends each webhook twice, and kills `belfry up` while they arrive.
func TestRepeatedDeliveriesRunOnce(t *testing.T) {
	const deliveries, senders, secret = 1000, 8, "the secret of the sender"
	var mu sync.Mutex
	called := map[string]bool{}
	service := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		called[r.Header.Get("Belfry-Timer-Key")] = true
	}))
	defer service.Close()
	w, server, up := newUpWorld(t)
	hooks := filepath.Join(t.TempDir(), "hooks.yaml")
	require.NoError(t, os.WriteFile(hooks, []byte("hooks: {h: {job: call, scheme: token, secret_file: hooks.yaml.secret, rate: 1000}}"), 0o600))
	require.NoError(t, os.WriteFile(hooks+".secret", []byte(secret), 0o600))
	first := up("--hooks", hooks)
	require.NoError(t, w.Apply(t.Context(), "jobs.yaml", "jobs: [{name: call, timers: {}, retries: 3, retry_backoff: {initial: 1s}, on_lost: retry, http: {url: '"+service.URL+"'}}]"))

	deliver := func(id int64) {
		site.Await(t, patience, "an accepted delivery", func() bool {
			r, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+server+"/hooks/h", nil)
			r.Header = http.Header{"X-Gitlab-Token": {secret}, "Idempotency-Key": {fmt.Sprint(id)}}
			answer, err := service.Client().Do(r)
			return err == nil && answer.Body.Close() == nil && answer.StatusCode == http.StatusAccepted
		})
	}
	var sent atomic.Int64
	var sending sync.WaitGroup
	halfway := make(chan struct{})
	for range senders {
		sending.Go(func() {
			for n := sent.Add(1); n <= 2*deliveries; n = sent.Add(1) {
				if deliver(n % deliveries); n == deliveries {
					close(halfway)
				}
			}
		})
	}
	<-halfway
	first.Kill()
	up("--hooks", hooks)
	sending.Wait()
	deliver(deliveries) // it fires after all others
	site.Await(t, patience, "a call for each delivery", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return len(called) == deliveries+1
	})
	runs, err := w.Run(t.Context(), "runs", "call", "-n", "0", "-o", "json")
	require.NoError(t, err)
	require.Equal(t, deliveries+1, strings.Count(runs, `"timer_key"`))
}

// newUpWorld returns the address of the server of `belfry up`, and a function that starts it, always on the same data.
func newUpWorld(t *testing.T) (w *world, server string, up func(flags ...string) *site.Process) {
	dir, listen, server := t.TempDir(), fmt.Sprint("127.0.0.1:", site.FreePort(t)), fmt.Sprint("127.0.0.1:", site.FreePort(t))
	data := filepath.Join(dir, "data")
	w = newWorld(t, dir, kafka.Options{
		Brokers: []string{listen}, SASL: kafka.SASL{Mechanism: broker.Mechanism, User: broker.User, PasswordFile: broker.SecretIn(data)},
	}, 0, 0)
	return w, server, func(flags ...string) *site.Process {
		p, err := w.Up(append(flags, "--dir", data, "--listen", listen, "--http", server)...)
		require.NoError(t, err)
		w.awaitAnswer(http.MethodGet, server+"/readyz", `"ready":true`)
		return p
	}
}
