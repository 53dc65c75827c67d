package read

import (
	"cmp"
	"context"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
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
func (d *Reader) PendingWork(ctx context.Context, name string, now time.Time) (PendingWork, error) {
	w := PendingWork{Timers: map[string]TimerCount{}, Backfills: map[string][]run.Progress{}}
	err := d.view(ctx, func(q *snapshot) error {
		where := &conditions{}
		where.and("r.id IN (SELECT id FROM runs INDEXED BY runs_waits WHERE waits IS NOT NULL)")
		where.and("+r.due <= ?", model.Micros(now)) // without staged runs; the plus keeps SQLite from using the index of due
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
			w.Timers[name] = TimerCount{Pending: pending, First: model.Instant(first)}
		}
		return err
	})
}

func (w *PendingWork) readBackfills(q *snapshot, only string) error {
	const query = "SELECT j.name, b.body FROM backfills b JOIN jobs j ON j.id = b.job WHERE ? IN ('', j.name) ORDER BY b.at"
	return q.each(query, []any{only}, func(scan func(...any) error) error {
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

// PendingTimers returns how many pending timers a job has.
func (d *Reader) PendingTimers(ctx context.Context, name string) (n int, err error) {
	err = d.view(ctx, func(q *snapshot) error {
		return q.each("SELECT pending FROM timers WHERE job = ? AND ?", []any{name, q.visibility.Job(name)}, func(scan func(...any) error) error { return scan(&n) })
	})
	return n, err
}

// timerWaits returns why due timers wait, by job.
func (q *snapshot) timerWaits() (map[string]run.Reason, error) {
	waits := map[string]run.Reason{}
	return waits, q.each("SELECT job, waits FROM timer_backlogs WHERE waits <> ''", nil, func(scan func(...any) error) error {
		var name, reason string
		err := scan(&name, &reason)
		waits[name] = run.Reason(reason)
		return err
	})
}

// TimersLostWith returns how many timers the deletion of a job would turn into dead letters.
func (d *Reader) TimersLostWith(ctx context.Context, name string) (n int, err error) {
	const sum = `SELECT coalesce((SELECT pending FROM timers WHERE job = ?), 0) + coalesce((SELECT unstarted FROM timer_backlogs WHERE job = ?), 0) WHERE ?`
	err = d.view(ctx, func(q *snapshot) error {
		_, err := q.first(sum, []any{name, name, q.visibility.Job(name)}, &n)
		return err
	})
	return n, err
}
