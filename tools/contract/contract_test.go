package main

import (
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/app"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
	"github.com/belfry-cron/belfry/internal/worker/executor/drivers"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

// TestPagesAreWritten checks that the pages match the code.
func TestPagesAreWritten(t *testing.T) {
	for name, page := range pages() {
		want, err := page(repo.Path(t, "."))
		require.NoError(t, err)
		got, err := os.ReadFile(repo.Path(t, name))
		require.NoError(t, err)
		require.Equal(t, want, string(got), "%s is out of date: go run ./tools/contract", name)
	}
}

// TestEachRoleShowsTheGoldenSignals checks for metrics of traffic, latency,
// errors and saturation.
func TestEachRoleShowsTheGoldenSignals(t *testing.T) {
	parts, err := app.Metrics(drivers.All())
	require.NoError(t, err)
	signals := map[string][]metric.Signal{}
	for _, p := range parts {
		if p.Name == "process" || p.Name == "Kafka clients" {
			continue // not a role
		}
		for _, d := range p.Descs {
			signals[p.Name] = append(signals[p.Name], d.Signal)
		}
	}
	for _, role := range []string{"scheduler", "worker", "server"} {
		for _, want := range metric.Signals() {
			require.True(t, slices.Contains(signals[role], want), "no metric of %s tells of %s", role, want)
		}
	}
}

// TestRulesAndPanelsUseWhatExists checks that the metrics in alerts and panels
// exist.
func TestRulesAndPanelsUseWhatExists(t *testing.T) {
	known, err := described()
	require.NoError(t, err)
	all, err := rules(repo.Path(t, "."))
	require.NoError(t, err)
	for _, r := range all {
		if r.Record != "" {
			known[r.Record] = metric.Desc{}
		}
	}
	known["belfry_verify_acknowledged_total"] = metric.Desc{} // shown by test/faults/verify, which is no role
	check := func(expr, where string) {
		for _, name := range named(expr) {
			require.Contains(t, known, bare(name, known), "%s uses a metric that does not exist: %s", where, expr)
		}
	}
	for _, r := range all {
		check(r.Expr, place(t, r.file, ": "+r.Alert+r.Record+"\n"))
	}
	boards, err := dashboards(repo.Path(t, "."))
	require.NoError(t, err)
	for _, d := range boards {
		for title, exprs := range d.panels {
			for _, expr := range exprs {
				check(expr, place(t, d.file, `"title": "`+title+`"`))
			}
		}
	}
}
