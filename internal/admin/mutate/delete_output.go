package mutate

import (
	"context"
	"errors"
	"fmt"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// DeleteOutput implements admin.Writer. It writes only an audit record, which admin.Deletions applies.
func (s *writer) DeleteOutput(ctx context.Context, ref admin.RunRef) (admin.OutputDeleted, error) {
	r, err := s.deletableRun(ctx, ref)
	if err != nil {
		return admin.OutputDeleted{}, err
	}
	if s.moved != nil && s.moved(ctx) {
		return admin.OutputDeleted{}, admin.ErrMoved
	}
	scope, err := topic.Marshal(admin.ScopeOfDeletion(&r))
	if err != nil {
		return admin.OutputDeleted{}, fmt.Errorf("encoding the deletion: %w", err)
	}
	record, err := s.auditRecord(s.who, s.instant(), audit.Record{Action: audit.RunDeleteOutput, Job: r.Job, Run: r.ID, After: scope})
	if err != nil {
		return admin.OutputDeleted{}, err
	}
	if err := s.write(ctx, record); err != nil {
		return admin.OutputDeleted{}, err
	}
	return admin.NewOutputDeleted(&r), nil
}

// deletableRun returns a run if the principal may delete its output, and nothing can add to that output.
func (s *writer) deletableRun(ctx context.Context, ref admin.RunRef) (ledger.Run, error) {
	_, err := s.allowed(ctx, ref.Job)
	if errors.As(err, new(*admin.NoJobError)) && s.coversOrphan(ctx, ref.Job, ref.ID) {
		err = nil
	}
	if err != nil {
		return ledger.Run{}, err
	}
	r, err := s.findRun(ctx, ref)
	if err != nil {
		return r, err
	}
	// Until a parent ends, its job's state has a line of the child's output.
	whole := r
	if r.IsChild() {
		whole, err = s.findRun(ctx, admin.RunRef{ID: r.Parent, Job: r.Job, Due: r.Due})
	}
	switch {
	case err != nil:
		return r, err
	case !whole.Ended() || !r.Ended():
		return r, &admin.InvalidError{Problems: job.Problems{{
			Message: fmt.Sprintf("run %.8s has not ended", whole.ID), Hint: "wait for it to finish, or cancel it first",
		}}}
	case r.IsParent() && len(r.Hosts) == 0:
		return r, &admin.InvalidError{Problems: job.Problems{{
			Message: fmt.Sprintf("the hosts of run %.8s are no longer known", r.ID), Hint: "delete the output of each host's run by its own ID",
		}}}
	}
	return r, nil
}
