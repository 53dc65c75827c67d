package chains

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// checkChain checks the principal's role, and that the options fit the kind of chain, such as a period
// only for a backfill. It reads nothing, and returns all problems at once.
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
	only(o.CurrentSchedule, "current_schedule", chain.Backfill)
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

// A plan right after an apply waits until a scheduler has recorded the schedule that the edit has replaced. It
// reads the facts again at most editTries times.
const (
	editTries = 10
	editPause = 300 * time.Millisecond
)

// planChain reads the definitions, states and earlier runs of the jobs concerned, and lets package chain decide
// what each job must run. It returns those facts with the plan, and writes nothing.
func (w *Writer) planChain(ctx context.Context, o *Options) (*chain.Facts, chain.Plan, error) {
	for try := 1; ; try++ {
		f, spec, err := w.readChain(ctx, o)
		if err != nil {
			return nil, chain.Plan{}, err
		}
		awaitsEdit := o.Kind != chain.Run && slices.ContainsFunc(slices.Collect(maps.Keys(f.States)), f.Outdated)
		if !awaitsEdit || try == editTries {
			plan, err := chain.Make(f, spec)
			return f, plan, change.AsInvalid(err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(editPause):
		}
	}
}

// readChain returns the facts for a chain, and what it asks for.
func (w *Writer) readChain(ctx context.Context, o *Options) (*chain.Facts, chain.Spec, error) {
	spec := chain.Spec{
		Kind: o.Kind, Jobs: o.Jobs, From: o.From, To: o.To, Downstream: o.Downstream, OnlyMissed: o.OnlyMissed,
		Parallel: o.Parallel, Params: o.Params, Env: o.Env, IgnoreNeeds: o.IgnoreNeeds, ExcludePaused: o.ExcludePaused,
		IncludeMissed: o.IncludeMissed, IncludeUnknown: o.IncludeUnknown, CurrentSchedule: o.CurrentSchedule,
	}
	f, err := w.sender.Preparer.Facts(ctx, o.Jobs...)
	if err != nil {
		return nil, spec, err
	}
	if spec.To.After(f.Now) && !spec.From.After(f.Now) { // or each shard would end it by its own clock
		spec.To = f.Now
	}
	if err := w.checkMembers(f, &spec); err != nil {
		return nil, spec, err
	}
	err = requests.ReadFacts(ctx, w.author.Topics, f, &spec)
	if errors.Is(err, requests.ErrTooManyRuns) {
		return nil, spec, change.Invalid("", "from", requests.ErrTooManyRuns.Error(), "choose a later time")
	}
	if err != nil {
		return nil, spec, err
	}
	return f, spec, w.addExpiredRuns(ctx, f, &spec)
}

// addExpiredRuns adds the runs that only a history still has to the facts for a backfill of missed
// due times. It returns an error if part of the period is known to neither Kafka nor the history,
// because a due time that has succeeded could then run again.
func (w *Writer) addExpiredRuns(ctx context.Context, f *chain.Facts, spec *chain.Spec) error {
	if spec.Kind != chain.Backfill || !spec.OnlyMissed {
		return nil
	}
	reads := spec.Reads(f)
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

// checkMembers returns an error if a first job of the chain is missing, if a job downstream is outside of the
// principal's scope, or if the chain has too many jobs. A repair may go on without the hidden jobs.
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
