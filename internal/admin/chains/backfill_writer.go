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

// Backfill runs past due times of one job, and of the jobs downstream if o asks for
// that. It is StartChain with a result that describes that job.
func (w *Writer) Backfill(ctx context.Context, name string, o BackfillOptions) (BackfillResult, error) {
	plan, err := w.StartChain(ctx, Options{Kind: chain.Backfill, Jobs: []string{name}, BackfillOptions: o})
	return plan.BackfillOf(name), err
}

// ChangeBackfill pauses, resumes or cancels a backfill of a job. If the backfill has started a chain, the backfills of
// the other jobs get the same request, so that they do not wait for runs that never come.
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

// mayChangeParts returns an error if the chain of a backfill includes a job that the principal may see
// but not operate. It is called before the first request is sent, so that the chain is not changed by
// half. Only a principal with several grants can be in that position.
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

// startsWith reports whether the requests of a chain include the job's backfill with the ID
// of the chain. Only the backfill of the first job has that ID.
func startsWith(parts []run.Request, name, id string) bool {
	return slices.ContainsFunc(parts, func(r run.Request) bool { return r.Job == name && r.ID == id })
}

// backfillStep returns the request that pauses, resumes or cancels a backfill of a
// job, or a *change.InvalidError for an unknown step.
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
