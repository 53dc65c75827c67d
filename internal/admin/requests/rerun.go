package requests

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Requeue runs the due time of an ended run again, with the job's current definition. The new run keeps the
// variables and parameters of the old one. If it cannot, the error is a *runs.RerunError.
func (s *Sender) Requeue(ctx context.Context, r runs.Ref, o RerunOptions) (Receipt, error) {
	return s.With(o.SendOptions).Send(ctx, Draft{
		Action: audit.RunRequeue, Key: o.Key,
		Request: run.Request{Type: run.RequestRequeue, Job: r.Job, Run: r.ID, Due: r.Due, IgnoreNeeds: o.IgnoreNeeds},
	})
}

// Replay is like Requeue, but the new run has the definition then, which the old one
// had. That travels in the request, so it must not be too large.
func (s *Sender) Replay(ctx context.Context, r runs.Ref, then job.Job, o RerunOptions) (Receipt, error) {
	value, err := topic.Marshal(then)
	if err != nil {
		return Receipt{}, fmt.Errorf("encoding the old definition: %w", err)
	}
	if len(value) > run.MaxDefinition {
		return Receipt{}, &change.InvalidError{Job: r.Job, Problems: job.Problems{{
			Message: fmt.Sprintf("the old definition has %d bytes, more than the %d that a replay may have", len(value), run.MaxDefinition),
			Hint:    "requeue uses the current definition",
		}}}
	}
	q := Draft{
		Action: audit.RunReplay, Key: o.Key,
		Request: run.Request{Type: run.RequestReplay, Job: r.Job, Run: r.ID, Due: r.Due, Definition: &then, IgnoreNeeds: o.IgnoreNeeds},
	}
	if o.Letter != nil {
		q.Key, q.Request.ID, q.Request.Once = "", run.RequeueID(r.ID, o.Letter.SkippedRequeues), true
	}
	return s.With(o.SendOptions).Send(ctx, q)
}

// PrepareRerun copies into a requeue or a replay what the original run had of its own: its variables,
// parameters, timer and chain, and its definition if it was a replay. It fails if the principal may not set
// these, or if the definition that is to run does not accept the parameters.
func (p *Preparer) PrepareRerun(ctx context.Context, q *Draft, current *job.Job) error {
	r := &q.Request
	// The old definition may have been outside of the principal's scope.
	inScope := func() error {
		if r.Definition == nil {
			return nil
		}
		return p.author.Who.MayWith(access.Operator, r.Job, r.Definition.Cluster, r.Definition.Labels)
	}
	if err := inScope(); err != nil {
		return err
	}
	if err := p.useParent(ctx, q); err != nil {
		return err
	}
	original, err := p.originalRequest(ctx, q, current)
	if err != nil {
		return err
	}
	if q.Moved { // both were about the deleted job
		original.Chain, original.Definition = nil, nil
	}
	if q.each = current.Each != ""; q.each {
		r.Hosts = original.Hosts
	}
	r.TimerKey, r.Chain, r.IgnoreNeeds = original.TimerKey, original.Chain, r.IgnoreNeeds || original.IgnoreNeeds
	if r.Env = original.Env; len(r.Env) > 0 {
		if err := p.author.Who.On(current.Cluster, current.Labels).May(access.Editor); err != nil { // as in Trigger
			return &runs.RerunError{Run: r.Run, Denied: true, Reason: fmt.Sprintf("it had %s, and %v", ownVariables(change.EnvNames(r.Env)), err)}
		}
	}
	if r.Definition == nil && original.Definition != nil {
		r.Type, r.Definition = run.RequestReplay, original.Definition
	}
	if r.Definition != nil {
		q.Fields = map[string]any{"replayed": string(r.Run), "version": r.Definition.Version()}
	}
	if err := inScope(); err != nil {
		return err
	}
	return p.carryParams(ctx, r, current, original.Params)
}

// originalRequest returns the request that created the run which q repeats. Only that has the values of the run's variables,
// and Kafka deletes it sooner than the run. Without it, the result has just the run's parameters if the run is known to have
// had nothing else of its own, like a scheduled one. Otherwise the error is a *runs.RerunError.
func (p *Preparer) originalRequest(ctx context.Context, q *Draft, current *job.Job) (run.Request, error) {
	r := q.Request
	if q.Moved {
		r.Job = q.Dead.Job
	}
	if r.Run == run.NewID(r.Job, r.Due, "") {
		return run.Request{}, nil
	}
	if q.Dead != nil && hasNoRequest(q.Dead.Trigger) && !current.Waits() {
		return run.Request{Params: q.Dead.ParamValues}, nil
	}
	if q.Dead != nil && hasOnlyItsTimer(q.Dead, current) {
		return run.Request{Params: q.Dead.ParamValues, TimerKey: q.Dead.TimerKey}, nil
	}
	ref := runs.Ref{ID: r.Run, Job: r.Job, Due: r.Due}
	original, found, err := findByRun(ctx, p.author.Topics, ref)
	if found || err != nil {
		return original, err
	}
	was, err := p.runs.Find(ctx, ref)
	if err != nil && !errors.As(err, new(*runs.NotFoundError)) {
		return run.Request{}, err
	}
	var reason string
	switch {
	case was.Backfill != "" && current.Waits():
		backfill, _, err := findByID(ctx, p.author.Topics, r.Job, was.Backfill, r.Due)
		return run.Request{Params: was.Params, IgnoreNeeds: backfill.IgnoreNeeds}, err
	case q.Dead != nil && hasNoRequest(q.Dead.Trigger):
		return run.Request{Params: q.Dead.ParamValues}, nil
	case hasNoRequest(was.Trigger), was.TimerKey != "" && was.Trigger != run.TriggerReplay:
		return run.Request{Params: was.Params, TimerKey: was.TimerKey}, nil
	case len(was.EnvNames) > 0:
		reason = "it had " + ownVariables(was.EnvNames) + ", and Kafka has deleted the request with their values; request a new run with them"
	case was.EnqueuedAt.IsZero(): // only that event names the variables
		reason = "Kafka has deleted its request, so it is not known whether it had custom environment variables; request a new run or a backfill"
	case was.Trigger == run.TriggerReplay && r.Definition == nil:
		reason = "it was a replay, and Kafka has deleted the request with its definition; replay it in the web interface or the API"
	default:
		return run.Request{Params: was.Params, TimerKey: was.TimerKey}, nil
	}
	return run.Request{}, &runs.RerunError{Run: r.Run, Reason: reason}
}

// hasOnlyItsTimer reports whether a run of j came from a timer, and so can have had nothing of its own but that
// timer's key and parameters. Its requeue then need not search for the original request.
func hasOnlyItsTimer(r *run.Run, j *job.Job) bool {
	plainRequeue := r.Trigger == run.TriggerRequeue && !j.Waits() && j.Each == ""
	return r.TimerKey != "" && (r.Trigger == run.TriggerManual || plainRequeue)
}

// hasNoRequest reports whether runs with this trigger are made by their shard without a request of their own,
// like scheduled ones. They then have no variables that a requeue would have to find.
func hasNoRequest(t run.Trigger) bool {
	return t == run.TriggerSchedule || t == run.TriggerCatchUp || t == run.TriggerBackfill
}

// ownVariables returns "custom environment variables" with the first five names, for
// the error about a run that cannot be repeated with them.
func ownVariables(names []string) string {
	const most = 5
	list := strings.Join(names[:min(len(names), most)], ", ")
	if len(names) > most {
		list += fmt.Sprintf(" and %d more", len(names)-most)
	}
	return "custom environment variables (" + list + ")"
}

// warnOfSuperseded returns a warning if a sent request repeats the run of a timer that an
// application has cancelled or set again since. An error only costs the warning.
func (s *Sender) warnOfSuperseded(ctx context.Context, r *run.Request) []string {
	ctx, cancel := context.WithTimeout(ctx, strandedWait)
	defer cancel()
	l := timers.Failure{Job: r.Job, Key: r.TimerKey, Letter: &run.DeadLetter{Run: &run.Run{Due: r.Due}}}
	later, err := timers.ReadLaterRequests(ctx, s.Author.Topics, []timers.Failure{l}, "")
	if why := later.WhySuperseded(&l); err == nil && why != "" {
		return []string{"the run is requeued, although " + why}
	}
	return nil
}
