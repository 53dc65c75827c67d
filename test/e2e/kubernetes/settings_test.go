package kubernetes

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
)

// release08 is the last release whose charts had no settings for pods.
const release08 = "9735c4ed"

// TestChartSettings upgrades the charts of release 0.8. It then taints the node, and installs
// Belfry with Helm and with kubectl apply.
func TestChartSettings(t *testing.T) {
	if os.Getenv(variable) == "" {
		t.Skip("make test-kubernetes runs it")
	}
	w := &world{t: t}
	t.Cleanup(w.remove)
	w.kubectl("create", "-f", "testdata/journal.yaml")
	w.kubectl("create", "secret", "generic", "database", "-n", "belfry", "--from-literal", "dsn=from-the-secret")
	old, current := t.TempDir(), repo.Path(t, ".")
	w.command("sh", "-c", `git -C "$0" archive "$1" deploy | tar -xC "$2"`, current, release08, old)

	w.timed("the upgrade", func() {
		w.install(old, "kafka", "--set", "replicas=1,replication=1,minInSync=1")
		w.install(old, "belfry", "-f", "testdata/small.yaml", "--set", `jobs.a\.cron=# name: old`+"\n@yearly true\n")
		before := w.restarts()
		w.install(current, "kafka", "--reuse-values")
		w.install(current, "belfry", "--reuse-values")
		require.Equal(t, before, w.restarts(), "the same values must give the same pods")
		w.runJob("old")
		require.NotContains(t, w.kubectl("logs", "-n", "belfry", "deployment/belfry-scheduler"), "cannot save", "the scheduler needs a state folder")
		w.uninstall()
	})

	w.kubectl("taint", "nodes", "--all", "dedicated=cron:NoSchedule")
	defer w.kubectl("taint", "nodes", "--all", "dedicated-")
	values := []string{"-f", "testdata/small.yaml", "-f", "testdata/tolerations.yaml", "-f", "testdata/platform.yaml"}
	w.timed("installing on a tainted node", func() {
		w.install(current, "kafka", "--reuse-values", "-f", "testdata/tolerations.yaml")
		w.install(current, "belfry", values...)
		w.command("helm", "test", "belfry", "-n", "belfry")
		w.runJob("nested")
		w.uninstall()
	})

	w.timed("applying the rendered chart twice", func() {
		w.kubectl("create", "configmap", "own", "-n", "belfry", "--from-literal", "a.yaml=jobs: [{name: own, command: echo}]\n")
		defer w.kubectl("delete", "priorityclass", "-l", "app.kubernetes.io/name=belfry")
		// With a new prefix, the roles start before their topics exist.
		template := `helm template belfry "$0" -n belfry --skip-tests --set kafka.prefix=applied.,jobsFrom.existingConfigMap=own ` + strings.Join(values, " ")
		for _, revision := range []string{"first", "second"} {
			w.command("sh", "-c", template+" --set topics.podLabels.revision="+revision+" | kubectl apply -f -", repo.Path(t, "deploy/helm/belfry"))
			w.awaitReady()
		}
		w.runJob("own")
		w.runJob("nested")
		t.Log(w.restarts())
	})
}

// install installs or upgrades a chart of a source tree.
func (w *world) install(tree, chart string, args ...string) {
	w.t.Helper()
	w.command("helm", append([]string{"upgrade", "--install", "--wait", chart, filepath.Join(tree, "deploy/helm", chart), "-n", chart}, args...)...)
}

func (w *world) uninstall() {
	w.command("helm", "uninstall", "belfry", "-n", "belfry", "--wait", "--cascade", "foreground")
}

// runJob waits until a job exists, and fails unless a run of it succeeds.
func (w *world) runJob(name string) {
	w.t.Helper()
	const belfry = "exec -n belfry deployment/belfry-server -- /usr/bin/belfry "
	require.Eventually(w.t, func() bool {
		return exec.CommandContext(w.t.Context(), "kubectl", strings.Fields(belfry+"show "+name)...).Run() == nil
	}, 3*time.Minute, time.Second, "waiting for the job %s", name)
	w.kubectl(strings.Fields(belfry + "run --wait 1m --follow " + name)...)
}
