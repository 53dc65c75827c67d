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

// withoutInstallation removes the labels and selectors that the charts add to rules and dashboards.
func withoutInstallation(value any) any {
	switch v := value.(type) {
	case string:
		selector := regexp.MustCompile(`(namespace|installation)=~\\?"[^|]+\|\\?",?`)
		return strings.ReplaceAll(selector.ReplaceAllString(v, ""), "{}", "")
	case []any:
		for i := range v {
			v[i] = withoutInstallation(v[i])
		}
	case map[string]any:
		if labels, ok := v["labels"].(map[string]any); ok {
			delete(labels, "installation")
			delete(labels, "namespace")
			if len(labels) == 0 {
				delete(v, "labels")
			}
		}
		for key := range v {
			v[key] = withoutInstallation(v[key])
		}
	}
	return value
}

// monitoringOf renders a release, writes its rules into dir, and returns its dashboards by their files' names.
func monitoringOf(t *testing.T, dir, chart, namespace, release string) map[string]string {
	t.Helper()
	values := "monitoring.podMonitor=true,monitoring.prometheusRule=true"
	if chart == "belfry" {
		values += ",monitoring.dashboards=true"
	}
	out, err := helm(t, "template", release, "helm/"+chart, "--namespace", namespace, "--set", values, "--show-only", "templates/monitoring.yaml")
	require.NoError(t, err, out)
	dashboards := map[string]string{}
	for part := range strings.SplitSeq(out, "\n---\n") {
		var o struct {
			Kind     string
			Metadata struct{ Name string }
			Spec     any
			Data     map[string]string
		}
		require.NoError(t, yaml.Unmarshal([]byte(part), &o), part)
		maps.Copy(dashboards, o.Data)
		if o.Kind == "PrometheusRule" {
			rules, err := json.Marshal(o.Spec)
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(filepath.Join(dir, namespace+"-"+o.Metadata.Name+".rules"), rules, 0o600))
		}
	}
	return dashboards
}

// TestInstallationsShareAPrometheus stops the schedulers and breaks the Kafka of one of three installations.
// Only its alerts may fire, and each must name it.
func TestInstallationsShareAPrometheus(t *testing.T) {
	tool(t, "promtool", "apt-get install prometheus")
	dir := t.TempDir()
	monitoringOf(t, dir, "belfry", "prod", "belfry")
	monitoringOf(t, dir, "belfry", "prod", "second")
	monitoringOf(t, dir, "belfry", "staging", "belfry")
	monitoringOf(t, dir, "kafka", "prod", "kafka")
	monitoringOf(t, dir, "kafka", "staging", "kafka")
	require.NoError(t, os.WriteFile(filepath.Join(dir, "test.yml"), []byte(`
rule_files: ['*.rules']
evaluation_interval: 5s
tests:
  - interval: 5s
    input_series:
      - {series: 'up{job="belfry-scheduler",namespace="prod",installation="prod",instance="a"}', values: 1x60 0x60}
      - {series: 'up{job="belfry-scheduler",namespace="prod",installation="prod.second",instance="b"}', values: 1x120}
      - {series: 'up{job="belfry-scheduler",namespace="staging",instance="c"}', values: 1x120}
      - {series: 'kafka_controller_offline_partitions{namespace="prod"}', values: 0x60 3x60}
      - {series: 'kafka_controller_offline_partitions{namespace="staging"}', values: 0x120}
    promql_expr_test:
      - eval_time: 9m
        expr: count by (alertname, installation) (ALERTS{alertstate="firing",alertname!="Watchdog"})
        exp_samples:
          - {labels: '{alertname="NoScheduler",installation="prod"}', value: 1}
          - {labels: '{alertname="MemberDown",installation="prod"}', value: 1}
          - {labels: '{alertname="OfflinePartitions",installation="prod"}', value: 1}
`), 0o600))
	test := exec.CommandContext(t.Context(), "promtool", "test", "rules", "test.yml")
	test.Dir = dir
	out, err := test.CombinedOutput()
	require.NoError(t, err, "%s", out)

	files, err := filepath.Glob(filepath.Join(dir, "staging-*.rules"))
	require.NoError(t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		requireSelected(t, string(text))
	}
}

// requireSelected requires that each of Belfry's metrics in a JSON document has the selector of the namespace staging.
func requireSelected(t *testing.T, document string) {
	t.Helper()
	for _, query := range regexp.MustCompile(`"(?:expr|query|summary)": ?"((?:[^"\\]|\\.)*)"`).FindAllStringSubmatch(document, -1) {
		for _, metric := range regexp.MustCompile(`belfry[_:][\w:]+\S*`).FindAllString(query[1], -1) {
			if !strings.HasPrefix(metric, "belfry_verify_") {
				require.Contains(t, metric, "staging|", query[1])
			}
		}
	}
}

func TestDashboardsOfInstallationsDiffer(t *testing.T) {
	seen := map[string]bool{}
	for _, namespace := range []string{"belfry", "prod", "staging"} {
		for file, text := range monitoringOf(t, t.TempDir(), "belfry", namespace, "belfry") {
			var dashboard struct {
				UID   string `json:"uid"`
				Title string `json:"title"`
			}
			require.NoError(t, json.Unmarshal([]byte(text), &dashboard))
			require.LessOrEqual(t, len(dashboard.UID), 40, "Grafana's limit")
			for _, name := range []string{file, dashboard.UID, dashboard.Title} {
				require.False(t, seen[name], name)
				seen[name] = true
			}
			if namespace == "staging" {
				requireSelected(t, text)
			}
		}
	}
}
