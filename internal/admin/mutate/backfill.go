package mutate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Backfill implements admin.Writer.
func (s *writer) Backfill(ctx context.Context, name string, o admin.BackfillOptions) (admin.BackfillResult, error) {
	plan, err := s.StartChain(ctx, admin.ChainOptions{Kind: chain.Backfill, Jobs: []string{name}, BackfillOptions: o})
	return plan.BackfillOf(name), err
}

// invalid returns the error about one field.
func invalid(name, field, message, hint string) error {
	return &admin.InvalidError{Job: name, Problems: job.Problems{{Field: field, Message: message, Hint: hint}}}
}

// asInvalid turns the job.Problems of a request into an *admin.InvalidError. That does not name the
// job, because the job itself is valid.
func asInvalid(err error) error {
	if problems, ok := errors.AsType[job.Problems](err); ok {
		return &admin.InvalidError{Problems: problems}
	}
	return err
}

// ChangeBackfill implements admin.Writer.
func (s *writer) ChangeBackfill(ctx context.Context, name, backfill string, step admin.BackfillStep) (admin.Receipt, error) {
	q, err := backfillStep(name, backfill, step)
	if err != nil {
		return admin.Receipt{}, err
	}
	if err := s.mayChangeParts(ctx, name, backfill); err != nil {
		return admin.Receipt{}, err
	}
	sent, err := s.send(ctx, q)
	if err != nil {
		return sent, err
	}
	id, parts, err := s.topics.ChainRequests(ctx, backfill)
	if errors.As(err, new(*admin.NoChainError)) {
		return sent, nil
	}
	if id != backfill || !startsWith(parts, name, id) {
		return sent, err
	}
	for _, part := range slices.DeleteFunc(parts, func(r run.Request) bool { return r.Job == name || r.Type != run.RequestBackfill }) {
		q, _ = backfillStep(part.Job, part.ID, step)
		if other, err := s.send(ctx, q); err == nil {
			sent.Downstream = append(sent.Downstream, other)
		} else if !errors.As(err, new(*admin.NoJobError)) {
			return sent, err
		}
	}
	return sent, nil
}

// mayChangeParts refuses the change of a backfill before its first part is sent, if a further
// part is of a job that the principal can only read. That takes several grants.
func (s *writer) mayChangeParts(ctx context.Context, name, backfill string) error {
	if len(s.who.Grants) == 0 || !s.who.Scope.LimitsRights() {
		return nil
	}
	id, parts, err := s.topics.ChainRequests(ctx, backfill)
	if errors.As(err, new(*admin.NoChainError)) {
		return nil
	}
	if id != backfill || !startsWith(parts, name, id) {
		return err
	}
	for i := range parts {
		_, err := s.allowed(ctx, parts[i].Job)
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

func backfillStep(name, backfill string, step admin.BackfillStep) (draft, error) {
	kind, known := map[admin.BackfillStep]run.RequestType{
		admin.BackfillPause: run.RequestBackfillPause, admin.BackfillResume: run.RequestBackfillResume, admin.BackfillCancel: run.RequestBackfillCancel,
	}[step]
	if !known {
		return draft{}, invalid(name, "step", fmt.Sprintf("there is no step %q", step), "pause, resume or cancel")
	}
	return draft{
		action: audit.JobBackfill, request: run.Request{Type: kind, Job: name, Backfill: backfill},
		fields: map[string]any{"backfill": backfill, "step": string(step)},
	}, nil
}
