package requests

import (
	"context"

	"github.com/belfry-cron/belfry/internal/admin/recalls"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Cancel implements admin.Writer.
func (s *Sender) Cancel(ctx context.Context, r runs.Ref, recalls *recalls.Set) (Receipt, error) {
	s = s.With(SendOptions{Recalls: recalls})
	return s.Send(ctx, Draft{Action: audit.RunCancel, Request: run.Request{Type: run.RequestCancel, Job: r.Job, Run: r.ID}})
}

// Discard implements admin.Writer.
func (s *Sender) Discard(ctx context.Context, r runs.Ref, o SendOptions) (Receipt, error) {
	return s.With(o).Send(ctx, DiscardOf(r))
}

func DiscardOf(r runs.Ref) Draft {
	return Draft{Action: audit.RunDiscard, Request: run.Request{Type: run.RequestDiscard, Job: r.Job, Run: r.ID, Due: r.Due}}
}
