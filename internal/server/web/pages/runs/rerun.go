package runs

import (
	"context"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/web/summary"
)

// rerunOfFailed returns the button for a dead run whose job has those dependants.
func (s Pages) rerunOfFailed(ctx context.Context, r *ledger.Run, dependants []string) (*summary.Rerun, error) {
	if len(dependants) == 0 {
		return &summary.Rerun{Run: r.ID, Action: "requeue", Label: "Run again", Title: "Runs the job again for the same scheduled time."}, nil
	}
	for _, name := range dependants {
		after, err := s.RunIfKept(ctx, run.NewID(name, r.Due, ""))
		if err != nil {
			return nil, err
		}
		if upstream, _ := ledger.NeedIn(after.Reason); after.State == run.StateSkipped && upstream == r.Job {
			return summary.RerunFrom(r.Job, r.ID, true), nil
		}
	}
	return summary.RerunFrom(r.Job, r.ID, false), nil
}
