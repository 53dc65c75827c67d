package actions

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// TestServerAnswersLikeTheFake runs the suite of client/belfrytest against a real server.
func TestServerAnswersLikeTheFake(t *testing.T) {
	t.Parallel()
	w, server, up := newUpWorld(t)
	up()
	w.belfry("apply", "-f", repo.Path(t, "client/belfrytest/testdata/jobs.yaml"))
	w.testClient(server, "./belfrytest")
}

// testClient runs TestOnServer of a package of the client's module.
func (w *world) testClient(server, pkg string) {
	t := w.t
	t.Helper()
	token, err := w.Run(t.Context(), "token", "create", "tester", "--role", "editor")
	require.NoError(t, err)
	w.awaitAnswer(http.MethodGet, server+"/readyz", `"ready":true`)
	test := exec.CommandContext(t.Context(), "go", "test", "-C", repo.Path(t, "client"), "-vet=off", "-count=1", "-v", "-run", "OnServer", pkg)
	test.Env = append(os.Environ(), "BELFRY_TEST_SERVER=http://"+server, "BELFRY_TEST_TOKEN="+strings.Fields(token)[0])
	out, err := test.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "--- PASS: TestOnServer")
}

// TestEachEventStartsOneRun kills examples/events again and again while events with the same key arrive.
func TestEachEventStartsOneRun(t *testing.T) {
	t.Parallel()
	const rounds, perRound = 5, 6
	program, journal := filepath.Join(t.TempDir(), "events"), filepath.Join(t.TempDir(), "journal")
	out, err := exec.CommandContext(t.Context(), "go", "build", "-C", repo.Path(t, "examples/events"), "-o", program).CombinedOutput()
	require.NoError(t, err, "%s", out)
	jobs, err := os.ReadFile(repo.Path(t, "examples/events/jobs.yaml"))
	require.NoError(t, err)
	w, _, up := newUpWorld(t)
	up()
	require.NoError(t, w.Apply(t.Context(), "jobs.yaml", strings.TrimSpace(string(jobs))+" >> "+journal+"\n"))
	w.belfry("topics", "create", "--timers", "--topic", "orders")
	secret, err := os.ReadFile(w.Kafka.SASL.PasswordFile)
	require.NoError(t, err)
	cl, err := w.Kafka.Client(kgo.DefaultProduceTopic("orders"))
	require.NoError(t, err)
	defer cl.Close()

	var want []string
	order := func() {
		r, err := cl.ProduceSync(t.Context(), kgo.KeyStringRecord("customer", strings.Repeat("x", 2000))).First()
		require.NoError(t, err)
		want = append(want, fmt.Sprintf("shipping the order at %d/%d", r.Partition, r.Offset))
	}
	shipped := func() []string {
		text, _ := os.ReadFile(journal) // it is missing until the first run
		return strings.FieldsFunc(string(text), func(c rune) bool { return c == '\n' })
	}
	for round := range rounds {
		cmd := exec.CommandContext(t.Context(), program, "-brokers", w.Kafka.Brokers[0])
		cmd.Env, cmd.Stderr = []string{"KAFKA_USER=" + broker.User, "KAFKA_PASSWORD=" + strings.TrimSpace(string(secret))}, t.Output()
		require.NoError(t, cmd.Start())
		order()
		site.Await(t, patience, "the runs of all orders", func() bool { return len(shipped()) >= len(want) })
		for i := 0; round < rounds-1 && i < perRound; i++ {
			order()
		}
		require.NoError(t, cmd.Process.Kill())
		require.Error(t, cmd.Wait())
	}
	require.ElementsMatch(t, want, shipped())
}
