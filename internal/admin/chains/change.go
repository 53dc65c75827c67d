package chains

import (
	"context"
	"errors"
	"slices"
	"uuid"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// ChangeChain pauses, resumes, cancels or stops all unfinished parts of the chain whose ID begins with prefix, and
// returns its status from before. It sends nothing unless the principal may operate all its jobs.
func (w *Writer) ChangeChain(ctx context.Context, prefix string, step BackfillStep) (chain.Status, error) {
	if err := w.author.Who.May(access.Operator); err != nil {
		return chain.Status{}, err
	}
	status, err := Status(ctx, w.author.Topics, prefix)
	if err != nil {
		return chain.Status{}, err
	}
	stops := step == ChainStop
	if stops {
		step = BackfillCancel
	}
	var drafts []requests.Draft
	for _, part := range slices.Backward(status.Steps) { // or a cancelled need would release a job with on: always
		if _, err := w.sender.Jobs.Allowed(ctx, w.author.Who, part.Job); errors.As(err, new(*jobs.NotFoundError)) {
			if !w.author.Who.Scope.Whole() {
				return chain.Status{}, &NotFoundError{Prefix: prefix}
			}
		} else if err != nil {
			return chain.Status{}, err
		}
		q, err := backfillStep(part.Job, part.Backfill, step)
		if err != nil {
			return chain.Status{}, err
		}
		if part.Backfill != "" && (part.State.Unfinished() || part.State == chain.Paused || part.Done() < part.Total) {
			drafts = append(drafts, q)
		}
		for _, r := range part.Latest {
			// A cancelled backfill ends the waiting runs that it has made, and lets those that it has adopted wait on.
			if step == BackfillCancel && r.State.Unfinished() && (part.Backfill == "" || stops && r.State == chain.Running) {
				drafts = append(drafts, requests.Draft{Action: audit.RunCancel, Request: run.Request{Type: run.RequestCancel, Job: part.Job, Run: r.ID}})
			}
		}
	}
	if status.Kind == chain.Run && step != BackfillCancel {
		return chain.Status{}, change.Invalid("", "step", "a chain of requested runs can only be cancelled", "")
	}
	for i := range drafts {
		r := &drafts[i].Request
		r.ID, r.At, r.By = uuid.NewV4().String(), w.author.Instant(), w.author.Who.Name
	}
	return status, w.sender.Write(ctx, drafts...)
}
