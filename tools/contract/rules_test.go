package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
)

// sections returns the headings that every runbook has.
func sections() []string {
	return []string{"## Meaning\n", "## Impact\n", "## Diagnosis\n", "## Repair\n", "## Check\n"}
}

// TestAlertsAreWhole checks that each alert has a severity, a receiver, a
// summary, a detection time, a runbook and tests.
func TestAlertsAreWhole(t *testing.T) {
	all, err := rules(repo.Path(t, "."))
	require.NoError(t, err)
	runbooks := map[string]bool{}
	for _, r := range all {
		if r.Alert == "" {
			continue
		}
		at := place(t, r.file, "- alert: "+r.Alert+"\n") + ": " + r.Alert
		require.False(t, runbooks[r.Alert], "%s: there is another %s", at, r.Alert)
		runbooks[r.Alert] = true
		require.Contains(t, []string{"sev1", "sev2", "sev3"}, r.Labels["severity"], "%s: severity", at)
		require.Contains(t, []string{"page", "ticket", "none"}, r.Labels["notify"], "%s: notify", at)
		require.NotEmpty(t, r.Labels["component"], "%s: component", at)
		require.NotEmpty(t, r.Annotations["summary"], "%s: summary", at)
		require.NotEmpty(t, r.Annotations["caused_by"], "%s: caused_by", at)
		within, err := time.ParseDuration(r.Annotations["detect_within"])
		require.NoError(t, err, "%s: detect_within", at)
		wait, err := time.ParseDuration(r.For)
		require.NoError(t, err, "%s: for", at)
		require.Greater(t, within, wait, "%s: detect_within is no longer than for", at)
		require.Contains(t, r.Annotations["dashboard_url"], "{{ with $externalLabels.grafana }}{{ . }}/d/belfry-", "%s: dashboard_url", at)

		file := "docs/runbooks/" + r.Alert + ".md"
		require.Equal(t, `{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}`+strings.TrimPrefix(file, "docs"), r.Annotations["runbook_url"], "%s: runbook_url", at)
		text, err := os.ReadFile(repo.Path(t, file))
		require.NoError(t, err, "%s: runbook", at)
		for _, section := range sections() {
			require.Contains(t, string(text), section, file)
		}
		tests, err := os.ReadFile(repo.Path(t, "deploy/prometheus/tests/"+filepath.Base(r.file)))
		require.NoError(t, err)
		require.Contains(t, string(tests), "- name: nothing fires without series\n", "%s: no test", at)
		require.Contains(t, string(tests), "- name: "+r.Alert+" fires within "+r.Annotations["detect_within"]+"\n", "%s: no test", at)
		if r.Alert != "Watchdog" {
			require.Contains(t, string(tests), "- name: "+r.Alert+" at a cold start\n", "%s: no test", at)
		}
	}
	files, err := filepath.Glob(repo.Path(t, "docs/runbooks/*.md"))
	require.NoError(t, err)
	require.Len(t, files, len(runbooks), "a runbook of no alert")
}

// place returns the file and the line of a text in it.
func place(t *testing.T, file, text string) string {
	t.Helper()
	all, err := os.ReadFile(file)
	require.NoError(t, err)
	before, _, _ := strings.Cut(string(all), text)
	return fmt.Sprintf("%s:%d", file, strings.Count(before, "\n")+1)
}

// TestPrometheusRules checks the rules with promtool and runs their tests.
func TestPrometheusRules(t *testing.T) {
	t.Parallel()
	promtool := need(t, "promtool", "prometheus")
	files := glob(t, "deploy/prometheus/rules/*.yml")
	run(t, promtool, append([]string{"check", "rules", "--lint=all", "--lint-fatal"}, files...)...)
	for _, file := range glob(t, "deploy/prometheus/tests/*.yml") {
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			run(t, promtool, "test", "rules", file)
		})
	}
}

// TestMetricsAreClean checks the metrics of a process with promtool.
func TestMetricsAreClean(t *testing.T) {
	promtool := need(t, "promtool", "prometheus")
	metrics := up(t)
	for _, path := range []string{"/metrics", "/metrics/jobs"} {
		await(t, metrics+path, nil, nothingMissing(t, path))
		cmd := exec.CommandContext(t.Context(), promtool, "check", "metrics")
		cmd.Stdin = strings.NewReader(body(t, metrics+path))
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		require.Empty(t, string(out))
	}
}

// need returns the path of a program. It skips the test with a message if the
// program is missing.
func need(t *testing.T, program, debian string) string {
	t.Helper()
	path, err := exec.LookPath(program)
	if err != nil {
		t.Skipf("SKIPPED: %s is not installed (Debian: apt-get install %s)", program, debian)
	}
	return path
}

func glob(t *testing.T, pattern string) []string {
	t.Helper()
	files, err := filepath.Glob(repo.Path(t, pattern))
	require.NoError(t, err)
	require.NotEmpty(t, files)
	return files
}

func run(t *testing.T, program string, args ...string) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), program, args...).CombinedOutput()
	require.NoError(t, err, "%s %s\n%s", filepath.Base(program), strings.Join(args, " "), out)
}
