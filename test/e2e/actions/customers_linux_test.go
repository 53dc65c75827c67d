package actions

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const customersPage = "docs/jobs/customers.md"

// TestJobForEachCustomer runs the application of the page with the page's token, policy and worker.
func TestJobForEachCustomer(t *testing.T) {
	t.Parallel()
	w, server, up := newUpWorld(t)
	w.Env = append(w.Env, "BELFRY_SECRET_SHOP=whsec_c2hvcC1zZWNyZXQ=", "BELFRY_SECRET_BANK=swordfish")
	up("--clusters", "cluster-a")
	token := w.setUpShopCluster()
	customer := w.startReports(server, token) + "/customers/17"

	w.awaitAnswer(http.MethodPut, customer+"?hour=6&zone=Europe/Berlin", "done")
	w.awaitAnswer(http.MethodPut, customer+"?hour=25", "schedule")
	output, err := w.follow("shop/reports/17")
	require.NoError(t, err)
	require.Contains(t, output, `sent the report of customer "17"`)
	w.awaitAnswer(http.MethodPost, customer+"/pause", "done")
	w.awaitAnswer(http.MethodPost, customer+"/resume", "done")
	w.awaitAnswer(http.MethodDelete, customer, "done")
	w.awaitAnswer(http.MethodDelete, customer, "no job")

	elsewhere, calls := serveElsewhere(t)
	trace := filepath.Join(t.TempDir(), "trace")
	for refusal, action := range map[string]string{
		"commands: ": fmt.Sprintf(`"command": ["/bin/sh", "-c", "echo > %s"]`, trace),
		"127.0.0.2":  fmt.Sprintf(`"http": {"url": %q}`, elsewhere),
		"secrets: ":  fmt.Sprintf(`"http": {"url": "http://%s", "secret_headers": {"Key": "bank"}}`, customer),
	} {
		name := "other-" + strings.Trim(refusal, ": ")
		require.Equal(t, http.StatusCreated, w.putJob(server, token, name, `{"cluster": "shop", `+action+`}`))
		_, err := w.follow(name)
		require.ErrorContains(t, err, refusal)
	}
	require.NoFileExists(t, trace)
	require.Zero(t, calls.Load())
	require.Equal(t, http.StatusForbidden, w.putJob(server, token, "outside", `{"cluster": "cluster-a", "command": ["true"]}`))
}

// setUpShopCluster starts the page's worker, for a shop on 127.0.0.1, and creates the page's token.
func (w *world) setUpShopCluster() (token string) {
	t := w.t
	t.Helper()
	file := filepath.Join(w.Dir, "policy.yaml")
	arguments := func(text string) []string {
		return strings.Fields(strings.ReplaceAll(repo.CodeBlock(t, customersPage, text), "policy.yaml", file))[1:]
	}
	policy := strings.ReplaceAll(repo.CodeBlock(t, customersPage, "addresses:"), "shop.internal", "127.0.0.1")
	require.NoError(t, os.WriteFile(file, []byte(policy), 0o600))
	require.NoError(t, w.StartMember("shop", arguments("belfry worker")...))
	printed, err := w.Run(t.Context(), arguments("belfry token create")...)
	require.NoError(t, err)
	return strings.Fields(printed)[0]
}

// startReports starts the application, which must have the code that the page shows.
func (w *world) startReports(server, token string) (address string) {
	t := w.t
	t.Helper()
	example, program := repo.Path(t, "client/examples/reports"), filepath.Join(t.TempDir(), "reports")
	source, err := os.ReadFile(filepath.Join(example, "main.go"))
	require.NoError(t, err)
	require.Contains(t, strings.ReplaceAll(string(source), "\n\t", "\n"), repo.CodeBlock(t, customersPage, "PutJob"))
	out, err := exec.CommandContext(t.Context(), "go", "build", "-C", example, "-o", program).CombinedOutput()
	require.NoError(t, err, "%s", out)

	address = fmt.Sprint("127.0.0.1:", site.FreePort(t))
	cmd := exec.CommandContext(t.Context(), program, "-listen", address, "-url", "http://"+address, "-belfry", "http://"+server)
	cmd.Env = append([]string{"SHOP_TOKEN=" + token}, w.Env...)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // it is killed
	return address
}

// serveElsewhere starts a server on another loopback address than the shop's, which only Linux has by default.
func serveElsewhere(t *testing.T) (url string, calls *atomic.Int32) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.2:0")
	require.NoError(t, err)
	calls = new(atomic.Int32)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { calls.Add(1) }))
	require.NoError(t, server.Listener.Close())
	server.Listener = listener
	server.Start()
	t.Cleanup(server.Close)
	return server.URL, calls
}

// follow runs a job, and returns its output. The error of a failed run has its cause.
func (w *world) follow(job string) (output string, err error) {
	ctx, cancel := context.WithTimeout(w.t.Context(), patience)
	defer cancel()
	return w.Run(ctx, "run", job, "--follow")
}

func (w *world) putJob(server, token, name, definition string) (status int) {
	w.t.Helper()
	r, err := http.NewRequestWithContext(w.t.Context(), http.MethodPut, "http://"+server+"/api/v1/jobs/"+name, strings.NewReader(definition))
	require.NoError(w.t, err)
	r.Header = http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/json"}, "If-Match": {"*"}}
	response, err := new(http.Client).Do(r)
	require.NoError(w.t, err)
	require.NoError(w.t, response.Body.Close())
	return response.StatusCode
}
