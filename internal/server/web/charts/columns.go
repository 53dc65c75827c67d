package charts

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/forecast"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// Columns is a chart of columns over time. It stretches to the width of its
// panel, so its labels are HTML beside it.
type Columns struct {
	Bars          []Bar
	Marks         []Bar // dashed lines: X, Y, W, H are the ends
	Width, Height int
	Label         string   // in words
	Unit          string   // of the vertical axis
	Scale         []string // the values at its top, middle and bottom
	Ticks         []string // evenly spaced below it
}

// Part is one piece of a column.
type Part struct {
	Class string
	N     float64
}

// Column stands for one stretch of time.
type Column struct {
	Parts []Part // from the bottom up
	Title string
	Href  string
}

// columnsOf draws columns of 8 units with a gap of 2, and height units high at the value top.
func columnsOf(cols []Column, top float64, height int, label string) Columns {
	c := Columns{Width: max(1, len(cols)*10-2), Height: height, Label: label}
	for i, col := range cols {
		y := float64(height)
		total := sum(col.Parts)
		for _, p := range col.Parts {
			if p.N <= 0 {
				continue
			}
			h := max(2, p.N/top*float64(height))
			y = max(0, y-h)
			c.Bars = append(c.Bars, Bar{X: i * 10, Y: int(math.Round(y)), W: 8, H: int(math.Ceil(h)), Class: p.Class, Title: col.Title, Href: col.Href})
		}
		if total == 0 {
			c.Bars = append(c.Bars, Bar{X: i * 10, Y: height - 1, W: 8, H: 1, Class: "base", Title: col.Title})
		}
	}
	return c
}

// Runs draws the runs of each minute from an instant on, until length has passed.
func Runs(cols []Column, from time.Time, length time.Duration, c view.Clock, label string) Columns {
	top := roundTop(highestOf(cols))
	chart := columnsOf(cols, top, 80, label)
	chart.Unit, chart.Scale = "runs per minute", []string{view.Grouped(int(top)), view.Grouped(int(top / 2)), "0"}
	for i := range 5 {
		chart.Ticks = append(chart.Ticks, from.Add(time.Duration(i)*length/4).In(c.Zone).Format("15:04"))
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

func highestOf(cols []Column) (highest float64) {
	for _, col := range cols {
		highest = max(highest, sum(col.Parts))
	}
	return highest
}

func sum(parts []Part) float64 {
	var n float64
	for _, p := range parts {
		n += p.N
	}
	return n
}

// LastHour draws how many runs were due in each minute of the last hour.
func LastHour(fires []history.Fires, c view.Clock) Columns {
	cols := make([]Column, 0, len(fires))
	highest, total, failures := 0, 0, 0
	for _, f := range fires {
		title := fmt.Sprintf("%s: %s", c.Short(f.At), view.Counted(f.Runs, "run"))
		if f.Failed > 0 {
			title += fmt.Sprintf(", %d failed", f.Failed)
		}
		other := f.Runs - f.Failed - f.Succeeded
		if other > 0 {
			title += fmt.Sprintf(", %d unfinished or cancelled", other)
		}
		cols = append(cols, Column{Title: title, Parts: []Part{{"bad", float64(f.Failed)}, {"good", float64(f.Succeeded)}, {"none", float64(other)}}})
		highest, total, failures = max(highest, f.Runs), total+f.Runs, failures+f.Failed
	}
	return Runs(cols, c.Now.Add(-time.Hour), time.Hour, c,
		fmt.Sprintf("Runs due in each minute of the last hour: %s in all, %d failed, at most %d in a minute.", view.Grouped(total), failures, highest))
}

// Hour draws how many runs are due in each minute of the hour that begins at from. It reports
// whether there were too many to count.
// The past comes from ran, which has the minutes of that hour or is nil.
func Hour(groups []forecast.Group, ran []history.Hour, from time.Time, c view.Clock) (Columns, bool) {
	var counts [60]int
	var limit forecast.Counter
	first := from.Truncate(time.Minute)
	for i, minute := range ran[:min(len(ran), len(counts))] {
		if !minute.At.After(c.Now) {
			counts[i] = minute.Ran
		}
	}
	for i := range groups {
		limit.Each(&groups[i], plan.Window{From: instant.Latest(from, c.Now), To: first.Add(time.Hour)}, func(at time.Time, skipped bool) {
			if !skipped {
				counts[at.Sub(first)/time.Minute] += len(groups[i].Jobs)
			}
		})
	}
	cols := make([]Column, 0, len(counts))
	for i, n := range counts {
		cols = append(cols, Column{Title: c.Short(first.Add(time.Duration(i)*time.Minute)) + ": " + view.Counted(n, "run"), Parts: []Part{{"busy", float64(n)}}})
	}
	label := fmt.Sprintf("Runs due in each minute of the hour from %s: at most %d in a minute.", c.Short(first), slices.Max(counts[:]))
	return Runs(cols, first, time.Hour, c, label), limit.Cut
}

// chartLeast is the smallest number of columns in a chart of runs. Without it, a
// single run would fill the whole panel.
const chartLeast = 30

// Durations draws how long the last runs of a job took, oldest first.
func Durations(runs []history.RunRow, c view.Clock) Columns {
	cols := make([]Column, 0, len(runs))
	var ended []time.Duration
	for i := range runs {
		r := &runs[i]
		took := r.Duration
		if r.State.Final() && took > 0 {
			ended = append(ended, took)
		}
		if took == 0 && !r.State.Final() && !r.StartedAt.IsZero() {
			took = max(0, c.Now.Sub(r.StartedAt))
		}
		title := c.Short(r.Due) + " " + view.MarkAt(r, c.Now).Word
		if took > 0 {
			title += ", took " + view.Lasting(took)
		}
		if r.Lateness >= time.Second {
			title += ", " + view.Lasting(r.Lateness) + " late"
		}
		class := string(view.ToneOf(r.State))
		if class == string(view.Neutral) {
			class = "skip"
		}
		cols = append(cols, Column{Title: title, Href: "/runs/" + view.ShortID(r.ID), Parts: []Part{{class, took.Seconds() + 1e-9}}})
	}
	top := durationTop(time.Duration(highestOf(cols) * float64(time.Second)).Truncate(time.Microsecond))
	missing := max(0, chartLeast-len(cols))
	cols = append(make([]Column, missing), cols...)
	chart := columnsOf(cols, top.Seconds(), 120, durationLabel(ended))
	chart.Unit, chart.Scale = "last "+view.Counted(len(runs), "run"), []string{view.Lasting(top), view.Lasting(top / 2), "0"}
	if len(ended) >= 5 {
		slices.Sort(ended)
		y := 120 - int(120*ended[len(ended)/2].Seconds()/top.Seconds())
		chart.Marks = []Bar{{X: 0, W: chart.Width, Y: y, H: y}}
	}
	if len(runs) > 0 {
		chart.Ticks = []string{c.Short(runs[0].Due), c.Short(runs[len(runs)-1].Due)}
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
		view.Counted(len(ended), "run"), view.Lasting(ended[len(ended)/2]), view.Lasting(ended[len(ended)-1]))
}

// Period draws the median duration of the runs that were due in each bucket, and their 95th
// percentile above it. It has no bars if no run has ended.
func Period(name string, buckets []history.Bucket, c view.Clock) Columns {
	cols := make([]Column, len(buckets))
	total := 0
	for i, b := range buckets {
		ended := b.Succeeded + b.Failed
		cols[i].Title = c.Short(b.From.Truncate(time.Minute)) + ": " + view.Counted(ended, "run")
		if ended == 0 {
			continue
		}
		total += ended
		class := view.Good
		if b.Failed > 0 {
			class = view.Bad
			cols[i].Title += fmt.Sprintf(", %d failed", b.Failed)
		}
		cols[i].Title += fmt.Sprintf(", median %s, 95th percentile %s", view.Lasting(b.DurationP50), view.Lasting(b.DurationP95))
		cols[i].Parts = []Part{{string(class), b.DurationP50.Seconds() + 1e-9}, {"idle", (b.DurationP95 - b.DurationP50).Seconds()}}
		cols[i].Href = view.RunQuery{Job: name, From: b.From.Format(time.RFC3339Nano), To: b.To.Format(time.RFC3339Nano)}.Address()
	}
	if total == 0 {
		return Columns{}
	}
	top := durationTop(time.Duration(highestOf(cols) * float64(time.Second)).Truncate(time.Microsecond))
	unit := fmt.Sprintf("%s; each column covers %s", view.Counted(total, "run"), view.Lasting(buckets[0].To.Sub(buckets[0].From)))
	chart := columnsOf(cols, top.Seconds(), 120, "Median durations of "+unit+".")
	chart.Unit, chart.Scale = unit, []string{view.Lasting(top), view.Lasting(top / 2), "0"}
	chart.Ticks = []string{c.Short(buckets[0].From.Truncate(time.Minute)), "now"}
	return chart
}
