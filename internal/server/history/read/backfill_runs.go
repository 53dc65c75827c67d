package read

import (
	"context"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// CountBackfill returns p with the numbers of its runs as they are now, as the status of its chain has them. A shard
// only reports the numbers when a backfill begins, is paused or resumed, or ends, and it counts a run that a repair takes
// over as one that has ended. waiting is the number of such runs that have not started.
//
// It reads up to maxScanned runs. If the history lacks some of them, it never returns less than p has.
func (d *Reader) CountBackfill(ctx context.Context, job string, p run.Progress) (counted run.Progress, waiting int, err error) {
	counted, err = view(ctx, d, func(q *snapshot) run.Progress {
		where := condition("r.job = ? AND r.count IS NULL AND r.due BETWEEN ? AND ?", q.JobID(job), model.Micros(p.From), model.Micros(p.To))
		where.and("(r.ended IS NULL OR r.ended >= ?)", model.Micros(p.At.Add(-dead.ClockMargin)))
		scanned := q.runs(where, "r.due", maxScanned)
		runs := runsOfBackfill(scanned, p.ID)
		found := p
		found.Begun, found.Succeeded, found.Failed, found.Other, waiting = 0, 0, 0, 0, 0
		for _, r := range runs {
			started := slices.ContainsFunc(r.Attempts, func(a ledger.Attempt) bool { return !a.StartedAt.IsZero() })
			switch {
			case r.Marked != nil:
				found.Begun++
				found.Succeeded++
			case r.Ended():
				found.Begun++
				found.Ended(r.State)
			case started:
				found.Begun++
			case r.Backfill != p.ID:
				waiting++
			}
		}
		hasAll := len(runs) > 0 && len(scanned) < maxScanned && found.Succeeded+found.Failed >= p.Succeeded+p.Failed
		if !hasAll {
			found.Begun, found.Succeeded = max(p.Begun, found.Begun), max(p.Succeeded, found.Succeeded)
			found.Failed, found.Other, waiting = max(p.Failed, found.Failed), max(p.Other, found.Other), 0
		}
		return found
	})
	return counted, waiting, err
}

// runsOfBackfill returns the run that stands for each due time of a backfill. That is the one that the backfill has made
// or taken over, or a later one that has repaired its failure.
func runsOfBackfill(all []ledger.Run, id string) map[time.Time]*ledger.Run {
	runs := map[time.Time]*ledger.Run{}
	for i := range all {
		r := &all[i]
		belongs := r.Backfill == id || r.ID == run.NewID(r.Job, r.Due, id)
		if belongs && !r.IsChild() {
			runs[r.Due.UTC()] = r
		}
	}
	for i := range all {
		r := &all[i]
		old := runs[r.Due.UTC()]
		hasFailed := old != nil && old.State == run.StateDead && old.Marked == nil
		if !hasFailed {
			continue
		}
		isLater := !r.Ended() || r.EndedAt.After(old.EndedAt)
		if isLater && r.State != run.StateSkipped && !r.IsChild() {
			runs[r.Due.UTC()] = r
		}
	}
	return runs
}
