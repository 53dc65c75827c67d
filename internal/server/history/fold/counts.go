package fold

import (
	"context"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// counts contains the changes of a batch to the counts per minute, quarter of an
// hour, hour and day. For a run that changed, its old values are subtracted and its
// new ones added.
type counts struct {
	minutes, quarters map[unit]*model.Tally
	hours             map[unit]*spread
	days              model.DailyTotals
}

// unit is a minute, quarter of an hour, or hour of a cluster, counted from 1970,
// for a job or for all (0).
type unit struct {
	job     int64
	cluster string
	n       int64
}

// spread contains histograms of the duration and lateness of ended runs.
type spread struct{ durations, latenesses model.Histogram }

func newCounts() *counts {
	return &counts{map[unit]*model.Tally{}, map[unit]*model.Tally{}, map[unit]*spread{}, model.DailyTotals{}}
}

func (c *counts) run(job int64, r *model.Columns, by int64) {
	if r.Child {
		return
	}
	c.add(job, r.Cluster, r.Due, model.ClassOf(r.State), by)
	if r.Ended == 0 || model.ClassOf(r.State) == model.ClassSkipped || !r.HasDuration && !r.HasLateness {
		return
	}
	u := unit{0, r.Cluster, model.Floor(r.Due, time.Hour)}
	s := c.hours[u]
	if s == nil {
		s = &spread{model.Histogram{}, model.Histogram{}}
		c.hours[u] = s
	}
	if r.HasDuration {
		s.durations.Add(r.Duration, by)
	}
	if r.HasLateness {
		s.latenesses.Add(r.Lateness, by)
	}
}

func (c *counts) skip(job int64, cluster string, due, by int64) {
	c.add(job, cluster, due, model.ClassSkipped, by)
}

func (c *counts) add(job int64, cluster string, due int64, what model.Class, by int64) {
	tallyOf(c.minutes, unit{0, cluster, model.Floor(due, time.Minute)})[what] += by
	tallyOf(c.quarters, unit{0, cluster, model.Floor(due, model.Quarter)})[what] += by
	tallyOf(c.quarters, unit{job, cluster, model.Floor(due, model.Quarter)})[what] += by
}

func tallyOf(all map[unit]*model.Tally, u unit) *model.Tally {
	t := all[u]
	if t == nil {
		t = &model.Tally{}
		all[u] = t
	}
	return t
}

func (b *batch) writeCounts(ctx context.Context) error {
	const add = ` ON CONFLICT DO UPDATE SET succeeded = succeeded + excluded.succeeded, failed = failed + excluded.failed,
		skipped = skipped + excluded.skipped, other = other + excluded.other`
	for u, t := range b.counts.minutes {
		if *t == (model.Tally{}) {
			continue
		}
		if err := b.w.Exec(ctx, "INSERT INTO minutes (cluster, minute, succeeded, failed, skipped, other) VALUES (?, ?, ?, ?, ?, ?)"+add,
			u.cluster, u.n, t[model.ClassSucceeded], t[model.ClassFailed], t[model.ClassSkipped], t[model.ClassOther]); err != nil {
			return fmt.Errorf("counting: %w", err)
		}
	}
	for u, t := range b.counts.quarters {
		if *t == (model.Tally{}) {
			continue
		}
		if err := b.w.Exec(ctx, "INSERT INTO quarters (job, quarter, cluster, succeeded, failed, skipped, other) VALUES (?, ?, ?, ?, ?, ?, ?)"+add,
			u.job, u.n, u.cluster, t[model.ClassSucceeded], t[model.ClassFailed], t[model.ClassSkipped], t[model.ClassOther]); err != nil {
			return fmt.Errorf("counting: %w", err)
		}
	}
	for u, s := range b.counts.hours {
		if err := b.w.spread(ctx, u, s); err != nil {
			return fmt.Errorf("counting: %w", err)
		}
	}
	return b.w.addTotals(ctx, b.counts.days)
}

// spread adds to the histograms of an hour.
func (w *Writer) spread(ctx context.Context, u unit, s *spread) error {
	if len(s.durations)+len(s.latenesses) == 0 {
		return nil
	}
	var durations, latenesses []byte
	known, err := w.First(ctx, "SELECT durations, latenesses FROM hours WHERE cluster = ? AND hour = ?", []any{u.cluster, u.n}, &durations, &latenesses)
	if err != nil {
		return err
	}
	if known {
		d, err := model.UnpackHistogram(durations)
		if err != nil {
			return err
		}
		l, err := model.UnpackHistogram(latenesses)
		if err != nil {
			return err
		}
		s.durations.Merge(d)
		s.latenesses.Merge(l)
	}
	return w.Exec(ctx, "REPLACE INTO hours (cluster, hour, durations, latenesses) VALUES (?, ?, ?, ?)",
		u.cluster, u.n, model.PackHistogram(s.durations), model.PackHistogram(s.latenesses))
}

// noteGap stores a gap that includes its end.
func (w *Writer) noteGap(ctx context.Context, job string, first, last time.Time, reason string) error {
	return w.Exec(ctx, "INSERT OR IGNORE INTO gaps (job, first, last, reason) VALUES (?, ?, ?, ?)", job, model.Micros(first), model.Micros(last), reason)
}

// addTotals adds changes to the table.
func (w *Writer) addTotals(ctx context.Context, changes model.DailyTotals) error {
	for k, t := range changes {
		if t.IsZero() {
			continue
		}
		if err := w.addToDay(ctx, k, t); err != nil {
			return fmt.Errorf("adding to the daily totals of job %s: %w", k.Job, err)
		}
	}
	return nil
}

func (w *Writer) addToDay(ctx context.Context, k model.TotalsKey, change *model.Totals) error {
	var body []byte
	known, err := w.First(ctx, "SELECT body FROM totals WHERE day = ? AND job = ? AND cluster = ?", []any{k.Day, k.Job, k.Cluster}, &body)
	if err != nil {
		return err
	}
	if known {
		stored, rest, err := model.UnpackFigures(body)
		if err != nil {
			return err
		}
		change.Figures.Add(&stored)
		if err := change.AddHistograms(rest); err != nil {
			return err
		}
	}
	return w.Exec(ctx, "REPLACE INTO totals (day, job, cluster, body) VALUES (?, ?, ?, ?)", k.Day, k.Job, k.Cluster, change.Pack())
}
