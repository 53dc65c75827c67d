package graph

import (
	"context"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// GridTimes is the number of due times in the grid.
const GridTimes = 16

// dueGrid is a table of jobs by due times. A column is an instant at which any of the jobs was due.
type dueGrid struct {
	Columns []gridColumn
	Rows    []gridRow
	Earlier string // the address of the due times before these
}

// gridColumn is the head of a column.
type gridColumn struct {
	Due       view.Moment
	Day, Time string // Day is empty if it is that of the column before
	Href      string
	Chosen    bool
}

// gridRow is a job in the grid.
type gridRow struct {
	Job     string
	Focus   bool
	Missing string // says that the job has no definition
	Cells   []gridCell
}

// gridCell is a due time of a job. It is zero if the job was not due.
type gridCell struct {
	Tone              view.Tone
	Sign, Title, Href string
}

// grid returns the last due times of jobs up to an instant, and highlights one job and its due time.
func (f *finder) grid(ctx context.Context, names []string, focus string, due, through time.Time) (dueGrid, error) {
	var g dueGrid
	var times []time.Time
	var complete time.Time // from here on, all runs were read
	rows := map[string][]history.RunRow{}
	for _, name := range names {
		page, err := f.rows(ctx, name, time.Time{}, through)
		if err != nil {
			return g, err
		}
		rows[name] = page.Runs
		for i := range page.Runs {
			r := &page.Runs[i]
			if times = append(times, r.Due); r.Skip != nil && r.Skip.Through.After(r.Due) && !r.Skip.Through.After(through) {
				times = append(times, r.Skip.Through)
			}
		}
		if n := len(page.Runs); n > 0 && page.Next != "" && page.Runs[n-1].Due.After(complete) {
			complete = page.Runs[n-1].Due
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	times = slices.CompactFunc(slices.DeleteFunc(times, complete.After), time.Time.Equal)
	if len(times) > GridTimes || !complete.IsZero() {
		times = times[max(0, len(times)-GridTimes):]
		g.Earlier = view.GraphPath(focus, times[0].Add(-time.Microsecond))
	}
	g.Columns = gridColumns(times, focus, due, f.clock)
	for _, name := range names {
		row := gridRow{Job: name, Focus: name == focus}
		if f.graph.Job(name) == nil {
			row.Missing = f.missing.Word
		}
		for _, at := range times {
			row.Cells = append(row.Cells, f.cell(rows[name], at))
		}
		g.Rows = append(g.Rows, row)
	}
	return g, nil
}

func gridColumns(times []time.Time, focus string, due time.Time, c view.Clock) (columns []gridColumn) {
	day := ""
	for _, at := range times {
		local := at.In(c.Zone)
		column := gridColumn{Due: c.Moment(at), Time: local.Format("15:04"), Href: view.GraphPath(focus, at), Chosen: at.Equal(due)}
		if local.Second() != 0 {
			column.Time = local.Format(time.TimeOnly)
		}
		if own := local.Format("2 Jan"); own != day {
			column.Day, day = own, own
		}
		columns = append(columns, column)
	}
	return columns
}

// cell returns the cell of the job with these rows.
func (f *finder) cell(rows []history.RunRow, at time.Time) gridCell {
	r := f.deciding(rows, at)
	if r == nil {
		return gridCell{}
	}
	if within := r.Skip != nil && at.After(r.Due) && at.Before(r.Skip.Through); within && !f.times(r.Job).Has(at) {
		return gridCell{} // a due time of another job
	}
	state := stateOf(r, at, f.clock)
	sign := map[view.Tone]string{view.Good: "✓", view.Bad: "✕", view.Busy: "▸", view.Wait: "…", view.Neutral: "–"}[state.Mark.Tone]
	if r.Marked {
		sign += "*"
	}
	return gridCell{Tone: state.Mark.Tone, Sign: sign, Title: state.words(r.Job, f.clock), Href: state.Href}
}
