package mutate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Requeue implements admin.Writer.
func (s *writer) Requeue(ctx context.Context, r admin.RunRef, o admin.RerunOptions) (admin.Receipt, error) {
	return s.with(o.SendOptions).send(ctx, draft{
		action: audit.RunRequeue, key: o.Key,
		request: run.Request{Type: run.RequestRequeue, Job: r.Job, Run: r.ID, Due: r.Due, IgnoreNeeds: o.IgnoreNeeds},
	})
}

// Replay implements admin.Writer.
func (s *writer) Replay(ctx context.Context, r admin.RunRef, then job.Job, o admin.RerunOptions) (admin.Receipt, error) {
	value, err := topic.Marshal(then)
	if err != nil {
		return admin.Receipt{}, fmt.Errorf("encoding the old definition: %w", err)
	}
	if len(value) > run.MaxDefinition {
		return admin.Receipt{}, &admin.InvalidError{Job: r.Job, Problems: job.Problems{{
			Message: fmt.Sprintf("the old definition has %d bytes, more than the %d that a replay may have", len(value), run.MaxDefinition),
			Hint:    "requeue uses the current definition",
		}}}
	}
	q := draft{
		action: audit.RunReplay, key: o.Key,
		request: run.Request{Type: run.RequestReplay, Job: r.Job, Run: r.ID, Due: r.Due, Definition: &then, IgnoreNeeds: o.IgnoreNeeds},
	}
	if o.Letter != nil {
		q.key, q.request.ID, q.request.Once = "", run.RequeueID(r.ID, o.Letter.SkippedRequeues), true
	}
	return s.with(o.SendOptions).send(ctx, q)
}

// prepareRerun gives a requeue or a replay what the original run had of its own: its
// variables, its parameters, its chain, whether it ignored its needs, and its definition
// if it was a replay. A requeue of a replay
// therefore becomes a replay. prepareRerun fails if the principal may not set these, or if the
// definition that is to run does not accept the parameters.
func (s *writer) prepareRerun(ctx context.Context, q *draft, current *job.Job) error {
	r := &q.request
	// The old definition may have been outside of the principal's scope.
	inScope := func() error {
		if r.Definition == nil {
			return nil
		}
		return s.who.MayWith(access.Operator, r.Job, r.Definition.Cluster, r.Definition.Labels)
	}
	if err := inScope(); err != nil {
		return err
	}
	if err := s.useParent(ctx, q); err != nil {
		return err
	}
	original, err := s.originalRequest(ctx, q, current)
	if err != nil {
		return err
	}
	if q.each = current.Each != ""; q.each {
		r.Hosts = original.Hosts
	}
	r.TimerKey, r.Chain, r.IgnoreNeeds = original.TimerKey, original.Chain, r.IgnoreNeeds || original.IgnoreNeeds
	if r.Env = original.Env; len(r.Env) > 0 {
		if err := s.who.On(current.Cluster, current.Labels).May(access.Editor); err != nil { // as in Trigger
			return &admin.RerunError{Run: r.Run, Denied: true, Reason: fmt.Sprintf("it had %s, and %v", ownVariables(envNames(r.Env)), err)}
		}
	}
	if r.Definition == nil && original.Definition != nil {
		r.Type, r.Definition = run.RequestReplay, original.Definition
	}
	if r.Definition != nil {
		q.fields = map[string]any{"replayed": string(r.Run), "version": r.Definition.Version()}
	}
	if err := inScope(); err != nil {
		return err
	}
	return s.carryParams(ctx, r, current, original.Params)
}

// originalRequest returns the request that created the run which q repeats. If there is none, it
// returns one with only the run's parameters if the run is known to have had nothing else of its
// own that q lacks, and otherwise an *admin.RerunError. Scheduled runs have nothing of their own.
//
// Only requests contain the values of variables, and Kafka deletes them sooner than
// the ledger and the dead letters.
func (s *Mutator) originalRequest(ctx context.Context, q *draft, current *job.Job) (run.Request, error) {
	r := &q.request
	if r.Run == run.NewID(r.Job, r.Due, "") {
		return run.Request{}, nil
	}
	if q.dead != nil && hasNoRequest(q.dead.Trigger) && !current.Waits() {
		return run.Request{Params: q.dead.ParamValues}, nil
	}
	if q.dead != nil && hasOnlyItsTimer(q.dead, current) {
		return run.Request{Params: q.dead.ParamValues, TimerKey: q.dead.TimerKey}, nil
	}
	ref := admin.RunRef{ID: r.Run, Job: r.Job, Due: r.Due}
	original, found, err := s.topics.RequestOf(ctx, ref)
	if found || err != nil {
		return original, err
	}
	was, err := s.findRun(ctx, ref)
	if err != nil && !errors.As(err, new(*admin.NoRunError)) {
		return run.Request{}, err
	}
	var reason string
	switch {
	case was.Backfill != "" && current.Waits():
		backfill, _, err := s.topics.Request(ctx, r.Job, was.Backfill, r.Due)
		return run.Request{Params: was.Params, IgnoreNeeds: backfill.IgnoreNeeds}, err
	case q.dead != nil && hasNoRequest(q.dead.Trigger):
		return run.Request{Params: q.dead.ParamValues}, nil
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
	return run.Request{}, &admin.RerunError{Run: r.Run, Reason: reason}
}

// hasOnlyItsTimer reports whether a run of j can have had nothing of its own but the key and the parameters of a timer.
func hasOnlyItsTimer(r *run.Run, j *job.Job) bool {
	plainRequeue := r.Trigger == run.TriggerRequeue && !j.Waits() && j.Each == ""
	return r.TimerKey != "" && (r.Trigger == run.TriggerManual || plainRequeue)
}

// hasNoRequest reports whether runs with the trigger never have a request of their own.
func hasNoRequest(t run.Trigger) bool {
	return t == run.TriggerSchedule || t == run.TriggerCatchUp || t == run.TriggerBackfill
}

// findRun returns a run from the history, or else from Kafka.
func (s *Mutator) findRun(ctx context.Context, ref admin.RunRef) (ledger.Run, error) {
	if s.history != nil {
		if r, _, err := s.history(ctx, ref.ID); !errors.As(err, new(*admin.NoRunError)) {
			return r, err
		}
	}
	return s.topics.RunOf(ctx, ref)
}

// envNames returns the sorted names of variables. Audit records, receipts and errors
// contain only these, because values may be secret.
func envNames(env map[string]string) []string { return slices.Sorted(maps.Keys(env)) }

// ownVariables names the first variables of a run, for an error.
func ownVariables(names []string) string {
	const most = 5
	list := strings.Join(names[:min(len(names), most)], ", ")
	if len(names) > most {
		list += fmt.Sprintf(" and %d more", len(names)-most)
	}
	return "custom environment variables (" + list + ")"
}
