package web

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/server/history"
)

// periodColumns is the number of columns in the chart of a period.
const periodColumns = 60

// durationPeriod is a choice of the chart of a job's durations.
type durationPeriod struct {
	option
	days int
}

func durationPeriods() []durationPeriod {
	return []durationPeriod{
		{option{"", "latest runs"}, 0},
		{option{"24h", "24 hours"}, 1},
		{option{"7d", "7 days"}, 7},
		{option{"30d", "30 days"}, 30},
		{option{"90d", "90 days"}, 90},
	}
}

// choosePeriod adds the choice of periods to a job's page, and replaces the chart of the latest runs
// if the reader has chosen one.
func (s *Site) choosePeriod(ctx context.Context, r *http.Request, rd reader, b *jobBody) error {
	periods, l := durationPeriods(), listingOf(r, "")
	for _, p := range periods {
		b.Periods = append(b.Periods, l.choices("period", p.option)...)
	}
	i := slices.IndexFunc(b.Periods, func(c choice) bool { return c.On })
	if i < 0 {
		return &badRequestError{"The period must be 24h, 7d, 30d or 90d."}
	}
	if periods[i].days == 0 {
		return nil
	}
	from := rd.clock.now.Add(-time.Duration(periods[i].days) * 24 * time.Hour)
	buckets, err := s.o.History.Stats(ctx, b.Row.Job.Job.Name, "", from, rd.clock.now, periodColumns)
	if err != nil {
		return fmt.Errorf("reading the durations: %w", err)
	}
	b.Chart, b.ByPeriod = periodChart(b.Row.Job.Job.Name, buckets, rd.clock), true
	return nil
}

// periodChart draws the median duration of the runs that were due in each bucket, and their 95th
// percentile above it. It has no bars if no run has ended.
func periodChart(name string, buckets []history.Bucket, c clock) columns {
	cols := make([]column, len(buckets))
	total := 0
	for i, b := range buckets {
		ended := b.Succeeded + b.Failed
		cols[i].Title = c.short(b.From.Truncate(time.Minute)) + ": " + counted(ended, "run")
		if ended == 0 {
			continue
		}
		total += ended
		class := good
		if b.Failed > 0 {
			class = bad
			cols[i].Title += fmt.Sprintf(", %d failed", b.Failed)
		}
		cols[i].Title += fmt.Sprintf(", median %s, 95th percentile %s", lasting(b.DurationP50), lasting(b.DurationP95))
		cols[i].Parts = []part{{string(class), b.DurationP50.Seconds() + 1e-9}, {"idle", (b.DurationP95 - b.DurationP50).Seconds()}}
		cols[i].Href = runQuery{Job: name, From: b.From.Format(time.RFC3339Nano), To: b.To.Format(time.RFC3339Nano)}.address()
	}
	if total == 0 {
		return columns{}
	}
	top := durationTop(time.Duration(highestOf(cols) * float64(time.Second)).Truncate(time.Microsecond))
	unit := fmt.Sprintf("%s; each column covers %s", counted(total, "run"), lasting(buckets[0].To.Sub(buckets[0].From)))
	chart := columnsOf(cols, top.Seconds(), 120, "Median durations of "+unit+".")
	chart.Unit, chart.Scale = unit, []string{lasting(top), lasting(top / 2), "0"}
	chart.Ticks = []string{c.short(buckets[0].From.Truncate(time.Minute)), "now"}
	return chart
}
