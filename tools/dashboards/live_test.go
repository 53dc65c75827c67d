package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/observe"
	"github.com/belfry-cron/belfry/test/harness/platform"
	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const jobFile = `locks: {door: 1}
jobs:
  - {name: locked, cluster: cluster-a, schedule: "@every 5s", command: [sleep, "300"], lock: door, overlap: skip, timeout: 10m}
  - {name: tick, cluster: cluster-a, schedule: "@every 1s", command: ["true"]}
  - {name: fails, cluster: cluster-a, schedule: "@every 5s", command: ["false"], retries: 1}
  - {name: heartbeat-cluster-a, cluster: cluster-a, schedule: "@every 15s", command: ["true"]}
`

const (
	// until is how long panels may stay empty.
	until = 4 * time.Minute
	// probes is where prometheus.yml expects blackbox_exporter.
	probes = "127.0.0.1:9115"
)

// TestPanelsHaveData runs the query of each panel on a Prometheus that scrapes
// real Belfry processes, a real Kafka and this host.
func TestPanelsHaveData(t *testing.T) {
	version := os.Getenv("BELFRY_TEST_DASHBOARDS")
	if version == "" {
		t.Skip("SKIPPED: BELFRY_TEST_DASHBOARDS=4.4.0 (or 3.9.2) starts Kafka, Belfry and Prometheus")
	}
	k := kafkatest.Run(t, kafkatest.Options{Version: version, Brokers: 1, Watched: true})
	dir := t.TempDir()
	bin, err := site.Binary(t.Context(), dir)
	require.NoError(t, err)
	s := &site.Site{Bin: bin, Dir: dir, Env: append(os.Environ(), "BELFRY_BROKERS="+strings.Join(k.Brokers(), ","), "TMPDIR="+dir)}
	t.Cleanup(s.Stop)
	file := filepath.Join(dir, "jobs.yaml")
	require.NoError(t, os.WriteFile(file, []byte(jobFile), 0o600))
	addrs, err := observe.Free(6)
	require.NoError(t, err)
	_, err = s.Start("s-1", "scheduler", "--jobs", file, "--metrics-addr", addrs[0])
	require.NoError(t, err)
	_, err = s.Start("w-1", "worker", "--cluster", "cluster-a", "--metrics-addr", addrs[1])
	require.NoError(t, err)
	_, err = s.Start("server-1", "server", "--http", "127.0.0.1:0", "--data", filepath.Join(dir, "server"), "--metrics-addr", addrs[5])
	require.NoError(t, err)
	brokers, keepers := k.Exporters()
	targets := map[string][]string{"belfry-scheduler": {addrs[0]}, "belfry-worker": {addrs[1]}, "belfry-server": {addrs[5]}, "kafka": brokers}
	if len(keepers) > 0 {
		targets["zookeeper"] = keepers
	}
	lacking := map[string]bool{
		"node_":  !start(t, "prometheus-node-exporter", "--web.listen-address="+addrs[4]),
		"probe_": !start(t, "prometheus-blackbox-exporter", "--web.listen-address="+probes, "--config.file=/etc/prometheus/blackbox.yml"),
	}
	targets["node"] = []string{addrs[4]}
	targets["names"] = []string{strings.Replace(k.Brokers()[0], "127.0.0.1", "localhost", 1)}
	stack, err := observe.Start(t.Context(), observe.Options{
		Root: repo.Path(t, "."), Dir: dir, Prometheus: addrs[2], Alertmanager: addrs[3], PagerDuty: "127.0.0.1:9", Targets: targets,
	})
	if errors.Is(err, observe.ErrNotInstalled) {
		t.Skip("SKIPPED: ", err)
	}
	require.NoError(t, err)
	t.Cleanup(stack.Stop)

	has := func(p panel) bool {
		for prefix, is := range lacking {
			if is && strings.Contains(p.query, prefix) {
				return false
			}
		}
		return !(p.zookeeper && len(keepers) == 0 || p.kraft && len(keepers) > 0)
	}
	var panels int
	var empty []string
	for deadline := time.Now().Add(until); ; {
		panels, empty = 0, nil
		for _, b := range boards() {
			for _, p := range b.panels {
				if !has(p) {
					continue
				}
				panels++
				found, err := stack.Query(t.Context(), forAllClusters(p.query))
				require.NoError(t, err, "%s: %s", b.title, p.title)
				if len(found) == 0 || found[0].Value == "NaN" {
					empty = append(empty, fmt.Sprintf("%s: %s: %s", b.title, p.title, p.query))
				}
			}
		}
		if len(empty) == 0 {
			break
		}
		require.True(t, time.Now().Before(deadline), "no data after %s in:\n%s", until, strings.Join(empty, "\n"))
		select {
		case <-t.Context().Done():
		case <-time.After(2 * time.Second):
		}
	}
	t.Logf("figure: all %d panels have data", panels)
	site.Until(t, time.Now().Add(span*time.Second)) // a curve needs more than one value
	draw(t, stack, os.Getenv("BELFRY_PICTURES"), has)
}

// start starts an exporter if it is installed.
func start(t *testing.T, program string, args ...string) bool {
	t.Helper()
	path, err := exec.LookPath(program)
	if err != nil {
		t.Logf("SKIPPED: some panels of hosts, since %s is not installed", program)
		return false
	}
	cmd := exec.Command(path, append(args, "--log.level=error")...)
	cmd.SysProcAttr = platform.DieWithParent(&syscall.SysProcAttr{})
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	return true
}
