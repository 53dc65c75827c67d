package requests

import (
	"context"

	"github.com/belfry-cron/belfry/internal/admin/recalls"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Cancel asks the job's shard to end a run, whether it has started or not. It waits briefly until
// a worker has given the run back, unless the caller collects recalls.
func (s *Sender) Cancel(ctx context.Context, r runs.Ref, recalls *recalls.Set) (Receipt, error) {
	s = s.With(SendOptions{Recalls: recalls})
	return s.Send(ctx, Draft{Action: audit.RunCancel, Request: run.Request{Type: run.RequestCancel, Job: r.Job, Run: r.ID}})
}

// Discard tells the job's shard that a dead run will not be repeated, which
// closes its dead letter. The job may have been deleted.
func (s *Sender) Discard(ctx context.Context, r runs.Ref, o SendOptions) (Receipt, error) {
	return s.With(o).Send(ctx, DiscardOf(r))
}

// DiscardOf returns the request that discards a dead run, which the caller must still complete and write.
func DiscardOf(r runs.Ref) Draft {
	return Draft{Action: audit.RunDiscard, Request: run.Request{Type: run.RequestDiscard, Job: r.Job, Run: r.ID, Due: r.Due}}
}
