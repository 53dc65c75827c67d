package web

import (
	"context"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// rerunDownstream is the action that runs a due time again together with the jobs downstream. A
// requeue is enough for dependants that still wait; skipped ones need this.
const rerunDownstream = "rerun-downstream"

// rerun is the button that runs a failed run again, on its own page or on that of a run that it
// holds up.
type rerun struct {
	Run          run.ID
	Action       string
	Label, Title string
}

func rerunFrom(job string, id run.ID, skipped bool) *rerun {
	b := &rerun{id, "requeue", "Run again from " + job, "Runs " + job + " again for the same due time. The jobs that wait for it continue."}
	if skipped {
		b.Action, b.Title = rerunDownstream, "Runs "+job+" and all jobs downstream again for the same due time."
	}
	return b
}

// rerunOfFailed returns the button for a dead run whose job has those dependants.
func (s *Site) rerunOfFailed(ctx context.Context, r *ledger.Run, dependants []string) (*rerun, error) {
	if len(dependants) == 0 {
		return &rerun{r.ID, "requeue", "Run again", "Runs the job again for the same scheduled time."}, nil
	}
	for _, name := range dependants {
		after, err := s.runIfKept(ctx, run.NewID(name, r.Due, ""))
		if err != nil {
			return nil, err
		}
		if upstream, _ := ledger.NeedIn(after.Reason); after.State == run.StateSkipped && upstream == r.Job {
			return rerunFrom(r.Job, r.ID, true), nil
		}
	}
	return rerunFrom(r.Job, r.ID, false), nil
}

// rerunOfChain returns the button for a run that a dead run holds up, or nil if no single request
// would make it run.
func rerunOfChain(c *admin.Chain) *rerun {
	if len(c.Blockers) == 0 {
		return nil
	}
	cause := &c.Blockers[len(c.Blockers)-1]
	skipped := slices.ContainsFunc(c.Blockers, func(b admin.Blocker) bool { return b.Skip != "" })
	if cause.Result != run.ResultFailed || cause.State != run.StateDead || cause.Repeat != nil || c.Repeat != nil || skipped && !cause.Due.Equal(c.Due) {
		return nil
	}
	return rerunFrom(cause.Job, cause.Run, skipped)
}
