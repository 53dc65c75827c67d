package requests

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"uuid"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Preparer checks requests and completes them, so that their shards can carry them out. It only reads.
type Preparer struct {
	author  *change.Author
	jobs    *jobs.Finder
	runs    *runs.Finder
	advisor *Advisor
	recent  *recent
	// creations has the results of creationOf. It is nil unless one call sends many requests.
	creations map[string]run.Creation
}

// Complete checks a request and makes it ready to be written: it gets its ID, time and author, and
// what a new run inherits or needs. If its idempotency key was used before, q.Again is set. It
// returns the definition that a new run has, and the receipt.
func (p *Preparer) Complete(ctx context.Context, q *Draft) (j job.Job, sent Receipt, err error) {
	if j, err = p.prepare(ctx, q); err != nil {
		return j, sent, err
	}
	r := &q.Request
	r.ID, r.At, r.By = cmp.Or(r.ID, uuid.NewV4().String()), p.author.Instant(), p.author.Who.Name
	if q.Key != "" {
		r.ID = KeyedID(p.author.Who.Name, r, q.Key)
	}
	if err := p.FindEarlier(ctx, q); err != nil {
		return j, sent, err
	}
	if err := p.LimitHosts(ctx, q); err != nil {
		return j, sent, err
	}
	if sent = NewReceipt(r, j.Cluster, q.Again); q.Again {
		if q.Differs {
			sent.Warnings = []string{KeyReused}
		}
		return j, sent, nil
	}
	sent.Warnings = slices.Clone(q.warnings)
	if err := p.addKnown(ctx, q, &j, &sent); err != nil {
		return j, Receipt{}, err
	}
	return j, sent, nil
}

// addKnown adds to the request for a run of a job with needs the results that its dependencies
// already have, because shards only remember recent ones. It notes in the receipt which needs will
// not be met, and refuses a run for which there is no room to wait.
func (p *Preparer) addKnown(ctx context.Context, q *Draft, j *job.Job, sent *Receipt) error {
	r := &q.Request
	id, due, _ := r.NewRun()
	if id == "" || !j.Waits() || r.IgnoreNeeds {
		sent.Warnings = append(sent.Warnings, chain.IgnoredOutputs(j, r)...)
		return nil
	}
	f, err := p.needsOf(ctx, q, due)
	if errors.Is(err, ErrTooManyRuns) {
		sent.Warnings = append(sent.Warnings, "only the recent results that the schedulers keep are used, because "+ErrTooManyRuns.Error())
		return nil
	} else if err != nil {
		return err
	}
	warnings, lacksResult := chain.Single(f, r, due)
	sent.Warnings, sent.LacksResult = append(sent.Warnings, warnings...), lacksResult
	if r.OnlyRequeuesTimer(j) { // without room, it waits as a timer
		return nil
	}
	return refusalOf(r, f.CheckLimits(*r))
}

// refusalOf returns the error for a request that exceeds the limits of its job: a *runs.RerunError if it
// repeats a run, and otherwise a *change.InvalidError. It returns nil if problems is nil.
func refusalOf(r *run.Request, problems error) error {
	if problems != nil && r.Run != "" {
		return &runs.RerunError{Run: r.Run, Reason: problems.Error()}
	}
	return change.AsInvalid(problems)
}

// prepare checks that the principal may send a request about its job, and makes the checks for its kind, such as of
// parameters and hosts. It fills in what those find, and returns the definition that a new run has.
func (p *Preparer) prepare(ctx context.Context, q *Draft) (job.Job, error) {
	r := &q.Request
	stored, err := p.jobs.Allowed(ctx, p.author.Who, r.Job)
	if errors.As(err, new(*jobs.NotFoundError)) && p.mayEndOrphan(ctx, r) {
		err = nil
	}
	j := stored.Job
	r.JobAppliedAt = stored.AppliedAt
	if _, repeats := r.Repeats(); err == nil && repeats && r.Run != "" {
		err = p.refuseRunOfDeletedJob(ctx, q)
	}
	switch {
	case err != nil:
	case r.Type == run.RequestRequeue || r.Type == run.RequestReplay:
		err = p.PrepareRerun(ctx, q, &j)
	case r.Type == run.RequestRun:
		r.Params, err = p.resolveParams(ctx, &j, r.Params)
		err = cmp.Or(err, p.checkHosts(ctx, r, &j))
	case r.Type == run.RequestMarkSucceeded:
		err = p.checkMark(ctx, q)
	}
	if err != nil {
		return j, err
	}
	if r.Definition != nil {
		j = *r.Definition
	}
	return j, nil
}

// mayEndOrphan reports whether a request may be sent although its job was deleted. It must cancel or
// discard a run, and the principal's scope must cover the definition that the run had.
func (p *Preparer) mayEndOrphan(ctx context.Context, r *run.Request) bool {
	ends := r.Type == run.RequestCancel || r.Type == run.RequestDiscard
	return ends && p.runs.CoversOrphan(ctx, p.author.Who, r.Job, r.Run)
}
