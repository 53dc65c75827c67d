package deploy

import (
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
	"github.com/stretchr/testify/require"
)

// TestChartsShipRulesAndDashboards checks that the two charts together contain each file
// that Compose mounts, once. They only add their installation.
func TestChartsShipRulesAndDashboards(t *testing.T) {
	const values = "monitoring.prometheusRule=true,monitoring.labels.release=prometheus,monitoring.grafanaURL=https://grafana.example.org/"
	kafka, err := render(t, "helm/kafka", "--set", values)
	require.NoError(t, err, kafka)
	belfry, err := render(t, "helm/belfry", "--set", values+",monitoring.dashboards=true,monitoring.datasource=mine")
	require.NoError(t, err, belfry)
	var rules []any
	dashboards := map[string]string{}
	for part := range strings.SplitSeq(kafka+belfry, "\n---\n") {
		var o struct {
			Kind     string
			Metadata struct{ Labels map[string]string }
			Spec     any
			Data     map[string]string
		}
		require.NoError(t, yaml.Unmarshal([]byte(part), &o), part)
		if o.Kind == "PrometheusRule" {
			require.Equal(t, "prometheus", o.Metadata.Labels["release"])
			rules = append(rules, withoutInstallation(o.Spec))
		}
		if o.Metadata.Labels["grafana_dashboard"] == "1" {
			maps.Copy(dashboards, o.Data)
		}
	}

	var want []any
	for _, text := range readAll(t, "prometheus/rules/*.yml") {
		var spec any
		link := regexp.MustCompile(`{{ with \$externalLabels.grafana }}{{ . }}(\S+){{ end }}`)
		require.NoError(t, yaml.Unmarshal([]byte(link.ReplaceAllString(text, "https://grafana.example.org$1")), &spec))
		want = append(want, spec)
	}
	require.ElementsMatch(t, want, rules)
	files := readAll(t, "grafana/dashboards/*.json")
	require.Len(t, dashboards, len(files))
	for name, text := range files {
		var shipped, rendered any
		require.NoError(t, json.Unmarshal([]byte(strings.ReplaceAll(text, `"belfry-prometheus"`, `"mine"`)), &shipped))
		require.NoError(t, json.Unmarshal([]byte(dashboards[name]), &rendered))
		require.Equal(t, shipped, withoutInstallation(rendered), name)
	}
}

func TestMonitoringValuesThatCannotWork(t *testing.T) {
	out, err := render(t, "helm/kafka", "--set", "monitoring.podMonitor=true,monitoring.metrics=false")
	require.Error(t, err)
	require.Contains(t, out, "Set monitoring.metrics to true")
	for _, chart := range []string{"helm/belfry", "helm/kafka"} {
		out, err = render(t, chart, "--set", "monitoring.podMonitor=true,monitoring.prometheusRule=true,monitoring.interval=30s")
		require.Error(t, err)
		require.Contains(t, out, "monitoring.interval is 30s, at which some alerts can never fire")
	}
	out, err = render(t, "helm/belfry", "--set", "monitoring.prometheusRule=true,monitoring.ruleFiles={runs.yml}")
	require.Error(t, err)
	require.Contains(t, out, "Name the files without .yml")
}

// readAll returns the contents of files by their base names.
func readAll(t *testing.T, pattern string) map[string]string {
	t.Helper()
	files, err := filepath.Glob(pattern)
	require.NoError(t, err)
	require.NotEmpty(t, files)
	all := map[string]string{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		all[filepath.Base(file)] = string(text)
	}
	return all
}

// TestComposeSendsOnlyWhereSetUp runs start-alertmanager with amtool in place of
// Alertmanager, which prints the receivers of a page, a ticket and the watchdog.
func TestComposeSendsOnlyWhereSetUp(t *testing.T) {
	tool(t, "amtool", "apt-get install prometheus-alertmanager")
	shipped := readAll(t, "alertmanager/*.yml")["alertmanager.yml"]
	edited := strings.Replace(shipped, "http://127.0.0.1:9199/watchdog", "https://watchdog.example.org", 1)
	for _, c := range []struct{ key, config, want string }{
		{"", shipped, "nobody nobody nobody nobody"},
		{"\n", shipped, "nobody nobody nobody nobody"},
		{"key\n", shipped, "pages pages-cluster-b tickets nobody"},
		{"", edited, "nobody nobody nobody watchdog"},
		{"key", edited, "pages pages-cluster-b tickets watchdog"},
	} {
		dir := t.TempDir()
		for name, text := range map[string]string{
			"pagerduty.key": c.key, "alertmanager.yml": c.config,
			"alertmanager": `#!/bin/sh
for labels in notify=page 'notify=page cluster=cluster-b' notify=ticket alertname=Watchdog; do amtool config routes test "$1" $labels; done`,
		} {
			require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700))
		}
		cmd := exec.CommandContext(t.Context(), "sh", "compose/start-alertmanager", dir, t.TempDir())
		cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
		out, err := cmd.Output()
		require.NoError(t, err)
		require.Equal(t, strings.Fields(c.want), strings.Fields(string(out)), "key %q", c.key)
	}
}
