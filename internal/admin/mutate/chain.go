package mutate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/query"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/advice"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// partsArrive is how long a repair waits for the other parts of one that was just sent. They are in
// several partitions, so it may have read only some. If they take longer, the shards pass over what is under way.
const partsArrive = time.Second

// StartChain implements admin.Writer.
func (s *writer) StartChain(ctx context.Context, o admin.ChainOptions) (admin.ChainPlan, error) {
	s = s.as(roleToRun(o.Env))
	if err := s.checkChain(&o); err != nil {
		return admin.ChainPlan{}, err
	}
	f, plan, err := s.planChain(ctx, &o)
	if err == nil && o.Kind == chain.Repair && !o.DryRun && len(plan.Parts) > 0 && f.RepairedSince(f.Now.Add(-time.Minute)) {
		select {
		case <-ctx.Done():
		case <-time.After(partsArrive):
		}
		f, plan, err = s.planChain(ctx, &o)
	}
	if err != nil {
		return admin.ChainPlan{}, err
	}
	result := admin.ChainPlan{Warnings: plan.Warnings, Actions: plan.Actions}
	if o.Kind == chain.Backfill {
		result.Period = admin.NewPeriod(o.From, o.To, f.Zone(o.Jobs[0]))
	}
	id := s.chainID(&o, &plan)
	if plan.WithoutPaused != nil {
		result.IncludesPaused = true
		without := pausedAdvice(&plan, id, o.DryRun)
		result.Warnings = append(result.Warnings, without.Text)
		result.Actions.Add(without)
	}
	drafts, err := s.draftChain(ctx, f, &o, &plan, id)
	if err != nil {
		return admin.ChainPlan{}, err
	}
	for i := range drafts {
		r, due := &drafts[i].request, plan.Parts[i].Due
		part := admin.ChainPart{
			Receipt: receipt(r, f.Graph.Job(r.Job).Cluster, drafts[i].again), Needs: cmp.Or(r.Chain, &run.Chain{}).Needs,
			DueTimes: len(due), First: due[:min(len(due), admin.MaxFirst)], Zone: f.Zone(r.Job).String(),
		}
		if len(r.Hosts) > 0 {
			result.Warnings = append(result.Warnings, fmt.Sprintf("run %.8s of %s is repeated only on %s", r.Run, r.Job, ledger.HostList(r.Hosts)))
		}
		if o.DryRun {
			part.Request, part.Run = "", ""
		} else {
			result.Chain, result.Again = id, result.Again || part.Again
		}
		result.Parts = append(result.Parts, part)
	}
	if slices.ContainsFunc(drafts, func(q draft) bool { return q.differs }) {
		result.Warnings = append(result.Warnings, admin.KeyReused)
	}
	drafts = slices.DeleteFunc(drafts, func(q draft) bool { return q.again || q.request.Type == "" })
	if jobs := jobsOfDrafts(drafts); len(jobs) > 0 {
		result.Warnings = append(result.Warnings, s.warnIfHeld(ctx, jobs...)...)
	}
	if err := s.checkLimits(ctx, f, drafts); err != nil || o.DryRun {
		return result, err
	}
	slices.Reverse(drafts) // so that waiting runs are adopted before their needs can release them
	if err = s.writeRequests(ctx, drafts...); err != nil && len(drafts) > 1 {
		err = fmt.Errorf("chain %s may have been only partly submitted. Cancel it before you try again: %w", id, err)
	}
	for i := range drafts {
		if r := &drafts[i].request; err == nil && o.Kind == chain.Run && slices.Contains(o.Jobs, r.Job) {
			var undecided []string
			undecided, err = s.awaitDecision(ctx, &drafts[i], f.Graph.Job(r.Job))
			result.Warnings = slices.Concat(result.Warnings, undecided, s.stranded(ctx, r))
		}
	}
	return result, err
}

// jobsOfDrafts returns the names of the jobs that get requests, each once.
func jobsOfDrafts(drafts []draft) []string {
	names := make([]string, len(drafts))
	for i := range drafts {
		names[i] = drafts[i].request.Job
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// pausedAdvice says how to do without the due times that a pause has skipped. Once a repair has started, it is too late for a flag.
func pausedAdvice(plan *chain.Plan, id string, dryRun bool) advice.Advice {
	if dryRun {
		return advice.Format(`"%s" leaves out the runs that were skipped during a pause`, *plan.WithoutPaused)
	}
	return advice.Format(`if the runs that were skipped during the pause should not run, "belfry cancel %.8s" cancels this repair`, id)
}

// roleToRun returns the role that a run with variables of its own needs.
func roleToRun(env map[string]string) access.Role {
	if len(env) > 0 { // PATH and the like can run any command
		return access.Editor
	}
	return access.Operator
}

// checkChain returns what is wrong with the options, whatever the jobs are.
func (s *writer) checkChain(o *admin.ChainOptions) error {
	if err := s.who.May(roleToRun(o.Env)); err != nil {
		return err
	}
	if len(o.Jobs) == 0 {
		return invalid("", "jobs", "is empty", "name the first jobs of the chain")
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
		return &admin.InvalidError{Problems: ps}
	}
	return nil
}

// facts returns the query.Topics.Facts of some jobs, as the principal may see them.
func (s *writer) facts(ctx context.Context, names ...string) (*chain.Facts, error) {
	f, err := s.topics.Facts(ctx, s.instant(), names...)
	f.Hidden = func(j *job.Job) bool { return !s.who.Scope.Covers(j.Cluster, j.Labels) }
	if !s.who.Scope.Whole() && s.history != nil { // a job may have been outside of the scope when it ran
		f.HiddenRun = func(id run.ID) bool { _, _, err := s.history(ctx, id); return err != nil }
	}
	if !s.who.Scope.Whole() && s.hiddenSkip != nil {
		f.HiddenSkip = func(skip *ledger.Skip) bool { return s.hiddenSkip(ctx, skip) }
	}
	return f, err
}

func (s *writer) planChain(ctx context.Context, o *admin.ChainOptions) (f *chain.Facts, plan chain.Plan, err error) {
	if f, err = s.facts(ctx, o.Jobs...); err != nil {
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
	if err := s.checkMembers(f, &spec); err != nil {
		return nil, plan, err
	}
	reads := spec.Reads(f)
	if err = s.topics.ReadFacts(ctx, f, reads); errors.Is(err, query.ErrTooManyRuns) {
		return nil, plan, invalid("", "from", query.ErrTooManyRuns.Error(), "choose a later time")
	} else if err != nil {
		return nil, plan, err
	}
	if err := s.addExpiredRuns(ctx, f, &spec, reads); err != nil {
		return nil, plan, err
	}
	plan, err = chain.Make(f, spec)
	return f, plan, asInvalid(err)
}

// addExpiredRuns completes the facts for a backfill of what was missed. It returns an error if a due time
// may have succeeded although neither Kafka nor the history says so.
func (s *writer) addExpiredRuns(ctx context.Context, f *chain.Facts, spec *chain.Spec, reads chain.Reads) error {
	if spec.Kind != chain.Backfill || !spec.OnlyMissed {
		return nil
	}
	for _, name := range spec.Members(f.Graph) {
		complete, err := s.topics.CompletePeriod(ctx, f.Ledger, name, run.Range{From: spec.From, To: reads[name].To})
		if err != nil {
			return err
		}
		if !complete && !spec.IncludeUnknown {
			return invalid("", "from", "is older than the retained history, so it is not known what has run", "choose a later time, or run all due times")
		}
	}
	return nil
}

// checkMembers returns an error unless the principal may operate all jobs of a chain.
func (s *writer) checkMembers(f *chain.Facts, spec *chain.Spec) error {
	for _, name := range spec.Jobs {
		if j := f.Graph.Job(name); j == nil || f.Hidden(j) {
			return &admin.NoJobError{Job: name}
		}
	}
	members := spec.Members(f.Graph)
	if spec.Kind != chain.Repair && slices.ContainsFunc(members, func(name string) bool { return f.Hidden(f.Graph.Job(name)) }) {
		// The error must not name it.
		return fmt.Errorf("a downstream job is outside of the scope: %w", &access.DeniedError{Principal: s.who, Needed: access.Operator, Limited: true})
	}
	if n := len(members) - 1; n > admin.MaxDownstream {
		return invalid("", "downstream", fmt.Sprintf("has %d jobs", n), fmt.Sprintf("at most %d: begin further down the chain", admin.MaxDownstream))
	}
	return nil
}

// chainID is the same for two repairs that have found the same to do, and shards carry out each ID once.
func (s *writer) chainID(o *admin.ChainOptions, plan *chain.Plan) string {
	switch {
	case o.KeyIsShared:
		return keyed("", &run.Request{Job: strings.Join(o.Jobs, " "), Type: run.RequestType(o.Kind)}, o.Key)
	case o.Key != "":
		return keyed(s.who.Name, &run.Request{Job: strings.Join(o.Jobs, " "), Type: run.RequestType(o.Kind)}, o.Key)
	case o.Kind == chain.Repair:
		return uuid.NewSHA1(uuid.Nil, []byte(plan.Basis)).String()
	}
	return uuid.NewString()
}

// draftChain completes the request of each part. Their IDs follow from that of the chain. So if a request with a key
// is repeated after a write that failed half way, the missing parts can be sent.
func (s *writer) draftChain(ctx context.Context, f *chain.Facts, o *admin.ChainOptions, plan *chain.Plan, id string) ([]draft, error) {
	drafts, at := make([]draft, len(plan.Parts)), f.Now
	for i := range drafts {
		q, r := &drafts[i], &drafts[i].request
		*q = draft{action: audit.JobRun, key: o.Key, request: plan.Parts[i].Request}
		if r.Type == "" {
			continue
		}
		r.ID, r.At, r.By = cmp.Or(r.ID, uuid.NewSHA1(uuid.Nil, []byte(id+"\x00"+r.Job)).String()), f.Now, s.who.Name
		if o.Kind == chain.Repair {
			r.Repair = id
		} else if r.Job == o.Jobs[0] {
			r.ID = id
		}
		if r.Chain != nil {
			r.Chain.ID = id
		}
		if r.Type == run.RequestBackfill {
			q.action, q.fields = audit.JobBackfill, map[string]any{"from": r.From, "to": r.To, "only_missed": r.OnlyMissed, "parallel": r.Parallel}
		}
		if r.Type == run.RequestRequeue {
			q.action = audit.RunRequeue
			if err := s.prepareRerun(ctx, q, f.Graph.Job(r.Job)); err != nil {
				return nil, err
			}
		}
		if err := s.findEarlier(ctx, q); err != nil {
			return nil, err
		}
		if err := s.limitHosts(ctx, q); err != nil {
			return nil, err
		}
		if q.again {
			at = r.At
		}
	}
	for i := range drafts {
		drafts[i].request.At = at
	}
	return drafts, nil
}

// checkLimits returns an error if a scheduler would refuse one of the requests.
func (s *writer) checkLimits(ctx context.Context, f *chain.Facts, drafts []draft) error {
	byJob := map[string][]run.Request{}
	for i := range drafts {
		r := &drafts[i].request
		byJob[r.Job] = append(byJob[r.Job], *r)
		if err := f.CheckLimits(byJob[r.Job]...); err != nil {
			return asInvalid(err)
		}
	}
	return nil
}

// ChangeChain implements admin.Writer.
func (s *writer) ChangeChain(ctx context.Context, prefix string, step admin.BackfillStep) (chain.Status, error) {
	if err := s.who.May(access.Operator); err != nil {
		return chain.Status{}, err
	}
	status, err := s.topics.Chain(ctx, prefix)
	if err != nil {
		return chain.Status{}, err
	}
	stops := step == admin.ChainStop
	if stops {
		step = admin.BackfillCancel
	}
	var drafts []draft
	for _, part := range slices.Backward(status.Steps) { // or a cancelled need would release a job with on: always
		if _, err := s.allowed(ctx, part.Job); errors.As(err, new(*admin.NoJobError)) {
			if !s.who.Scope.Whole() {
				return chain.Status{}, &admin.NoChainError{Prefix: prefix}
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
			if step == admin.BackfillCancel && r.State.Unfinished() && (part.Backfill == "" || stops && r.State == chain.Running) {
				drafts = append(drafts, draft{action: audit.RunCancel, request: run.Request{Type: run.RequestCancel, Job: part.Job, Run: r.ID}})
			}
		}
	}
	if status.Kind == chain.Run && step != admin.BackfillCancel {
		return chain.Status{}, invalid("", "step", "a chain of requested runs can only be cancelled", "")
	}
	for i := range drafts {
		r := &drafts[i].request
		r.ID, r.At, r.By = uuid.NewString(), s.instant(), s.who.Name
	}
	return status, s.writeRequests(ctx, drafts...)
}
