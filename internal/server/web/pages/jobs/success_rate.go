package jobs

import (
	"fmt"

	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// successRate returns the percentage of successes among the ended runs and the missed due times, and what it covers.
func successRate(runs []history.RunRow, missed int) (rate, period string) {
	var well, ended int
	for i := range runs {
		switch view.ToneOf(runs[i].State) {
		case view.Good:
			well++
			ended++
		case view.Bad:
			ended++
		case view.Late, view.Busy, view.Wait, view.Neutral:
		}
	}
	if missed > 0 {
		return fmt.Sprintf("%d %%", 100*well/(ended+missed)), fmt.Sprintf("of %s and %s", view.Counted(ended, "run"), view.Counted(missed, "missed due time"))
	}
	if ended == 0 {
		return "–", ""
	}
	period = "of the last " + view.Counted(ended, "run")
	if ended == 1 {
		period = "of the last run"
	}
	return fmt.Sprintf("%d %%", 100*well/ended), period
}

// countMissed counts the skipped and replaced due times that the report holds against their job.
func countMissed(rows []history.RunRow) (n int) {
	for i := range rows {
		r := &rows[i]
		dropped := r.State == run.StateSkipped || r.MissedBy != ""
		switch {
		case r.Skip != nil && health.Missed(r.Skip.Reason, r.Skip.MissedBy):
			n += max(r.Skip.Count, 1)
		case dropped && !r.Trigger.Manual() && health.Missed(r.Reason, r.MissedBy):
			n++
		}
	}
	return n
}
