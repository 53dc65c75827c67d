package read

import (
	"context"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// maxPendingRuns is how many unstarted runs PendingWork reads.
const maxPendingRuns = 2000

// PendingWork is what will run apart from the future due times of schedules.
type PendingWork struct {
	Runs []jobs.PendingRun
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
	where := condition("r.id IN (SELECT id FROM runs INDEXED BY runs_waits WHERE waits IS NOT NULL)")
	where.and("+r.due <= ?", model.Micros(now)) // without staged runs; the plus keeps SQLite from using the index of due
	where.equal("+j.name", name)
	return view(ctx, d, func(q *snapshot) PendingWork {
		runs := q.runs(where, "r.id", maxPendingRuns+1)
		return PendingWork{
			Runs: jobs.PendingRuns(runs, now), Cut: len(runs) > maxPendingRuns,
			Timers: q.timers(name), Backfills: q.runningBackfills(name),
		}
	})
}

// timers counts the pending timers of a visible job, or of all ("").
func (q *snapshot) timers(only string) map[string]TimerCount {
	all, where := map[string]TimerCount{}, condition("pending > 0")
	where.equal("job", only)
	var name string
	var pending int
	var first int64
	for range q.Query("SELECT job, pending, next FROM timers WHERE "+where.String(), where.args...).Rows(&name, &pending, &first) {
		if q.visibility.Job(name) {
			all[name] = TimerCount{Pending: pending, First: model.Instant(first)}
		}
	}
	return all
}

func (q *snapshot) runningBackfills(only string) map[string][]run.Progress {
	running := map[string][]run.Progress{}
	for name, all := range q.backfills(only) {
		for _, p := range all {
			if p.Phase == run.PhaseRunning {
				running[name] = append(running[name], p)
			}
		}
	}
	return running
}

// PendingTimers returns how many pending timers a job has.
func (d *Reader) PendingTimers(ctx context.Context, name string) (int, error) {
	return view(ctx, d, func(q *snapshot) int { return q.timers(name)[name].Pending })
}

// timerWaits returns why due timers wait, by job.
func (q *snapshot) timerWaits() map[string]run.Reason {
	waits := map[string]run.Reason{}
	var name string
	var reason run.Reason
	for range q.Query("SELECT job, waits FROM timer_backlogs WHERE waits <> ''").Rows(&name, &reason) {
		waits[name] = reason
	}
	return waits
}

// TimersLostWith returns how many timers the deletion of a job would turn into dead letters.
func (d *Reader) TimersLostWith(ctx context.Context, name string) (int, error) {
	return view(ctx, d, func(q *snapshot) int {
		if !q.visibility.Job(name) {
			return 0
		}
		unstarted := q.Query("SELECT unstarted FROM timer_backlogs WHERE job = ?", name).Int()
		return q.timers(name)[name].Pending + int(unstarted)
	})
}
