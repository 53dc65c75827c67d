package chains

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
	"uuid"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/advice"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Writer starts and changes runs, backfills and repairs on behalf of one principal.
type Writer struct {
	author *change.Author
	sender *requests.Sender
	runs   *runs.Source
}

// NewWriter returns the writer that sends its requests with sender. source says which due times have run.
func NewWriter(sender *requests.Sender, source *runs.Source) *Writer {
	return &Writer{author: sender.Author, sender: sender, runs: source}
}

// partsArrive is how long a repair waits for the other parts of one that was just sent. They are in
// several partitions, so it may have read only some. If they take longer, the shards pass over what is under way.
const partsArrive = time.Second

// StartChain plans a run, a backfill or a repair of jobs that depend on each other, and sends one request to
// each job. If one part is refused, none is sent. A dry run only returns the plan.
func (w *Writer) StartChain(ctx context.Context, o Options) (Plan, error) {
	w = NewWriter(w.sender.For(roleToRun(o.Env)), w.runs)
	if err := w.checkChain(&o); err != nil {
		return Plan{}, err
	}
	f, plan, err := w.planChain(ctx, &o)
	if err == nil && o.Kind == chain.Repair && !o.DryRun && len(plan.Parts) > 0 && f.RepairedSince(f.Now.Add(-time.Minute)) {
		select {
		case <-ctx.Done():
		case <-time.After(partsArrive):
		}
		f, plan, err = w.planChain(ctx, &o)
	}
	if err != nil {
		return Plan{}, err
	}
	result := Plan{Warnings: plan.Warnings, Actions: plan.Actions}
	if o.Kind == chain.Backfill {
		result.Period = periods.New(o.From, o.To, f.Zone(o.Jobs[0]))
	}
	id := w.chainID(&o, &plan)
	if plan.WithoutPaused != nil {
		result.IncludesPaused = true
		without := pausedAdvice(&plan, id, o.DryRun)
		result.Warnings = append(result.Warnings, without.Text)
		result.Actions.Add(without)
	}
	drafts, err := w.draftChain(ctx, f, &o, &plan, id)
	if err != nil {
		return Plan{}, err
	}
	for i := range drafts {
		r, due := &drafts[i].Request, plan.Parts[i].Due
		part := Part{
			Receipt: requests.NewReceipt(r, f.Graph.Job(r.Job).Cluster, drafts[i].Again), Needs: cmp.Or(r.Chain, &run.Chain{}).Needs,
			DueTimes: len(due), First: due[:min(len(due), MaxFirst)], Zone: f.Zone(r.Job).String(),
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
	if slices.ContainsFunc(drafts, func(q requests.Draft) bool { return q.Differs }) {
		result.Warnings = append(result.Warnings, requests.KeyReused)
	}
	drafts = slices.DeleteFunc(drafts, func(q requests.Draft) bool { return q.Again || q.Request.Type == "" })
	if jobs := jobsOfDrafts(drafts); len(jobs) > 0 {
		result.Warnings = append(result.Warnings, w.sender.Advisor.WarnIfHeld(ctx, jobs...)...)
	}
	if err := w.checkLimits(f, drafts); err != nil || o.DryRun {
		return result, err
	}
	slices.Reverse(drafts) // so that waiting runs are adopted before their needs can release them
	if err = w.sender.Write(ctx, drafts...); err != nil && len(drafts) > 1 {
		err = fmt.Errorf("chain %s may have been only partly submitted. Cancel it before you try again: %w", id, err)
	}
	for i := range drafts {
		if r := &drafts[i].Request; err == nil && o.Kind == chain.Run && slices.Contains(o.Jobs, r.Job) {
			var undecided []string
			undecided, err = w.sender.AwaitDecision(ctx, &drafts[i], f.Graph.Job(r.Job))
			result.Warnings = slices.Concat(result.Warnings, undecided, w.sender.Stranded(ctx, r))
		}
	}
	return result, err
}

// jobsOfDrafts returns the sorted names of the jobs that get the requests, each once.
func jobsOfDrafts(drafts []requests.Draft) []string {
	names := make([]string, len(drafts))
	for i := range drafts {
		names[i] = drafts[i].Request.Job
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// pausedAdvice tells the user of a repair how to leave out the due times that a pause has skipped: with
// a flag after a dry run, and by cancelling the repair once it has started.
func pausedAdvice(plan *chain.Plan, id string, dryRun bool) advice.Advice {
	if dryRun {
		return advice.Format(`"%s" leaves out the runs that were skipped during a pause`, *plan.WithoutPaused)
	}
	return advice.Format(`if the runs that were skipped during the pause should not run, "belfry cancel %.8s" cancels this repair`, id)
}

// roleToRun returns the role that a requested run needs: editor if it sets environment variables, and otherwise operator.
func roleToRun(env map[string]string) access.Role {
	if len(env) > 0 { // PATH and the like can run any command
		return access.Editor
	}
	return access.Operator
}

// chainID returns the ID for a new chain. It follows from the idempotency key if there is one, and for a repair from what
// there is to do. Shards carry out each ID once, so two people who start the same repair do not run anything twice.
func (w *Writer) chainID(o *Options, plan *chain.Plan) string {
	switch {
	case o.KeyIsShared:
		return requests.KeyedID("", &run.Request{Job: strings.Join(o.Jobs, " "), Type: run.RequestType(o.Kind)}, o.Key)
	case o.Key != "":
		return requests.KeyedID(w.author.Who.Name, &run.Request{Job: strings.Join(o.Jobs, " "), Type: run.RequestType(o.Kind)}, o.Key)
	case o.Kind == chain.Repair:
		return run.UUIDOf(plan.Basis)
	}
	return uuid.NewV4().String()
}

// draftChain turns the parts of a plan into complete requests. Their IDs follow from that of the chain. So if a request with
// an idempotency key is repeated after a write has failed half way, only the missing parts are sent.
func (w *Writer) draftChain(ctx context.Context, f *chain.Facts, o *Options, plan *chain.Plan, id string) ([]requests.Draft, error) {
	drafts, at := make([]requests.Draft, len(plan.Parts)), f.Now
	for i := range drafts {
		q, r := &drafts[i], &drafts[i].Request
		*q = requests.Draft{Action: audit.JobRun, Key: o.Key, Request: plan.Parts[i].Request}
		if r.Type == "" {
			continue
		}
		r.ID, r.At, r.By = cmp.Or(r.ID, run.UUIDOf(id+"\x00"+r.Job)), f.Now, w.author.Who.Name
		if o.Kind == chain.Repair {
			r.Repair = id
		} else if r.Job == o.Jobs[0] {
			r.ID = id
		}
		if r.Chain != nil {
			r.Chain.ID = id
		}
		if r.Type == run.RequestBackfill {
			q.Action, q.Fields = audit.JobBackfill, map[string]any{"from": r.From, "to": r.To, "only_missed": r.OnlyMissed, "parallel": r.Parallel}
		}
		if r.Type == run.RequestRequeue {
			q.Action = audit.RunRequeue
			if err := w.sender.Preparer.PrepareRerun(ctx, q, f.Graph.Job(r.Job)); err != nil {
				return nil, err
			}
		}
		if err := w.sender.Preparer.FindEarlier(ctx, q); err != nil {
			return nil, err
		}
		if err := w.sender.Preparer.LimitHosts(ctx, q); err != nil {
			return nil, err
		}
		if q.Again {
			at = r.At
		}
	}
	for i := range drafts {
		drafts[i].Request.At = at
	}
	return drafts, nil
}

// checkLimits returns a *change.InvalidError if a scheduler would refuse one of the requests, as for too many
// backfills of a job. Finding that out first keeps a chain from starting by half.
func (w *Writer) checkLimits(f *chain.Facts, drafts []requests.Draft) error {
	byJob := map[string][]run.Request{}
	for i := range drafts {
		r := &drafts[i].Request
		byJob[r.Job] = append(byJob[r.Job], *r)
		if err := f.CheckLimits(byJob[r.Job]...); err != nil {
			return change.AsInvalid(err)
		}
	}
	return nil
}
