package acceptance

import (
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

//go:embed testdata/hook.pl
var hookScript string

// TestCompose starts the profile full. Three more workers run on this machine.
func TestCompose(t *testing.T) {
	project := fmt.Sprint("belfry-acceptance-", os.Getpid())
	command := strings.Fields(need(t, "BELFRY_TEST_COMPOSE", "compose"))
	compose := program(t, append(command, "-p", project, "-f", repo.Path(t, "deploy/compose/compose.yaml"), "--profile", "full")...)
	docker := program(t, "docker")
	for _, port := range []string{"PORT_KAFKA_1", "PORT_KAFKA_2", "PORT_KAFKA_3", "PORT_SERVER"} {
		t.Setenv(port, fmt.Sprint(site.FreePort(t)))
	}
	t.Setenv("NOTICES", writeTargets(t, "hook:8080"))
	t.Setenv("JOBS", filepath.Join(t.TempDir(), "jobs.yaml"))
	require.NoError(t, os.WriteFile(os.Getenv("JOBS"), []byte("jobs: [{name: from-the-file, command: date}]\n"), 0o644))
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(compose("logs", "--no-color", "--tail", "10"))
		}
		compose("down", "-v", "-t", "5")
	})
	compose("up", "-d")
	hook := docker("run", "-d", "--network", project+"_default", "--network-alias", "hook", "--no-healthcheck", "--entrypoint", "perl", "belfry/worker:dev", "-e", hookScript)
	t.Cleanup(func() { docker("rm", "-f", hook) })

	token := compose("exec", "-T", "server", "/usr/bin/belfry", "token", "create", "ann", "--role", "admin")
	server := "http://localhost:" + os.Getenv("PORT_SERVER")
	user := newSite(t, "BELFRY_SERVER="+server, "BELFRY_TOKEN="+token)
	outside := newSite(t, "BELFRY_BROKERS=localhost:"+os.Getenv("PORT_KAFKA_1"))
	for n := 1; n < hosts; n++ {
		name := fmt.Sprint("host-", n)
		start(t, outside, name, "worker", "--cluster", "cluster-a")
		awaitMember(t, user, name)
	}
	installation{user, func() string { return docker("logs", hook) }, server, user}.accept(t)
}

// TestHelm installs both charts with the scripts of docs/operating/kubernetes.md.
func TestHelm(t *testing.T) {
	need(t, "BELFRY_TEST_KUBERNETES", "kubernetes")
	kubectl := program(t, "kubectl", "--namespace", "belfry")
	script := func(name string, args ...string) { program(t, repo.Path(t, "bin/"+name))(args...) }
	for _, namespace := range []string{"belfry", "kafka"} {
		kubectl("create", "namespace", namespace) // fails if there is an installation, which the test must not remove
		t.Cleanup(func() { kubectl("delete", "--ignore-not-found", "namespace", namespace) })
	}
	t.Cleanup(func() { script("uninstall.sh", "--data") })
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(kubectl("get", "pods,events"), kubectl("logs", "--prefix", "--ignore-errors", "-l", "app.kubernetes.io/name=belfry"))
		}
	})
	script("deploy-kafka.sh", "--keep-values")
	kubectl("run", "hook", "--image", "ghcr.io/belfry-cron/worker:dev", "--port", "8080", "--expose", "--command", "--", "perl", "-e", hookScript)
	t.Cleanup(func() { kubectl("delete", "pod", "hook", "--now") })
	kubectl("create", "secret", "generic", "notices", "--from-file", writeTargets(t, "hook:8080"))
	port := fmt.Sprint(site.FreePort(t))
	script("deploy-belfry.sh",
		"--set", "server.notices=notices,networkPolicy.serverPorts={8080},server.publicURL=http://localhost:"+port,
		"--set", fmt.Sprintf("pools.a.replicas=%d,pools.a.resources.requests.cpu=100m", hosts)) // they fit on two cores

	secret := addHookAsDocumented(t)
	forward := exec.CommandContext(t.Context(), "kubectl", "--namespace", "belfry", "port-forward", "service/belfry-server", port+":8080")
	require.NoError(t, forward.Start())
	t.Cleanup(func() { _ = forward.Wait() })
	token := kubectl("exec", "deploy/belfry-server", "--", "/usr/bin/belfry", "token", "create", "ann", "--role", "admin")
	user := newSite(t, "BELFRY_SERVER=http://localhost:"+port, "BELFRY_TOKEN="+token)
	i := installation{user, func() string { return kubectl("logs", "hook") }, "http://localhost:" + port, user}
	i.accept(t)
	t.Run("from a pod", func(t *testing.T) { i.fromAPod(t, token, secret) })
	t.Run("dropped values", droppedValues)
	t.Run("test on a standby", i.testOnAStandby)
}
