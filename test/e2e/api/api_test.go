package api

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// pythonVariable names the folder that contains openapi-python-client and
// schemathesis.
const pythonVariable = "BELFRY_TEST_PYTHON"

// brokersVariable names the brokers of a real Kafka to use instead of the embedded
// one.
const brokersVariable = "BELFRY_TEST_BROKERS"

// tool returns the path of a program in this folder. It skips the test if the
// program is missing.
func tool(t *testing.T, name string) string {
	t.Helper()
	path := filepath.Join(os.Getenv(pythonVariable), name)
	if _, err := os.Stat(path); os.Getenv(pythonVariable) == "" || err != nil {
		t.Skipf("NOTHING WAS TESTED: %s is not there. python3 -m venv venv && venv/bin/pip install "+
			"openapi-python-client==0.29.1 schemathesis==4.32.5 ruff, and %s=venv/bin", name, pythonVariable)
	}
	return path
}

// world is a Belfry with a server.
type world struct {
	t      *testing.T
	dir    string
	belfry string
	env    []string
	url    string
	token  string
}

const jobFile = `
jobs:
  - name: backup
    command: echo done
  - name: often
    schedule: "@every 20s"
    command: exit 3
    env: {KEY: s3cret}
`

func newWorld(t *testing.T) *world {
	t.Helper()
	w := &world{t: t, dir: t.TempDir()}
	var err error
	w.belfry, err = site.Binary(t.Context(), w.dir)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(w.dir, "jobs.yaml"), []byte(jobFile), 0o600))
	serving := site.FreeAddress(t)
	w.url = "http://" + serving
	w.runJobs()
	for _, job := range []string{"backup", "often"} {
		w.until(func() bool { return w.command("next", job).Run() == nil })
	}
	w.start("server", "--http", serving, "--data", "server", "--name", "server")
	made, err := w.command("token", "create", "test", "--role", "admin").Output()
	require.NoError(t, err)
	w.token = strings.TrimSpace(string(made))
	w.until(func() bool { // until the server is ready and knows the token
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, w.url+"/api/v1/me", nil)
		require.NoError(t, err)
		r.Header.Set("Authorization", "Bearer "+w.token)
		a, err := new(http.Client).Do(r)
		if err != nil {
			return false
		}
		_ = a.Body.Close() // only the status matters
		return a.StatusCode == http.StatusOK
	})
	return w
}

// runJobs starts what runs jobs: a scheduler and a worker on the brokers of
// BELFRY_TEST_BROKERS, with topics of their own, or else belfry up.
func (w *world) runJobs() {
	w.t.Helper()
	w.env = append(os.Environ(), "HOME="+w.dir, "BELFRY_WAIT=30s")
	if brokers := os.Getenv(brokersVariable); brokers != "" {
		w.env = append(w.env, "BELFRY_BROKERS="+brokers, fmt.Sprintf("BELFRY_PREFIX=api%d.", time.Now().UnixNano()))
		w.run(nil, w.belfry, "topics", "create")
		w.start("scheduler", "--jobs", "jobs.yaml", "--name", "scheduler")
		w.start("worker", "--cluster", "cluster-a", "--name", "worker")
		return
	}
	broker := site.FreeAddress(w.t)
	w.env = append(w.env, "BELFRY_BROKERS="+broker)
	w.start("up", "--listen", broker, "--http", "", "--jobs", "jobs.yaml", "--dir", "data", "-q")
}

func (w *world) command(args ...string) *exec.Cmd {
	c := exec.CommandContext(w.t.Context(), w.belfry, args...)
	c.Dir, c.Env = w.dir, w.env
	return c
}

// start starts a role until the end of the test.
func (w *world) start(args ...string) {
	w.t.Helper()
	ctx, cancel := context.WithCancel(context.WithoutCancel(w.t.Context()))
	c := exec.CommandContext(ctx, w.belfry, args...)
	c.Dir, c.Env = w.dir, w.env
	c.Cancel = func() error { return c.Process.Signal(os.Interrupt) }
	c.WaitDelay = 30 * time.Second
	var log bytes.Buffer
	c.Stdout, c.Stderr = &log, &log
	require.NoError(w.t, c.Start())
	w.t.Cleanup(func() {
		cancel()
		_ = c.Wait() // it was interrupted
		if w.t.Failed() {
			w.t.Log(log.String())
		}
	})
}

func (w *world) until(come func() bool) {
	w.t.Helper()
	require.Eventually(w.t, come, time.Minute, 100*time.Millisecond)
}

// document returns the OpenAPI document of the server.
func (w *world) document() string {
	w.t.Helper()
	r, err := http.NewRequestWithContext(w.t.Context(), http.MethodGet, w.url+"/api/v1/openapi.json", nil)
	require.NoError(w.t, err)
	r.Header.Set("Authorization", "Bearer "+w.token)
	a, err := new(http.Client).Do(r)
	require.NoError(w.t, err)
	body, err := io.ReadAll(a.Body)
	require.NoError(w.t, err)
	require.NoError(w.t, a.Body.Close())
	path := filepath.Join(w.dir, "openapi.json")
	require.NoError(w.t, os.WriteFile(path, body, 0o600))
	return path
}

// run runs a program and requires that it succeeds.
func (w *world) run(env []string, name string, args ...string) string {
	w.t.Helper()
	c := exec.CommandContext(w.t.Context(), name, args...)
	c.Dir, c.Env = w.dir, append(w.env, env...)
	out, err := c.CombinedOutput()
	require.NoError(w.t, err, "%s", out)
	return string(out)
}

// TestAClientIsGenerated generates a client from the document and runs a job
// with it.
func TestAClientIsGenerated(t *testing.T) {
	generator := tool(t, "openapi-python-client")
	w := newWorld(t)
	said := w.run(nil, generator, "generate", "--path", w.document(), "--output-path", "client", "--meta", "none", "--overwrite")
	require.NotContains(t, said, "ERROR")
	client := filepath.Join(w.dir, "lib")
	require.NoError(t, os.MkdirAll(client, 0o700))
	require.NoError(t, os.Rename(filepath.Join(w.dir, "client"), filepath.Join(client, "belfry_client")))
	example := repo.Path(t, "examples/client-python/example.py")
	out := w.run([]string{"PYTHONPATH=" + client, "BELFRY_SERVER=" + w.url, "BELFRY_TOKEN=" + w.token},
		filepath.Join(os.Getenv(pythonVariable), "python"), example, "backup")
	require.Contains(t, out, "succeeded")
}

// TestSchemathesisFindsNothing checks that the document describes all answers
// of the server.
//
// It leaves out two checks. A valid body may be refused, because no schema can
// express whether a job exists or which version of it the client has seen. And
// after ten failed logins, an address gets 429 instead of 401; package api
// tests each operation without a principal.
func TestSchemathesisFindsNothing(t *testing.T) {
	st := tool(t, "schemathesis")
	w := newWorld(t)
	out := w.run(nil, st, "run", w.document(), "--url", w.url+"/api/v1", "-H", "Authorization: Bearer "+w.token,
		"--exclude-checks", "positive_data_acceptance,ignored_auth", "--exclude-operation-id", "follow-events", "--exclude-operation-id", "get-logs",
		"--exclude-operation-id", "revoke-token", "--phases", "examples,coverage,fuzzing", "--max-examples", "5", "--rate-limit", "40/s", "-w", "1", "--seed", "1")
	// It also warns of operations for which it made up no job or run that exists.
	cases := regexp.MustCompile(`(\d+) generated, (\d+) passed`).FindStringSubmatch(out)
	require.NotNil(t, cases, "%s", out)
	require.Equal(t, cases[1], cases[2], "%s", out)
}
