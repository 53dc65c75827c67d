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
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// checkChain returns what is wrong with the options, whatever the jobs are.
func (w *Writer) checkChain(o *Options) error {
	if err := w.author.Who.May(roleToRun(o.Env)); err != nil {
		return err
	}
	if len(o.Jobs) == 0 {
		return change.Invalid("", "jobs", "is empty", "name the first jobs of the chain")
	}
	ps := envProblems(o.Env)
	add := func(wrong bool, field, message, hint string) {
		if wrong {
			ps = append(ps, job.Problem{Field: field, Message: message, Hint: hint})
		}
	}
	only := func(set bool, field string, kinds ...chain.Kind) {
		add(set && !slices.Contains(kinds, o.Kind), field, fmt.Sprintf("does not apply to the kind %.20q", o.Kind), "")
	}
	only(true, "jobs", chain.Run, chain.Backfill, chain.Repair)
	only(len(o.Env) > 0, "env", chain.Run)
	only(len(o.Params) > 0, "params", chain.Run, chain.Backfill)
	only(o.IgnoreNeeds, "ignore_needs", chain.Run, chain.Backfill)
	only(o.OnlyMissed, "only_missed", chain.Backfill, chain.Repair)
	only(o.ExcludePaused, "exclude_paused", chain.Repair)
	only(o.IncludeMissed, "include_missed", chain.Repair)
	only(o.IncludeUnknown, "include_unknown", chain.Backfill)
	add(o.IncludeUnknown && !o.OnlyMissed, "include_unknown", "needs only_missed", "without both, all due times run, also those that have succeeded")
	only(!o.From.IsZero(), "from", chain.Backfill, chain.Repair)
	only(!o.To.IsZero(), "to", chain.Backfill)
	if o.Kind == chain.Backfill {
		add(o.From.IsZero(), "from", "is missing", "the first instant, as 2026-11-01T00:00:00Z")
		add(o.To.IsZero(), "to", "is missing", "the last instant, as 2026-11-30T00:00:00Z")
		add(!o.To.IsZero() && o.To.Before(o.From), "to", `is earlier than "from"`, "swap the two times")
	}
	add(o.Parallel < 0 || o.Parallel > run.MaxParallel, "parallel", fmt.Sprintf("must be between 1 and %d, not %d", run.MaxParallel, o.Parallel), "")
	if len(ps) > 0 {
		return &change.InvalidError{Problems: ps}
	}
	return nil
}

func (w *Writer) planChain(ctx context.Context, o *Options) (f *chain.Facts, plan chain.Plan, err error) {
	if f, err = w.sender.Preparer.Facts(ctx, o.Jobs...); err != nil {
		return nil, plan, err
	}
	spec := chain.Spec{
		Kind: o.Kind, Jobs: o.Jobs, From: o.From, To: o.To, Downstream: o.Downstream, OnlyMissed: o.OnlyMissed,
		Parallel: o.Parallel, Params: o.Params, Env: o.Env, IgnoreNeeds: o.IgnoreNeeds, ExcludePaused: o.ExcludePaused,
		IncludeMissed: o.IncludeMissed, IncludeUnknown: o.IncludeUnknown,
	}
	if spec.To.After(f.Now) && !spec.From.After(f.Now) { // or each shard would end it by its own clock
		spec.To = f.Now
	}
	if err := w.checkMembers(f, &spec); err != nil {
		return nil, plan, err
	}
	reads := spec.Reads(f)
	if err = requests.ReadFacts(ctx, w.author.Topics, f, reads); errors.Is(err, requests.ErrTooManyRuns) {
		return nil, plan, change.Invalid("", "from", requests.ErrTooManyRuns.Error(), "choose a later time")
	} else if err != nil {
		return nil, plan, err
	}
	if err := w.addExpiredRuns(ctx, f, &spec, reads); err != nil {
		return nil, plan, err
	}
	plan, err = chain.Make(f, spec)
	return f, plan, change.AsInvalid(err)
}

// addExpiredRuns completes the facts for a backfill of what was missed. It returns an error if a due time
// may have succeeded although neither Kafka nor the history says so.
func (w *Writer) addExpiredRuns(ctx context.Context, f *chain.Facts, spec *chain.Spec, reads chain.Reads) error {
	if spec.Kind != chain.Backfill || !spec.OnlyMissed {
		return nil
	}
	for _, name := range spec.Members(f.Graph) {
		complete, err := w.runs.CompletePeriod(ctx, f.Ledger, name, run.Range{From: spec.From, To: reads[name].To})
		if err != nil {
			return err
		}
		if !complete && !spec.IncludeUnknown {
			return change.Invalid("", "from", "is older than the retained history, so it is not known what has run", "choose a later time, or run all due times")
		}
	}
	return nil
}

// checkMembers returns an error unless the principal may operate all jobs of a chain.
func (w *Writer) checkMembers(f *chain.Facts, spec *chain.Spec) error {
	for _, name := range spec.Jobs {
		if j := f.Graph.Job(name); j == nil || f.Hidden(j) {
			return &jobs.NotFoundError{Job: name}
		}
	}
	members := spec.Members(f.Graph)
	if spec.Kind != chain.Repair && slices.ContainsFunc(members, func(name string) bool { return f.Hidden(f.Graph.Job(name)) }) {
		// The error must not name it.
		return fmt.Errorf("a downstream job is outside of the scope: %w", &access.DeniedError{Principal: w.author.Who, Needed: access.Operator, Limited: true})
	}
	if n := len(members) - 1; n > MaxDownstream {
		return change.Invalid("", "downstream", fmt.Sprintf("has %d jobs", n), fmt.Sprintf("at most %d: begin further down the chain", MaxDownstream))
	}
	return nil
}
