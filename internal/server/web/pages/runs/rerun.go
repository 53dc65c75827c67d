package runs

import (
	"context"
	"fmt"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/summary"
)

// rerunOfFailed returns the button for a dead run whose job has those dependants.
func (s Pages) rerunOfFailed(ctx context.Context, r *ledger.Run, dependants []string) (*summary.Rerun, error) {
	if len(dependants) == 0 {
		return &summary.Rerun{Run: r.ID, Action: forms.RequeueDead, Label: "Run again", Title: "Runs the job again for the same scheduled time."}, nil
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

// addRepeat links an ended run to the one that repeats it, in place of the button for that.
func (s Pages) addRepeat(ctx context.Context, r *ledger.Run, b *runBody) error {
	if !r.Ended() {
		return nil
	}
	l, err := dead.LetterWithRepeat(ctx, s.Reader, runs.RefOf(r))
	if err != nil {
		return fmt.Errorf("reading the dead letter of run %s: %w", r.ID, err)
	}
	b.RequeuedAs, b.Discarded = l.RequeuedAs, l.Discarded
	hasOwnButton := b.Rerun != nil && b.Rerun.Run == r.ID
	if hasOwnButton && !l.Open() {
		b.Rerun, b.Closed = nil, true
	}
	return nil
}
