package main

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"html/template"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/chart"
	"github.com/belfry-cron/belfry/test/harness/observe"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

//go:embed picture.html
var page string

// drawn is a panel with its place on the dashboard.
type drawn struct {
	Title, Says, Number        string
	Chart                      template.HTML
	Row, Column, Height, Width uint32
}

// draw writes each dashboard with the data of the last minute as a page that
// needs no Grafana. has reports whether a panel has data.
func draw(t *testing.T, s *observe.Stack, dir string, has func(panel) bool) {
	t.Helper()
	require.NoError(t, os.MkdirAll(dir, 0o755))
	layout, err := template.New("page").Parse(page)
	require.NoError(t, err)
	for _, b := range boards() {
		text, err := os.ReadFile(repo.Path(t, folder+"/"+b.uid+".json"))
		require.NoError(t, err)
		var d dashboard.Dashboard
		require.NoError(t, json.Unmarshal(text, &d))
		var panels []drawn
		for i, p := range b.panels {
			if !has(p) {
				continue
			}
			at := d.Panels[i].Panel.GridPos
			made := drawn{Title: p.title, Says: p.says, Row: at.Y + 1, Column: at.X + 1, Height: at.H, Width: at.W}
			if p.now {
				made.Number = number(t, s, p)
			} else {
				made.Chart = plotted(t, s, p)
			}
			panels = append(panels, made)
		}
		file, err := os.Create(filepath.Join(dir, b.uid+".html"))
		require.NoError(t, err)
		require.NoError(t, layout.Execute(file, map[string]any{"Title": b.title, "Style": chart.Style(), "Panels": panels}))
		require.NoError(t, file.Close())
	}
	t.Logf("figure: %d dashboards drawn in %s", len(boards()), dir)
}

// scale returns the suffix of an axis for one of Grafana's units, and the factor
// for its values.
func scale(t *testing.T, unit string) (suffix string, factor float64) {
	t.Helper()
	suffixes := map[string]string{
		"short": "", "s": " s", "ms": " ms", "percentunit": " %", "ops": " /s", "reqps": " req/s", "Bps": " kB/s", "bytes": " MB",
	}
	require.Contains(t, suffixes, unit)
	factors := map[string]float64{"percentunit": 100, "Bps": 1e-3, "bytes": 1e-6}
	if f := factors[unit]; f != 0 {
		return suffixes[unit], f
	}
	return suffixes[unit], 1
}

func number(t *testing.T, s *observe.Stack, p panel) string {
	t.Helper()
	found, err := s.Query(t.Context(), forAllClusters(p.query))
	require.NoError(t, err, p.title)
	require.NotEmpty(t, found, p.title)
	value, err := strconv.ParseFloat(found[0].Value, 64)
	require.NoError(t, err, p.title)
	suffix, factor := scale(t, p.unit)
	return fmt.Sprintf("%.3g%s", value*factor, suffix)
}

// span is how many seconds a chart shows.
const span = 60

func plotted(t *testing.T, s *observe.Stack, p panel) template.HTML {
	t.Helper()
	found, err := s.Query(t.Context(), fmt.Sprintf("(%s)[%ds:5s]", forAllClusters(p.query), span))
	require.NoError(t, err, p.title)
	suffix, factor := scale(t, p.unit)
	c := chart.Chart{Width: 460, Height: 230, Seconds: span}
	most, now, points := 0.0, 0.0, 0
	for _, series := range found {
		now = max(now, series.Curve[len(series.Curve)-1].At)
		for _, point := range series.Curve {
			if !math.IsNaN(point.Value) {
				most = max(most, point.Value*factor)
			}
		}
	}
	for _, series := range found {
		l := chart.Line{Class: []string{"p50", "p99", "worst"}[len(c.Lines)%3], Name: named(p.legend, series.Labels), Values: make([]float64, span+1)}
		for second := range l.Values {
			l.Values[second] = math.NaN()
		}
		highest := 0.0
		for _, point := range series.Curve {
			if second := span - int(now-point.At); second >= 0 && !math.IsNaN(point.Value) {
				l.Values[second] = point.Value * factor
				highest = max(highest, l.Values[second])
				points++
			}
		}
		if highest > 0 || most == 0 { // otherwise, the names of series without values hide the others
			c.Lines = append(c.Lines, l)
		}
	}
	require.Greater(t, points, 1, "%s: nothing to draw", p.title)
	if most == 0 {
		most = 1
	}
	c.Axis = chart.UpTo(most, suffix)
	svg, err := c.SVG()
	require.NoError(t, err, p.title)
	return svg
}

// named puts a series' labels into a legend, as Grafana does.
func named(legend string, labels map[string]string) string {
	return regexp.MustCompile(`{{(\w+)}}`).ReplaceAllStringFunc(legend, func(label string) string { return labels[label[2:len(label)-2]] })
}
