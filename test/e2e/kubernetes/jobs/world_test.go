package jobs

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// variable is set by make test-kubernetes-jobs.
const variable = "BELFRY_TEST_KUBERNETES_JOBS"

// patience is how long a test waits for something that must happen.
const patience = 3 * time.Minute

// untilReleased is a script that notes its start and waits until the test releases it.
const untilReleased = `echo $BELFRY_RUN_ID >>/shared/starts; echo first; until [ -e /shared/released ]; do sleep 0.5; done; echo second`

// world is a namespace with what the chart makes for a pool that runs Jobs in it.
type world struct {
	t         *testing.T
	namespace string
	// shared is /shared in pods. kubeconfig has the token of the pool's service account.
	shared, kubeconfig string
	// installation is that of the next executor.
	installation string
}

// newWorld makes a world whose pool may create Secrets, or may not.
func newWorld(t *testing.T, secrets bool) *world {
	if os.Getenv(variable) == "" {
		t.Skip("NOT CHECKED: it needs the node of make kubernetes; make test-kubernetes-jobs runs it")
	}
	t.Parallel()
	w := &world{t: t, installation: "aaaaaaaa", namespace: fmt.Sprintf("jobs-%d", time.Now().UnixNano()), shared: t.TempDir()}
	w.kubectl("create", "namespace", w.namespace)
	t.Cleanup(func() { _ = exec.Command("kubectl", "delete", "namespace", w.namespace, "--wait=false").Run() })
	w.create(w.command("", "helm", "template", "belfry", repo.Path(t, "deploy/helm/belfry"), "--namespace", w.namespace,
		"--show-only", "templates/workers.yaml", "--set", fmt.Sprintf(
			"pools.a.replicas=0,pools.retry-a.replicas=0,pools.a.kubernetesJobs.namespaces={%s},pools.a.kubernetesJobs.secrets=%t", w.namespace, secrets)))
	w.kubeconfig = w.write("kubeconfig", w.kubectl("config", "view", "--minify", "--flatten"))
	w.command("", "kubectl", "--kubeconfig", w.kubeconfig, "config", "set-credentials", "worker", "--token", w.kubectl("create", "token", "belfry-worker-a"))
	w.command("", "kubectl", "--kubeconfig", w.kubeconfig, "config", "set-context", "--current", "--user", "worker")
	w.kubectl("wait", "--for", "create", "serviceaccount/default")
	return w
}

func (w *world) command(stdin, name string, args ...string) string {
	w.t.Helper()
	var errs strings.Builder
	cmd := exec.CommandContext(w.t.Context(), name, args...)
	cmd.Stdin, cmd.Stderr = strings.NewReader(stdin), &errs
	out, err := cmd.Output()
	require.NoError(w.t, err, "%s %v: %s", name, args, &errs)
	return strings.TrimSpace(string(out))
}

func (w *world) kubectl(args ...string) string {
	w.t.Helper()
	return w.command("", "kubectl", append([]string{"-n", w.namespace}, args...)...)
}

func (w *world) create(manifest string) {
	w.t.Helper()
	w.command(manifest, "kubectl", "-n", w.namespace, "create", "-f", "-")
}

func (w *world) write(name, text string) string {
	path := filepath.Join(w.shared, name)
	require.NoError(w.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// template describes a Job.
type template struct {
	script, image string
	// These are further fields or items, each followed by a comma.
	job, pod, container, volume, mount string
	grace                              int // seconds
}

// spec returns the specification of a pod that runs a script with the programs of this machine.
func (w *world) spec(t template) string {
	return fmt.Sprintf(`{%s restartPolicy: OnFailure, terminationGracePeriodSeconds: %d, containers: [%s],
  volumes: [%s {name: usr, hostPath: {path: /usr}}, {name: shared, hostPath: {path: %q}}, {name: tmp, emptyDir: {}}]}`,
		t.pod, cmp.Or(t.grace, 2), containerOf("main", t), t.volume, w.shared)
}

func containerOf(name string, t template) string {
	return fmt.Sprintf(`{%s name: %s, image: %q, command: [/usr/bin/sh, -c, %q], volumeMounts: [%s
    {name: usr, mountPath: /usr, readOnly: true}, {name: usr, mountPath: /lib, subPath: lib, readOnly: true},
    {name: usr, mountPath: /lib64, subPath: lib64, readOnly: true}, {name: shared, mountPath: /shared}, {name: tmp, mountPath: /tmp}]}`,
		t.container, name, cmp.Or(t.image, "belfry/pause:dev"), t.script, t.mount)
}

// cronJob creates a suspended CronJob.
func (w *world) cronJob(name string, t template) {
	w.t.Helper()
	w.create(fmt.Sprintf("---\n"+`{apiVersion: batch/v1, kind: CronJob, metadata: {name: %s},
  spec: {schedule: "0 0 1 1 *", suspend: true, jobTemplate: {spec: {%s template: {spec: %s}}}}}`, name, t.job, w.spec(t)))
}

// starts returns how often untilReleased has begun.
func (w *world) starts() int {
	text, _ := os.ReadFile(filepath.Join(w.shared, "starts")) // it is missing before the first
	return strings.Count(string(text), "\n")
}

func (w *world) awaitStart() {
	w.t.Helper()
	site.Await(w.t, patience, "the start of a pod", func() bool { return w.starts() > 0 })
}

func (w *world) release() { w.write("released", "") }

// awaitNothingLeft waits until there is no Job, pod or Secret.
func (w *world) awaitNothingLeft() {
	w.t.Helper()
	w.awaitNo("jobs,pods,secrets")
}

func (w *world) awaitNo(resources string) {
	w.t.Helper()
	w.kubectl("wait", "--for", "delete", "--timeout", patience.String(), "--all", resources)
	require.Empty(w.t, w.kubectl("get", resources, "-o", "name"))
}
