package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/grafana/grafana-foundation-sdk/go/cog/plugins"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/timeseries"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
)

// TestBoardsAreWritten checks that the committed files match the tables.
func TestBoardsAreWritten(t *testing.T) {
	written := map[string]bool{}
	for _, b := range boards() {
		want, err := b.json()
		require.NoError(t, err)
		name := repo.Path(t, folder+"/"+b.uid+".json")
		got, err := os.ReadFile(name)
		require.NoError(t, err)
		require.Equal(t, string(want), string(got), "%s is out of date: go run ./tools/dashboards", name)
		written[name] = true
	}
	files, err := filepath.Glob(repo.Path(t, folder+"/*.json"))
	require.NoError(t, err)
	require.Len(t, files, len(written), "a dashboard that nothing writes")
}

// TestBoardsAreValid checks that Grafana's strict parser accepts each
// dashboard, that no panels overlap, and that each panel has a unit, a
// description and a data source.
func TestBoardsAreValid(t *testing.T) {
	plugins.RegisterDefaultPlugins()
	for _, b := range boards() {
		text, err := os.ReadFile(repo.Path(t, folder+"/"+b.uid+".json"))
		require.NoError(t, err)
		var strict, d dashboard.Dashboard
		require.Empty(t, said(strict.UnmarshalJSONStrict(text)), b.title)
		require.NoError(t, json.Unmarshal(text, &d), b.title)
		require.Empty(t, said(d.Validate()), b.title)
		require.Len(t, d.Panels, len(b.panels))
		taken := map[[2]uint32]string{}
		titles := map[string]bool{}
		for _, either := range d.Panels {
			p := either.Panel
			require.NotNil(t, p, b.title)
			at := b.title + ": " + *p.Title
			require.False(t, titles[*p.Title], "%s: twice", at)
			titles[*p.Title] = true
			require.NotEmpty(t, *p.Description, at)
			if p.Type == "timeseries" {
				options := p.Options.(*timeseries.Options)
				require.True(t, options.Legend.ShowLegend, at)
				require.NotEmpty(t, options.Tooltip.Mode, at)
			}
			require.NotEmpty(t, *p.FieldConfig.Defaults.Unit, at)
			require.Equal(t, "belfry-prometheus", *p.Datasource.Uid, at)
			require.LessOrEqual(t, p.GridPos.X+p.GridPos.W, uint32(gridWidth), at)
			for x := range p.GridPos.W {
				for y := range p.GridPos.H {
					place := [2]uint32{p.GridPos.X + x, p.GridPos.Y + y}
					require.Empty(t, taken[place], "%s lies over %s", at, taken[place])
					taken[place] = at
				}
			}
		}
	}
}

// TestStrictReadingRefuses checks that the strict parser reports a misspelt
// key.
func TestStrictReadingRefuses(t *testing.T) {
	plugins.RegisterDefaultPlugins()
	text, err := boards()[0].json()
	require.NoError(t, err)
	var raw map[string]any
	require.NoError(t, json.Unmarshal(text, &raw))
	raw["panles"] = raw["panels"]
	wrong, err := json.Marshal(raw)
	require.NoError(t, err)
	var d dashboard.Dashboard
	require.Contains(t, said(d.UnmarshalJSONStrict(wrong)), "panles")
}

// said returns the text of an error. The SDK can return an empty list as an
// error.
func said(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
