package history

import (
	"cmp"
	"context"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// maxPendingRuns is how many unstarted runs PendingWork reads.
const maxPendingRuns = 2000

// PendingWork is what will run apart from the future due times of schedules.
type PendingWork struct {
	Runs []admin.PendingRun
	Cut  bool // there are more runs
	// Timers and Backfills are by job. Only running backfills are included.
	Timers    map[string]TimerCount
	Backfills map[string][]run.Progress
}

// TimerCount is the number of a job's pending timers, and the time of the first.
type TimerCount struct {
	Pending int
	First   time.Time
}

// PendingWork returns the pending work of a job, or of all jobs ("").
func (d *DB) PendingWork(ctx context.Context, name string, now time.Time) (PendingWork, error) {
	w := PendingWork{Timers: map[string]TimerCount{}, Backfills: map[string][]run.Progress{}}
	err := d.view(ctx, func(q *snapshot) error {
		where := &conditions{}
		where.and("r.id IN (SELECT id FROM runs INDEXED BY runs_waits WHERE waits IS NOT NULL)")
		where.and("+r.due <= ?", micros(now)) // without staged runs; the plus keeps SQLite from using the index of due
		where.equal("+j.name", name)
		runs, err := q.runs(where, "r.id", maxPendingRuns+1)
		w.Runs, w.Cut = admin.PendingRuns(runs, now), len(runs) > maxPendingRuns
		return cmp.Or(err, w.readTimers(q, name), w.readBackfills(q, name))
	})
	return w, err
}

func (w *PendingWork) readTimers(q *snapshot, only string) error {
	return q.each("SELECT job, pending, next FROM timers WHERE pending > 0 AND ? IN ('', job)", []any{only}, func(scan func(...any) error) error {
		var name string
		var pending int
		var first int64
		err := scan(&name, &pending, &first)
		if q.visibility.Job(name) {
			w.Timers[name] = TimerCount{Pending: pending, First: instant(first)}
		}
		return err
	})
}

func (w *PendingWork) readBackfills(q *snapshot, only string) error {
	const query = "SELECT j.name, b.body FROM backfills b JOIN jobs j ON j.id = b.job WHERE instr(b.body, ?) > 0 AND ? IN ('', j.name) ORDER BY b.at"
	return q.each(query, []any{[]byte(run.PhaseRunning), only}, func(scan func(...any) error) error {
		var name string
		var body []byte
		if err := scan(&name, &body); err != nil {
			return err
		}
		var p run.Progress
		err := topic.Unmarshal(body, &p)
		if p.Phase == run.PhaseRunning && q.visibility.At(name, p.At) {
			q.visibility.ConcealBackfill(&p)
			w.Backfills[name] = append(w.Backfills[name], p)
		}
		return err
	})
}
