package fold

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/ledger"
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

func (c *counts) run(job int64, whole *ledger.Run, r *model.Columns, by int64) {
	c.days.AddRun(whole, r, by)
	if r.Child {
		return
	}
	c.add(job, r.Cluster, r.Due, model.ClassOf(r.State), by)
	if r.Ended == 0 || model.ClassOf(r.State) == model.ClassSkipped || !r.HasDuration && !r.HasLateness {
		return
	}
	s := model.Entry(c.hours, unit{0, r.Cluster, model.Floor(r.Due, time.Hour)})
	if r.HasDuration {
		s.durations.Add(r.Duration, by)
	}
	if r.HasLateness {
		s.latenesses.Add(r.Lateness, by)
	}
}

func (c *counts) skip(job int64, s *ledger.Skip, cluster string, by int64) {
	c.days.AddSkip(s, cluster, by)
	c.add(job, cluster, model.Micros(s.Due), model.ClassSkipped, by*int64(max(s.Count, 1)))
}

func (c *counts) add(job int64, cluster string, due int64, what model.Class, by int64) {
	model.Entry(c.minutes, unit{0, cluster, model.Floor(due, time.Minute)})[what] += by
	model.Entry(c.quarters, unit{0, cluster, model.Floor(due, model.Quarter)})[what] += by
	model.Entry(c.quarters, unit{job, cluster, model.Floor(due, model.Quarter)})[what] += by
}

func (b *batch) writeCounts() {
	const add = ` ON CONFLICT DO UPDATE SET succeeded = succeeded + excluded.succeeded, failed = failed + excluded.failed,
		skipped = skipped + excluded.skipped, other = other + excluded.other`
	for u, t := range b.counts.minutes {
		if *t != (model.Tally{}) {
			b.w.Exec("INSERT INTO minutes (cluster, minute, succeeded, failed, skipped, other) VALUES (?, ?, ?, ?, ?, ?)"+add,
				u.cluster, u.n, t[model.ClassSucceeded], t[model.ClassFailed], t[model.ClassSkipped], t[model.ClassOther])
		}
	}
	for u, t := range b.counts.quarters {
		if *t != (model.Tally{}) {
			b.w.Exec("INSERT INTO quarters (job, quarter, cluster, succeeded, failed, skipped, other) VALUES (?, ?, ?, ?, ?, ?, ?)"+add,
				u.job, u.n, u.cluster, t[model.ClassSucceeded], t[model.ClassFailed], t[model.ClassSkipped], t[model.ClassOther])
		}
	}
	for u, s := range b.counts.hours {
		b.w.spread(u, s)
	}
	b.w.addTotals(b.counts.days)
}

// spread adds to the histograms of an hour.
func (w *Writer) spread(u unit, s *spread) {
	if len(s.durations)+len(s.latenesses) == 0 {
		return
	}
	var durations, latenesses []byte
	known := w.Query("SELECT durations, latenesses FROM hours WHERE cluster = ? AND hour = ?", u.cluster, u.n).First(&durations, &latenesses)
	if known {
		w.Check(s.durations.AddPacked(durations))
		w.Check(s.latenesses.AddPacked(latenesses))
	}
	w.Exec("REPLACE INTO hours (cluster, hour, durations, latenesses) VALUES (?, ?, ?, ?)",
		u.cluster, u.n, model.PackHistogram(s.durations), model.PackHistogram(s.latenesses))
}

// noteGap stores a gap that includes its end.
func (w *Writer) noteGap(job string, first, last time.Time, reason string) {
	w.Exec("INSERT OR IGNORE INTO gaps (job, first, last, reason) VALUES (?, ?, ?, ?)", job, model.Micros(first), model.Micros(last), reason)
}

// addTotals adds changes to the table.
func (w *Writer) addTotals(changes model.DailyTotals) {
	for k, change := range changes {
		if change.IsZero() {
			continue
		}
		var body []byte
		known := w.Query("SELECT body FROM totals WHERE day = ? AND job = ? AND cluster = ?", k.Day, k.Job, k.Cluster).First(&body)
		if known {
			stored, rest, err := model.UnpackFigures(body)
			w.Check(err)
			change.Figures.Add(&stored)
			w.Check(change.AddHistograms(rest))
		}
		w.Exec("REPLACE INTO totals (day, job, cluster, body) VALUES (?, ?, ?, ?)", k.Day, k.Job, k.Cluster, change.Pack())
	}
}
