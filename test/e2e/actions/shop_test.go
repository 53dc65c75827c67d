package actions

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// TestShopExpiresOrders runs the example of the Go client, and kills `belfry up` while its timers are pending.
func TestShopExpiresOrders(t *testing.T) {
	shop, example, program := fmt.Sprint("127.0.0.1:", site.FreePort(t)), repo.Path(t, "client/examples/orders"), filepath.Join(t.TempDir(), "orders")
	out, err := exec.CommandContext(t.Context(), "go", "build", "-C", example, "-o", program).CombinedOutput()
	require.NoError(t, err, "%s", out)
	jobs, err := os.ReadFile(filepath.Join(example, "jobs.yaml"))
	require.NoError(t, err)
	w, server, up := newUpWorld(t)
	w.Env = append(w.Env, "BELFRY_SECRET_SHOP=whsec_c2hvcC1zZWNyZXQ=")
	first := up()
	require.NoError(t, w.Apply(t.Context(), "jobs.yaml", strings.ReplaceAll(string(jobs), "127.0.0.1:8080", shop)))
	w.belfry("pause", "expire") // so that paying is in time on any machine
	token, err := w.Run(t.Context(), "token", "create", "shop", "--timers", "expire")
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), program, "-listen", shop, "-belfry", "http://"+server, "-pay-within", "3s")
	cmd.Env = append([]string{"SHOP_TOKEN=" + strings.Fields(token)[0]}, w.Env...)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // it is killed

	w.awaitAnswer(http.MethodPut, shop+"/orders/17", "open")
	w.awaitAnswer(http.MethodPut, shop+"/orders/18", "open")
	w.awaitAnswer(http.MethodPost, shop+"/orders/17/pay", "paid")
	first.Kill()
	up()
	w.belfry("resume", "expire")
	w.awaitAnswer(http.MethodGet, shop+"/orders/18", "expired")
	w.awaitAnswer(http.MethodPost, shop+"/orders/18/pay", "the order has expired")
	story, err := w.Run(t.Context(), "timer", "show", "expire", "17")
	require.NoError(t, err)
	require.Contains(t, story, "of expire: cancelled")

	w.testClient(server, ".")
}

// awaitAnswer repeats a request until its answer contains a text.
func (w *world) awaitAnswer(method, address, text string) {
	site.Await(w.t, patience, text+" from "+address, func() bool {
		r, err := http.NewRequestWithContext(w.t.Context(), method, "http://"+address, nil)
		require.NoError(w.t, err)
		answer, err := new(http.Client).Do(r)
		if err != nil {
			return false
		}
		defer func() { _ = answer.Body.Close() }()
		body, _ := io.ReadAll(answer.Body)
		return strings.Contains(string(body), text)
	})
}
