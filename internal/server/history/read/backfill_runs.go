package read

import (
	"context"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// CountBackfill returns p with the numbers of its runs as they are now. A shard only reports them when a backfill
// begins, is paused or resumed, or ends. It reads up to maxScanned runs, and never returns less than p has.
func (d *Reader) CountBackfill(ctx context.Context, job string, p run.Progress) (run.Progress, error) {
	return view(ctx, d, func(q *snapshot) run.Progress {
		where := condition("r.job = ? AND r.count IS NULL AND r.due BETWEEN ? AND ?", q.JobID(job), model.Micros(p.From), model.Micros(p.To))
		where.and("(r.ended IS NULL OR r.ended >= ?)", model.Micros(p.At.Add(-dead.ClockMargin)))
		var found run.Progress
		for _, r := range q.runs(where, "r.due", maxScanned) {
			started := slices.ContainsFunc(r.Attempts, func(a ledger.Attempt) bool { return !a.StartedAt.IsZero() })
			if r.Backfill != p.ID || r.IsChild() {
				continue
			}
			if started || r.Ended() {
				found.Begun++
			}
			if r.Ended() {
				found.Ended(r.State)
			}
		}
		p.Begun, p.Succeeded = max(p.Begun, found.Begun), max(p.Succeeded, found.Succeeded)
		p.Failed, p.Other = max(p.Failed, found.Failed), max(p.Other, found.Other)
		return p
	})
}
