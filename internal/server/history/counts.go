package history

import (
	"context"
	"fmt"
	"time"
)

// counts contains the changes of a batch to the counts per minute, quarter of an
// hour, hour and day. For a run that changed, its old values are subtracted and its
// new ones added.
type counts struct {
	minutes, quarters map[unit]*tally
	hours             map[unit]*spread
	days              dailyTotals
}

// unit is a minute, quarter of an hour, or hour of a cluster, counted from 1970,
// for a job or for all (0).
type unit struct {
	job     int64
	cluster string
	n       int64
}

// quarter divides the offsets of all time zones.
const quarter = 15 * time.Minute

// tally counts due times by result.
type tally [classSkipped + 1]int64

// spread contains histograms of the duration and lateness of ended runs.
type spread struct{ durations, latenesses histogram }

func newCounts() *counts {
	return &counts{map[unit]*tally{}, map[unit]*tally{}, map[unit]*spread{}, dailyTotals{}}
}

func (c *counts) run(job int64, r *columns, by int64) {
	if r.child {
		return
	}
	c.add(job, r.cluster, r.due, classOf(r.state), by)
	if r.ended == 0 || classOf(r.state) == classSkipped || !r.hasDuration && !r.hasLateness {
		return
	}
	u := unit{0, r.cluster, floor(r.due, time.Hour)}
	s := c.hours[u]
	if s == nil {
		s = &spread{histogram{}, histogram{}}
		c.hours[u] = s
	}
	if r.hasDuration {
		s.durations.add(r.duration, by)
	}
	if r.hasLateness {
		s.latenesses.add(r.lateness, by)
	}
}

func (c *counts) skip(job int64, cluster string, due, by int64) {
	c.add(job, cluster, due, classSkipped, by)
}

func (c *counts) add(job int64, cluster string, due int64, what class, by int64) {
	tallyOf(c.minutes, unit{0, cluster, floor(due, time.Minute)})[what] += by
	tallyOf(c.quarters, unit{0, cluster, floor(due, quarter)})[what] += by
	tallyOf(c.quarters, unit{job, cluster, floor(due, quarter)})[what] += by
}

func tallyOf(all map[unit]*tally, u unit) *tally {
	t := all[u]
	if t == nil {
		t = &tally{}
		all[u] = t
	}
	return t
}

func (b *batch) writeCounts(ctx context.Context) error {
	const add = ` ON CONFLICT DO UPDATE SET succeeded = succeeded + excluded.succeeded, failed = failed + excluded.failed,
		skipped = skipped + excluded.skipped, other = other + excluded.other`
	for u, t := range b.counts.minutes {
		if *t == (tally{}) {
			continue
		}
		if err := b.w.exec(ctx, "INSERT INTO minutes (cluster, minute, succeeded, failed, skipped, other) VALUES (?, ?, ?, ?, ?, ?)"+add,
			u.cluster, u.n, t[classSucceeded], t[classFailed], t[classSkipped], t[classOther]); err != nil {
			return fmt.Errorf("counting: %w", err)
		}
	}
	for u, t := range b.counts.quarters {
		if *t == (tally{}) {
			continue
		}
		if err := b.w.exec(ctx, "INSERT INTO quarters (job, quarter, cluster, succeeded, failed, skipped, other) VALUES (?, ?, ?, ?, ?, ?, ?)"+add,
			u.job, u.n, u.cluster, t[classSucceeded], t[classFailed], t[classSkipped], t[classOther]); err != nil {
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
func (w *writer) spread(ctx context.Context, u unit, s *spread) error {
	if len(s.durations)+len(s.latenesses) == 0 {
		return nil
	}
	var durations, latenesses []byte
	known, err := w.first(ctx, "SELECT durations, latenesses FROM hours WHERE cluster = ? AND hour = ?", []any{u.cluster, u.n}, &durations, &latenesses)
	if err != nil {
		return err
	}
	if known {
		d, err := unpackHistogram(durations)
		if err != nil {
			return err
		}
		l, err := unpackHistogram(latenesses)
		if err != nil {
			return err
		}
		s.durations.merge(d)
		s.latenesses.merge(l)
	}
	return w.exec(ctx, "REPLACE INTO hours (cluster, hour, durations, latenesses) VALUES (?, ?, ?, ?)",
		u.cluster, u.n, packHistogram(s.durations), packHistogram(s.latenesses))
}
