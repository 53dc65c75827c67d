package requests

import (
	"context"
	"errors"
	"fmt"

	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// refuseRunOfDeletedJob returns a *runs.RerunError if q repeats or marks a run of a deleted job whose
// name another job has taken. That job's command would otherwise get the old parameters. The shard
// checks this again, so a state that cannot be read is no error.
func (p *Preparer) refuseRunOfDeletedJob(ctx context.Context, q *Draft) error {
	r := &q.Request
	if q.Moved {
		return p.checkMove(ctx, q.Dead)
	}
	created := p.creationOf(ctx, r.Job)
	var owned bool
	switch {
	case q.Dead != nil && q.Dead.Fence != 0:
		r.Fence = q.Dead.Fence
		owned = created.Owns(r.Fence, q.Dead.Due)
	case r.Due.After(created.At.Add(jobstate.ClockTolerance)): // no run is made that early, which saves reading the ledger
		owned = true
	default:
		was, err := p.runs.Find(ctx, refOf(r))
		if err != nil && !errors.As(err, new(*runs.NotFoundError)) {
			return err
		}
		r.Fence, owned = was.Fence, was.BelongsTo(created)
	}
	if owned {
		return nil
	}
	return &runs.RerunError{Run: r.Run, Reason: fmt.Sprintf(`its job was deleted, and the present job with this name is another one. `+
		`To start that job, use "belfry run". To give it this run's work, use "belfry dead requeue %.8s --to %s"`, r.Run, r.Job)}
}

// checkMove returns a *runs.RerunError unless the principal may give the run of a deleted job to another job. That job gets
// the run's parameters, so the principal's scope must cover the definition that the run had.
func (p *Preparer) checkMove(ctx context.Context, dead *run.Run) error {
	if p.runs.CoversOrphan(ctx, p.author.Who, dead.Job, dead.ID) {
		return nil
	}
	return &runs.RerunError{Run: dead.ID, Denied: true, Reason: "its deleted job was outside of your scope"}
}

// creationOf returns when the present job of that name was created, which tells its runs from those of a deleted namesake.
// It is zero if the state cannot be read in time. For many dead letters, each state is read once.
func (p *Preparer) creationOf(ctx context.Context, name string) run.Creation {
	created, known := p.creations[name]
	if known {
		return created
	}
	st, _ := p.advisor.StateInTime(ctx, name)
	if p.creations != nil {
		p.creations[name] = st.Created
	}
	return st.Created
}
