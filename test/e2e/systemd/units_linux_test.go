package systemd

import (
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/belfry-cron/belfry/test/harness/site"
)

const (
	worker = "belfry-worker@cluster-a"
	// units are in the order of an upgrade.
	units = "belfry-scheduler " + worker + " belfry-server"
	// patience limits each wait, on the guest's clock.
	patience = 30 * time.Second
	// outOfMemory is how the command line words the reason oom.
	outOfMemory = "exceeding the memory limit"
)

// The job kept waits for a command on the pipe /tmp/orders.
const jobs = `clusters: [cluster-a]
jobs:
  - {name: lingers, linger: true, command: "sleep 9999 >/dev/null 2>&1 & echo $! >/tmp/lingers.pid"}
  - name: kept
    on_worker_exit: keep
    overlap: allow
    resources: {memory: 32Mi, pids: 20, cpu: 0.5}
    command: 'echo $$ >/tmp/kept.pid; read -r order </tmp/orders; eval "$order"'
  - {name: greedy, resources: {memory: 32Mi}, command: "tail /dev/zero"}
  - {name: forks, resources: {pids: 3}, command: "sleep 9 & sleep 9 & sleep 9 & sleep 9 & wait"}
  - {name: writes, resources: {disk: 1Mi}, command: "sleep 1; exec head -c 2M /dev/zero >/tmp/large"}
  - {name: host, command: "head -c 1 /dev/nvme0n2 && touch /var/cache/belfry-worker/image && cat /lib/modules/test"}
  - {name: polite, on_lost: fail, command: "trap 'exit 0' TERM; sleep 9999 & touch /tmp/polite; wait"}
`

// TestUnits installs the release as docs/operating/deploy.md says, upgrades it, and restarts and stops it.
// Each step builds on the one before.
func TestUnits(t *testing.T) {
	if line, _ := os.ReadFile("/proc/cmdline"); !strings.Contains(string(line), guestMark) {
		t.Skip("SKIPPED: TestInDebian runs this test in its virtual machine")
	}
	t.Setenv("HOME", "/root")
	t.Setenv("PATH", "/usr/sbin:/usr/bin")
	t.Log(sh(t, "systemctl --version | head -1; uname -r"))
	require.Equal(t, "cgroup2fs", sh(t, "stat -fc %T /sys/fs/cgroup"))
	require.Equal(t, "lo", sh(t, "ls /sys/class/net"))
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SleepOutOfOrder(),
		kfake.BrokerConfigs(map[string]string{"group.initial.rebalance.delay.ms": "0"}))
	require.NoError(t, err)
	defer broker.Close()
	t.Setenv("BELFRY_CONFIG", "/etc/belfry/belfry.yaml")
	sh(t, `useradd --system belfry && useradd --system belfry-worker
		mkdir -p /etc/belfry/jobs /lib/modules; touch /lib/modules/test
		echo node.example.org >/proc/sys/kernel/hostname
		printf 'brokers: [%s]\nlimits: required\n' "$1" >/etc/belfry/belfry.yaml
		echo "$2" >/etc/belfry/jobs/jobs.yaml
		mkfifo -m 666 /tmp/orders; chmod o+r /dev/nvme0n2`, broker.ListenAddrs()[0], jobs)
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"start the release", startRelease},
		{"the release cannot restart", releaseCannotRestart},
		{"upgrade", upgrade},
		{"limits", limits},
		{"restart", func(t *testing.T) { keepsAcross(t, "systemctl restart "+units) }},
		{"kill", func(t *testing.T) { keepsAcross(t, "kill -KILL "+property(t, worker, "MainPID")) }},
		{"stop", stop},
		{"signal to all", signalToAll},
		{"up", up},
		{"imported timers", importedTimers},
		{"join", join},
	} {
		if !t.Run(step.name, step.run) {
			t.Log(sh(t, "journalctl --no-pager --no-hostname -n 40 -u 'belfry*' | cut -c1-300; systemd-cgls --no-pager -l"))
			return
		}
	}
}

func startRelease(t *testing.T) {
	install(t, "old")
	sh(t, "systemctl enable --now "+units)
	awaitReady(t)
	site.Await(t, patience, "the job files", func() bool { return strings.Contains(sh(t, "belfry jobs"), "lingers") })
	require.Contains(t, start(t, "lingers")(), "succeeded")
}

// releaseCannotRestart shows that this machine has the fault which ExecStopPost= avoids.
func releaseCannotRestart(t *testing.T) {
	startKept(t)
	sh(t, "systemctl restart "+worker+" || true")
	site.Await(t, patience, "status 219/CGROUP", func() bool { return property(t, worker, "ExecMainStatus") == "219" })
	t.Log(sh(t, "journalctl -o cat -u "+worker+" | grep -i cgroup | tail -n 4"))
	sh(t, "systemctl kill --signal KILL "+worker+" || true; rm /tmp/lingers.pid")
	awaitReady(t)
	require.Contains(t, start(t, "lingers")(), "succeeded")
}

func upgrade(t *testing.T) {
	end := startKept(t)
	install(t, "new")
	for unit := range strings.FieldsSeq(units) {
		sh(t, "systemctl restart "+unit)
		awaitReady(t)
		require.Equal(t, "/usr/bin/belfry", sh(t, "readlink /proc/$1/exe", property(t, unit, "MainPID")), "the old one is deleted")
		require.Equal(t, "0", property(t, unit, "NRestarts"), unit)
	}
	require.NotRegexp(t, `(scheduler|server|worker)-node\.`, sh(t, "belfry members"), "the names have no domain")
	sh(t, "echo echo went on >/tmp/orders")
	require.Regexp(t, `(?s)went on.*succeeded`, end())
	requireLingering(t)
}

func limits(t *testing.T) {
	require.Contains(t, start(t, "greedy")(), outOfMemory)
	require.Contains(t, start(t, "forks")(), "Cannot fork")
	require.Contains(t, start(t, "writes")(), "larger than the disk limit")
	require.Contains(t, start(t, "host")(), "succeeded")
	// With any entry, systemd denies all other devices.
	require.Empty(t, property(t, worker, "DeviceAllow"))
}

// keepsAcross checks that a kept command and its limits, and a lingering process, survive a script
// that ends the worker.
func keepsAcross(t *testing.T, script string) {
	const show = `cd "/sys/fs/cgroup$(cut -d: -f3 /proc/$(cat /tmp/kept.pid)/cgroup)"; echo $(cat memory.max pids.max cpu.weight 2>&1)`
	const want = "33554432 20 50"
	end := startKept(t)
	require.Equal(t, want, sh(t, show))
	before, since := property(t, worker, "MainPID"), time.Now()
	sh(t, script)
	site.Await(t, patience, "the next worker", func() bool {
		pid := property(t, worker, "MainPID")
		return pid != before && pid != "0"
	})
	awaitReady(t)
	site.Await(t, patience, "the limits", func() bool { return sh(t, show) == want })
	require.NotContains(t, sh(t, "journalctl -o cat -u "+worker+` --since "$1"`, since.Format(time.DateTime)), "CGROUP")
	sh(t, "echo tail /dev/zero >/tmp/orders")
	require.Contains(t, end(), outOfMemory)
	requireLingering(t)
}

// stop stops all units, and starts them again while only a lingering process is left.
func stop(t *testing.T) {
	sh(t, "systemctl stop "+units)
	for unit := range strings.FieldsSeq(units) {
		require.Equal(t, "success", property(t, unit, "Result"), unit)
	}
	sh(t, "systemctl start "+units)
	awaitReady(t)
	require.Equal(t, "0", property(t, worker, "NRestarts"))
	requireLingering(t)
	require.Contains(t, start(t, "greedy")(), outOfMemory)
	t.Log(sh(t, "systemd-analyze security --no-pager | grep belfry; journalctl -o cat | grep -E '\"(WARN|ERROR)\"' | cut -c1-300 | tail -n 20"))
}

// signalToAll checks that a command that exits with 0 on the SIGTERM of a shutdown has not succeeded.
func signalToAll(t *testing.T) {
	end := start(t, "polite")
	site.Await(t, patience, "the command", func() bool { _, err := os.Stat("/tmp/polite"); return err == nil })
	sh(t, "systemctl kill "+worker)
	require.NotContains(t, end(), "succeeded")
	require.Contains(t, sh(t, "belfry runs --job polite -o json"), `"interrupted"`)
}

// up replaces the three units by that of belfry up, which root's commands must find without any setting.
func up(t *testing.T) {
	sh(t, "systemctl stop "+units+`
		printf 'limits: required\npublic_url: https://cron.example.org\n' >/etc/belfry/belfry.yaml
		systemctl enable --now belfry-up`)
	awaitPorts(t, "9396")
	site.Await(t, patience, "the job files", func() bool { return strings.Contains(sh(t, "belfry jobs"), "greedy") })
	require.Contains(t, sh(t, "belfry open --dir /var/lib/belfry"), "https://cron.example.org/")
	sh(t, "rm /tmp/lingers.pid")
	require.Contains(t, start(t, "lingers")(), "succeeded")
	require.Equal(t, "root", sh(t, "stat -c %U /tmp/lingers.pid"))
	sh(t, "systemctl restart belfry-up")
	awaitPorts(t, "9396")
	require.Equal(t, "0", property(t, "belfry-up", "NRestarts"))
	requireLingering(t)
	require.Contains(t, start(t, "greedy")(), outOfMemory)
}

// join starts both units that take a join file, as docs/operating/hosts.md says.
func join(t *testing.T) {
	t.Setenv("HOME", "/root")
	sh(t, "echo 'hosts_listen: 127.0.0.1:9397' >>/etc/belfry/belfry.yaml; systemctl restart belfry-up")
	awaitPorts(t, "9396")
	for _, h := range []struct{ name, unit, owner, file, port string }{
		{"web1", "belfry-host", "root", "host.join", "9398"},
		{"web2", worker, "belfry-worker", "cluster-a.join", "9394"},
	} {
		sh(t, `belfry host add "$1" --cluster cluster-a >/tmp/join && install -m 600 -o "$2" /tmp/join "/etc/belfry/$3" &&
			systemctl enable --now "$4"`, h.name, h.owner, h.file, h.unit)
		awaitPorts(t, h.port)
		require.Contains(t, start(t, "greedy")(), outOfMemory)
		require.Contains(t, sh(t, "belfry runs --job greedy"), h.name)
		sh(t, "systemctl stop "+h.unit)
	}
}

// install installs the binary and the units in a folder of the payload.
func install(t *testing.T, version string) {
	sh(t, `cd "/mnt/$1"; install -m 755 belfry /usr/bin/ && install -m 644 *.service /etc/systemd/system/; systemctl daemon-reload`, version)
}

func property(t *testing.T, unit, name string) string {
	return sh(t, `systemctl show --value -p "$1" "$2"`, name, unit)
}

// awaitReady waits until all three roles are ready, on the ports that the units name.
func awaitReady(t *testing.T) {
	t.Helper()
	awaitPorts(t, "9393", "9394", "9395")
}

func awaitPorts(t *testing.T, ports ...string) {
	t.Helper()
	for _, port := range ports {
		site.Await(t, patience, "/readyz on port "+port, func() bool {
			answer, err := (&http.Client{Timeout: patience}).Get("http://127.0.0.1:" + port + "/readyz")
			return err == nil && answer.Body.Close() == nil && answer.StatusCode == http.StatusOK
		})
	}
}

// start requests a run. The result waits for its end, and returns its output and how it ended.
func start(t *testing.T, job string) (end func() string) {
	var out strings.Builder
	cmd := exec.CommandContext(t.Context(), "belfry", "run", "--follow", job)
	cmd.Stdout, cmd.Stderr = &out, &out
	require.NoError(t, cmd.Start())
	return func() string {
		limit := time.AfterFunc(patience, func() { _ = cmd.Process.Kill() })
		_ = cmd.Wait() // the text says more than the exit code
		require.True(t, limit.Stop(), "the run of %s did not end: %s", job, &out)
		return out.String()
	}
}

// startKept starts the job kept and waits until its command runs.
func startKept(t *testing.T) (end func() string) {
	sh(t, "rm -f /tmp/kept.pid")
	end = start(t, "kept")
	site.Await(t, patience, "the kept command", func() bool {
		pid, _ := os.ReadFile("/tmp/kept.pid")
		return len(pid) > 0
	})
	return end
}

func requireLingering(t *testing.T) {
	require.Equal(t, "sleep", sh(t, "cat /proc/$(cat /tmp/lingers.pid)/comm"))
}
