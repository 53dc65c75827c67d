package acls

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const jobs = `jobs:
  - {name: tick, cluster: cluster-a, schedule: "@every 1s", command: ["true"]}
  - {name: fails, cluster: cluster-a, schedule: "@every 1s", command: ["false"], notify: [{when: [failing], to: hook}]}
`

// patience limits the time of each step.
const patience = 3 * time.Minute

// world is a broker that refuses everything that was not granted.
type world struct {
	t     *testing.T
	kafka *kafkatest.Cluster
	dir   string
	bin   string
}

// as returns a belfry that connects as the user.
func (w *world) as(user string) *site.Site {
	s := &site.Site{Bin: w.bin, Dir: w.dir, Env: append(os.Environ(),
		"TMPDIR="+w.dir, "BELFRY_BROKERS="+strings.Join(w.kafka.Brokers(), ","), "BELFRY_SASL_MECHANISM=PLAIN",
		"BELFRY_SASL_USER="+user, "BELFRY_SASL_PASSWORD="+user, "BELFRY_CREATE_TOPICS=false", "BELFRY_LOG_FORMAT=text")}
	w.t.Cleanup(s.Stop)
	return s
}

func (w *world) grant(role, user string, args ...string) {
	w.t.Helper()
	_, err := w.as(kafkatest.Admin).Run(w.t.Context(), append([]string{"acls", role, "--principal", "User:" + user, "--apply"}, args...)...)
	require.NoError(w.t, err)
}

// may lets a user write to a topic and returns the error.
func (w *world) may(user, topic string) error {
	w.t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(w.kafka.Brokers()...), kgo.SASL(plain.Auth{User: user, Pass: user}.AsMechanism()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(0))
	require.NoError(w.t, err)
	defer cl.Close()
	ctx, cancel := context.WithTimeout(w.t.Context(), patience)
	defer cancel()
	return cl.ProduceSync(ctx, &kgo.Record{Topic: topic, Key: []byte("x"), Value: []byte("x")}).FirstErr()
}

// TestLeastRights checks the rights that belfry acls grants. With them, a job
// runs and people can see it. Without them, or with the rights of another role,
// nothing works.
func TestLeastRights(t *testing.T) {
	if os.Getenv("BELFRY_TEST_ACLS") == "" {
		t.Skip("SKIPPED: BELFRY_TEST_ACLS=1 starts a Kafka with an authorizer")
	}
	bin, err := site.Binary(t.Context(), t.TempDir())
	require.NoError(t, err)
	for _, version := range []string{kafkatest.Latest, kafkatest.ZooKeeper, kafkatest.Oldest} {
		t.Run(version, func(t *testing.T) { leastRights(t, bin, version) })
	}
}

func leastRights(t *testing.T, bin, version string) {
	dir := t.TempDir()
	users := []string{"scheduler", "worker", "sender", "server", "operator", "nobody"}
	w := &world{t: t, dir: dir, bin: bin, kafka: kafkatest.Run(t, kafkatest.Options{Version: version, Brokers: 1, Users: users})}
	file := filepath.Join(dir, "jobs.yaml")
	require.NoError(t, os.WriteFile(file, []byte(jobs), 0o600))
	_, err := w.as(kafkatest.Admin).Run(t.Context(), "topics", "create", "--clusters", "cluster-a,cluster-b")
	require.NoError(t, err)

	_, err = w.as("operator").Run(t.Context(), "jobs")
	require.Error(t, err, "nobody granted anything yet")

	w.grant("scheduler", "scheduler")
	w.grant("worker", "worker", "--cluster", "cluster-a")
	w.grant("server", "server")
	w.grant("operator", "operator")
	operator := w.as("operator")
	w.until("apply", func() error { _, err := operator.Run(t.Context(), "apply", "-f", file); return err })
	_, err = w.as("scheduler").Start("s-1", "scheduler")
	require.NoError(t, err)
	_, err = w.as("worker").Start("w-1", "worker", "--cluster", "cluster-a")
	require.NoError(t, err)
	w.until("runs that succeed", func() error {
		out, err := operator.Run(t.Context(), "explain", "tick", "-o", "json")
		if err == nil && !strings.Contains(out, "succeeded") {
			err = errors.New("none yet: " + out)
		}
		return err
	})
	for _, args := range [][]string{{"jobs"}, {"members"}, {"topics", "list"}, {"pause", "tick"}, {"resume", "tick"}, {"run", "tick"}, {"dead"}} {
		_, err := operator.Run(t.Context(), args...)
		require.NoError(t, err, args)
	}
	if version != kafkatest.Oldest {
		w.messages()
	}
	w.timers(operator, "of-the-operator")
	w.discardsWithEarlierRights(operator)
	w.serve()
	_, err = operator.Run(t.Context(), "delete", "edited")
	require.NoError(t, err)

	// The topics to which each user may write.
	topics := []string{
		"jobs", "commands", "events", "state", "members", "control", "audit", "access", "notices", "dead", "timers", "timer-state",
		"runs.cluster-a", "retries.cluster-a", "dead.cluster-a", "output.cluster-a",
		"runs.cluster-b", "retries.cluster-b", "dead.cluster-b", "output.cluster-b",
	}
	may := map[string][]string{
		"scheduler": {
			"events", "state", "members", "control", "notices", "dead", "runs.cluster-a", "retries.cluster-a", "dead.cluster-a",
			"runs.cluster-b", "retries.cluster-b", "dead.cluster-b", "timer-state",
		},
		"worker":   {"events", "members", "dead.cluster-a", "output.cluster-a"},
		"server":   {"jobs", "commands", "audit", "access", "notices", "dead", "timers"},
		"operator": {"jobs", "commands", "audit", "timers"},
		"nobody":   nil,
	}
	for user, allowed := range may {
		for _, topic := range topics {
			err := w.may(user, "belfry."+topic)
			if slices.Contains(allowed, topic) {
				require.NotErrorIs(t, err, kerr.TopicAuthorizationFailed, "%s on %s", user, topic)
				continue
			}
			require.ErrorIs(t, err, kerr.TopicAuthorizationFailed, "%s on %s", user, topic)
		}
	}
}

// serve starts a server and has people without any right in Kafka change things
// through it. It also delivers a notice.
func (w *world) serve() {
	w.t.Helper()
	told := make(chan struct{}, 100)
	hook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { told <- struct{}{} }))
	w.t.Cleanup(hook.Close)
	targets := filepath.Join(w.dir, "targets.yaml")
	require.NoError(w.t, os.WriteFile(filepath.Join(w.dir, "secret"), []byte("sixteen bytes and more"), 0o600))
	require.NoError(w.t, os.WriteFile(targets, []byte("targets: {hook: {kind: webhook, url: "+hook.URL+", secret_file: secret}}\nallow: [127.0.0.1]\n"), 0o600))
	token, err := w.as(kafkatest.Admin).Run(w.t.Context(), "token", "create", "ann", "--role", "admin")
	require.NoError(w.t, err)
	url := fmt.Sprintf("http://127.0.0.1:%d", site.FreePort(w.t))
	_, err = w.as("server").Start("server-1", "server", "--http", strings.TrimPrefix(url, "http://"), "--data", filepath.Join(w.dir, "server"), "--notices", targets)
	require.NoError(w.t, err)

	people := w.as("nobody")
	people.Env = append(people.Env, "BELFRY_SERVER="+url, "BELFRY_TOKEN="+strings.TrimSpace(token))
	w.until("an answer of the server", func() error { _, err := people.Run(w.t.Context(), "jobs"); return err })
	for _, args := range [][]string{{"run", "tick"}, {"pause", "tick"}, {"resume", "tick"}, {"token", "create", "bob", "--role", "viewer"}} {
		_, err := people.Run(w.t.Context(), args...)
		require.NoError(w.t, err, args)
	}
	w.timers(people, "through-the-server")
	edit, err := http.NewRequestWithContext(w.t.Context(), http.MethodPut, url+"/api/v1/jobs/edited",
		strings.NewReader(`{"name":"edited","cluster":"cluster-a","command":["true"],"schedule":"@daily"}`))
	require.NoError(w.t, err)
	edit.Header = http.Header{"Authorization": {"Bearer " + strings.TrimSpace(token)}, "If-None-Match": {"*"}, "Content-Type": {"application/json"}}
	answer, err := new(http.Client).Do(edit)
	require.NoError(w.t, err)
	require.NoError(w.t, answer.Body.Close())
	require.Equal(w.t, http.StatusCreated, answer.StatusCode)
	select {
	case <-told:
	case <-time.After(patience):
		require.Fail(w.t, "no notice was delivered")
	}
	w.until("the result of the notice", func() error {
		out, err := w.as("operator").Run(w.t.Context(), "notices")
		if err == nil && !strings.Contains(out, "delivered") {
			err = errors.New("none yet: " + out)
		}
		return err
	})
	out, err := w.as("operator").Run(w.t.Context(), "doctor", "--server", url)
	require.ErrorContains(w.t, err, "checks found a problem") // there is one of each
	require.Contains(w.t, out, "ok     server "+url)
	require.Contains(w.t, out, "ok     notices")
}

func (w *world) until(what string, try func() error) {
	w.t.Helper()
	for deadline := time.Now().Add(patience); ; {
		err := try()
		if err == nil {
			return
		}
		require.True(w.t, time.Now().Before(deadline), "%s: not within %s: %v", what, patience, err)
		select {
		case <-w.t.Context().Done():
		case <-time.After(500 * time.Millisecond):
		}
	}
}
