package chains

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Backfill implements admin.Writer.
func (w *Writer) Backfill(ctx context.Context, name string, o BackfillOptions) (BackfillResult, error) {
	plan, err := w.StartChain(ctx, Options{Kind: chain.Backfill, Jobs: []string{name}, BackfillOptions: o})
	return plan.BackfillOf(name), err
}

// ChangeBackfill implements admin.Writer.
func (w *Writer) ChangeBackfill(ctx context.Context, name, backfill string, step BackfillStep) (requests.Receipt, error) {
	q, err := backfillStep(name, backfill, step)
	if err != nil {
		return requests.Receipt{}, err
	}
	if err := w.mayChangeParts(ctx, name, backfill); err != nil {
		return requests.Receipt{}, err
	}
	sent, err := w.sender.Send(ctx, q)
	if err != nil {
		return sent, err
	}
	id, parts, err := requestsOf(ctx, w.author.Topics, backfill)
	if errors.As(err, new(*NotFoundError)) {
		return sent, nil
	}
	if id != backfill || !startsWith(parts, name, id) {
		return sent, err
	}
	for _, part := range slices.DeleteFunc(parts, func(r run.Request) bool { return r.Job == name || r.Type != run.RequestBackfill }) {
		q, _ = backfillStep(part.Job, part.ID, step)
		if other, err := w.sender.Send(ctx, q); err == nil {
			sent.Downstream = append(sent.Downstream, other)
		} else if !errors.As(err, new(*jobs.NotFoundError)) {
			return sent, err
		}
	}
	return sent, nil
}

// mayChangeParts refuses the change of a backfill before its first part is sent, if a further
// part is of a job that the principal can only read. That takes several grants.
func (w *Writer) mayChangeParts(ctx context.Context, name, backfill string) error {
	if len(w.author.Who.Grants) == 0 || !w.author.Who.Scope.LimitsRights() {
		return nil
	}
	id, parts, err := requestsOf(ctx, w.author.Topics, backfill)
	if errors.As(err, new(*NotFoundError)) {
		return nil
	}
	if id != backfill || !startsWith(parts, name, id) {
		return err
	}
	for i := range parts {
		_, err := w.sender.Jobs.Allowed(ctx, w.author.Who, parts[i].Job)
		if parts[i].Type == run.RequestBackfill && errors.As(err, new(*access.DeniedError)) {
			return err
		}
	}
	return nil
}

// startsWith reports whether the chain with that ID is the one of the job's backfill.
func startsWith(parts []run.Request, name, id string) bool {
	return slices.ContainsFunc(parts, func(r run.Request) bool { return r.Job == name && r.ID == id })
}

func backfillStep(name, backfill string, step BackfillStep) (requests.Draft, error) {
	kind, known := map[BackfillStep]run.RequestType{
		BackfillPause: run.RequestBackfillPause, BackfillResume: run.RequestBackfillResume, BackfillCancel: run.RequestBackfillCancel,
	}[step]
	if !known {
		return requests.Draft{}, change.Invalid(name, "step", fmt.Sprintf("there is no step %q", step), "pause, resume or cancel")
	}
	return requests.Draft{
		Action: audit.JobBackfill, Request: run.Request{Type: kind, Job: name, Backfill: backfill},
		Fields: map[string]any{"backfill": backfill, "step": string(step)},
	}, nil
}
