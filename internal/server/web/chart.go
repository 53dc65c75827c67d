package web

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// columns is a chart of columns over time. It stretches to the width of its
// panel, so its labels are HTML beside it.
type columns struct {
	Bars          []bar
	Marks         []bar // dashed lines: X, Y, W, H are the ends
	Width, Height int
	Label         string   // in words
	Unit          string   // of the vertical axis
	Scale         []string // the values at its top, middle and bottom
	Ticks         []string // evenly spaced below it
}

// part is one piece of a column.
type part struct {
	Class string
	N     float64
}

// column stands for one stretch of time.
type column struct {
	Parts []part // from the bottom up
	Title string
	Href  string
}

// columnsOf draws columns of 8 units with a gap of 2, and height units high at the value top.
func columnsOf(cols []column, top float64, height int, label string) columns {
	c := columns{Width: max(1, len(cols)*10-2), Height: height, Label: label}
	for i, col := range cols {
		y := float64(height)
		total := sum(col.Parts)
		for _, p := range col.Parts {
			if p.N <= 0 {
				continue
			}
			h := max(2, p.N/top*float64(height))
			y = max(0, y-h)
			c.Bars = append(c.Bars, bar{X: i * 10, Y: int(math.Round(y)), W: 8, H: int(math.Ceil(h)), Class: p.Class, Title: col.Title, Href: col.Href})
		}
		if total == 0 {
			c.Bars = append(c.Bars, bar{X: i * 10, Y: height - 1, W: 8, H: 1, Class: "base", Title: col.Title})
		}
	}
	return c
}

// runsChart draws the runs of each minute from an instant on, until length has passed.
func runsChart(cols []column, from time.Time, length time.Duration, c clock, label string) columns {
	top := roundTop(highestOf(cols))
	chart := columnsOf(cols, top, 80, label)
	chart.Unit, chart.Scale = "runs per minute", []string{grouped(int(top)), grouped(int(top / 2)), "0"}
	for i := range 5 {
		chart.Ticks = append(chart.Ticks, from.Add(time.Duration(i)*length/4).In(c.zone).Format("15:04"))
	}
	return chart
}

// roundTop returns the top of an axis that reaches n and whose half is a round number too.
func roundTop(n float64) float64 {
	for power := 1.0; ; power *= 10 {
		for _, step := range []float64{2, 4, 6, 8, 10} {
			if step*power >= n {
				return step * power
			}
		}
	}
}

// durationTop returns the top of an axis that reaches d.
func durationTop(d time.Duration) time.Duration {
	for _, unit := range []struct{ length, upTo time.Duration }{{time.Millisecond, time.Second}, {time.Second, time.Minute}, {time.Minute, time.Hour}} {
		if d <= unit.upTo {
			return time.Duration(roundTop(float64(d)/float64(unit.length))) * unit.length
		}
	}
	return time.Duration(roundTop(d.Hours())) * time.Hour
}

func highestOf(cols []column) (highest float64) {
	for _, col := range cols {
		highest = max(highest, sum(col.Parts))
	}
	return highest
}

func sum(parts []part) float64 {
	var n float64
	for _, p := range parts {
		n += p.N
	}
	return n
}

// firesChart draws how many runs were due in each minute of the last hour.
func firesChart(fires []history.Fires, c clock) columns {
	cols := make([]column, 0, len(fires))
	highest, total, failures := 0, 0, 0
	for _, f := range fires {
		title := fmt.Sprintf("%s: %s", c.short(f.At), counted(f.Runs, "run"))
		if f.Failed > 0 {
			title += fmt.Sprintf(", %d failed", f.Failed)
		}
		other := f.Runs - f.Failed - f.Succeeded
		if other > 0 {
			title += fmt.Sprintf(", %d unfinished or cancelled", other)
		}
		cols = append(cols, column{Title: title, Parts: []part{{"bad", float64(f.Failed)}, {"good", float64(f.Succeeded)}, {"none", float64(other)}}})
		highest, total, failures = max(highest, f.Runs), total+f.Runs, failures+f.Failed
	}
	return runsChart(cols, c.now.Add(-time.Hour), time.Hour, c,
		fmt.Sprintf("Runs due in each minute of the last hour: %s in all, %d failed, at most %d in a minute.", grouped(total), failures, highest))
}

// hourChart draws how many runs are due in each minute of the hour that begins at from. It reports
// whether there were too many to count.
func hourChart(groups []dueGroup, from time.Time, c clock) (columns, bool) {
	var counts [60]int
	var limit counter
	first := from.Truncate(time.Minute)
	for i := range groups {
		limit.each(&groups[i], plan.Window{From: from, To: first.Add(time.Hour)}, func(at time.Time, skipped bool) {
			if !skipped {
				counts[at.Sub(first)/time.Minute] += len(groups[i].jobs)
			}
		})
	}
	cols := make([]column, 0, len(counts))
	for i, n := range counts {
		cols = append(cols, column{Title: c.short(first.Add(time.Duration(i)*time.Minute)) + ": " + counted(n, "run"), Parts: []part{{"busy", float64(n)}}})
	}
	label := fmt.Sprintf("Runs due in each minute of the hour from %s: at most %d in a minute.", c.short(first), slices.Max(counts[:]))
	return runsChart(cols, first, time.Hour, c, label), limit.cut
}

// chartLeast is the smallest number of columns in a chart of runs. Without it, a
// single run would fill the whole panel.
const chartLeast = 30

// durationChart draws how long the last runs of a job took, oldest first.
func durationChart(runs []history.RunRow, c clock) columns {
	cols := make([]column, 0, len(runs))
	var ended []time.Duration
	for i := range runs {
		r := &runs[i]
		took := r.Duration
		if r.State.Final() && took > 0 {
			ended = append(ended, took)
		}
		if took == 0 && !r.State.Final() && !r.StartedAt.IsZero() {
			took = max(0, c.now.Sub(r.StartedAt))
		}
		title := c.short(r.Due) + " " + markAt(r, c.now).Word
		if took > 0 {
			title += ", took " + lasting(took)
		}
		if r.Lateness >= time.Second {
			title += ", " + lasting(r.Lateness) + " late"
		}
		class := string(toneOf(r.State))
		if class == string(none) {
			class = "skip"
		}
		cols = append(cols, column{Title: title, Href: "/runs/" + shortID(r.ID), Parts: []part{{class, took.Seconds() + 1e-9}}})
	}
	top := durationTop(time.Duration(highestOf(cols) * float64(time.Second)).Truncate(time.Microsecond))
	missing := max(0, chartLeast-len(cols))
	cols = append(make([]column, missing), cols...)
	chart := columnsOf(cols, top.Seconds(), 120, durationLabel(ended))
	chart.Unit, chart.Scale = "last "+counted(len(runs), "run"), []string{lasting(top), lasting(top / 2), "0"}
	if len(ended) >= 5 {
		slices.Sort(ended)
		y := 120 - int(120*ended[len(ended)/2].Seconds()/top.Seconds())
		chart.Marks = []bar{{X: 0, W: chart.Width, Y: y, H: y}}
	}
	if len(runs) > 0 {
		chart.Ticks = []string{c.short(runs[0].Due), c.short(runs[len(runs)-1].Due)}
		if missing > 0 {
			chart.Ticks[0] = ""
		}
	}
	return chart
}

func durationLabel(ended []time.Duration) string {
	if len(ended) == 0 {
		return "Duration of the last runs: none has ended."
	}
	slices.Sort(ended)
	return fmt.Sprintf("Duration of the last %s: median %s, longest %s.",
		counted(len(ended), "run"), lasting(ended[len(ended)/2]), lasting(ended[len(ended)-1]))
}

// meter is a bar that shows how much of something is in use.
type meter struct {
	Used, Total int
	Tone        tone
	Label       string
}

func meterOf(used, total int, label string) meter {
	m := meter{Used: used, Total: total, Tone: good, Label: label}
	switch {
	case total == 0 || used >= total:
		m.Tone = bad
	case used*5 >= total*4:
		m.Tone = late
	}
	return m
}

// Width returns the used part in percent.
func (m meter) Width() int {
	if m.Total <= 0 {
		return 0
	}
	return min(100, 100*m.Used/m.Total)
}
