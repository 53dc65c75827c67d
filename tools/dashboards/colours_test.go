package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/stretchr/testify/require"
)

// forAllClusters fills in the variable, as Grafana does.
func forAllClusters(query string) string { return strings.ReplaceAll(query, "$cluster", allClusters) }

// TestColoursHaveTheirMeaning applies Grafana's rule to the JSON: the last step that a value reaches gives the colour.
func TestColoursHaveTheirMeaning(t *testing.T) {
	type samples map[float64]string
	fact := samples{0: "text", 100: "text"}
	fault := samples{0: "green", 1: "red", 5: "red"}
	warning := samples{0: "green", 1: "orange"}
	needed := samples{0: "red", 1: "green", 100: "green"}
	one := samples{0: "red", 1: "green", 2: "red"}
	want := map[string]samples{
		"Late starts, 1 h": {0.0005: "green", 0.002: "red"}, "Oldest run that waits": {1: "green", 31: "red"}, "Shards owned": {0.875: "red", 1: "green"},
		"Jobs": fact, "Enqueued, 1 h": fact, "Retries, 1 h": fact, "Longest command": fact, "Placed again, 1 h": fact,
		"Missed, 1 h": fault, "Lost, 1 h": fault, "Set aside": fault, "Offline partitions": fault, "Under min ISR": fault,
		"Unclean elections": fault, "Pages now": fault, "Targets down": fault, "Under-replicated": warning, "Tickets now": warning,
		"Live workers": needed, "Brokers": needed, "Active controllers": one, "Watchdog": one,
	}
	for _, b := range boards() {
		text, err := b.json()
		require.NoError(t, err)
		var d dashboard.Dashboard
		require.NoError(t, json.Unmarshal(text, &d))
		require.Equal(t, strings.Contains(string(text), "$cluster"), len(d.Templating.List) == 1, "%s: the variable", b.title)
		for _, either := range d.Panels {
			p := either.Panel
			if p.Type != "stat" {
				continue
			}
			require.Contains(t, want, *p.Title)
			for value, colour := range want[*p.Title] {
				require.Equal(t, colour, colourOf(p.FieldConfig.Defaults.Thresholds.Steps, value), "%s %v", *p.Title, value)
			}
			delete(want, *p.Title)
		}
	}
	require.Empty(t, want)
}

func colourOf(steps []dashboard.Threshold, value float64) (colour string) {
	for _, step := range steps {
		if step.Value == nil || value >= *step.Value {
			colour = step.Color
		}
	}
	return colour
}
