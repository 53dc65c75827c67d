package mutate

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/query"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/schedule"
)

// Backfill implements admin.Writer. The ID of the request is that of the backfill.
func (s *writer) Backfill(ctx context.Context, name string, o admin.BackfillOptions) (admin.BackfillResult, error) {
	if problems := backfillProblems(&o); len(problems) > 0 {
		return admin.BackfillResult{}, &admin.InvalidError{Job: name, Problems: problems}
	}
	j, err := s.allowed(ctx, name)
	if err != nil {
		return admin.BackfillResult{}, err
	}
	zone, err := admin.JobZone(ctx, s.topics, &j)
	if err != nil {
		return admin.BackfillResult{}, err
	}
	period := admin.NewPeriod(o.From, o.To, zone)
	q := draft{action: audit.JobBackfill, key: o.Key, request: run.Request{
		Type: run.RequestBackfill, Job: name, From: o.From.UTC(), To: o.To.UTC(),
		OnlyMissed: o.OnlyMissed, Parallel: o.Parallel, IgnoreNeeds: o.IgnoreNeeds,
	}}
	r := &q.request
	if now := s.instant(); o.Downstream && r.To.After(now) { // or each shard would end it by its own clock
		r.To = now
	}
	if r.Params, err = s.resolveParams(ctx, &j, o.Params); err != nil {
		return admin.BackfillResult{}, err
	}
	due, err := s.dueTimes(ctx, r, period)
	if err == nil && o.OnlyMissed {
		due, err = s.onlyMissed(ctx, r, due)
	}
	result := admin.BackfillResult{DueTimes: len(due), First: due[:min(len(due), admin.MaxFirst)], Period: period}
	if err == nil && o.Downstream {
		result.Downstream, err = s.backfillDownstream(ctx, &q)
	}
	if err != nil || o.DryRun || len(due) == 0 {
		return result, err
	}
	q.fields = map[string]any{"from": r.From, "to": r.To, "only_missed": r.OnlyMissed, "parallel": r.Parallel}
	sent, err := s.send(ctx, q)
	result.Backfill, result.Again = sent.Request, sent.Again
	for i := range sent.Downstream {
		result.Downstream[i].Backfill = sent.Downstream[i].Request
	}
	return result, err
}

// backfillDownstream adds the downstream jobs that have due times in its period to a backfill, and
// returns them in the same order. Together they may have query.MaxDueTimes.
func (s *writer) backfillDownstream(ctx context.Context, q *draft) (parts []admin.DownstreamBackfill, err error) {
	compiler, budget := job.NewCompiler(), query.MaxDueTimes
	err = s.addDownstream(ctx, q, func(g *job.Graph, j *job.Job) (bool, error) {
		times, except, err := compiler.Among(g.Job).DueTimes(j)
		if err != nil {
			return false, invalid(j.Name, "schedule", err.Error(), "")
		}
		if times == nil {
			return false, nil
		}
		due, err := s.walk(&q.request, times, except, &budget)
		if len(due) > 0 {
			parts = append(parts, admin.DownstreamBackfill{Job: j.Name, DueTimes: len(due)})
		}
		return len(due) > 0, err
	})
	return parts, err
}

// backfillProblems returns what is wrong with the options, or nil.
func backfillProblems(o *admin.BackfillOptions) job.Problems {
	var ps job.Problems
	add := func(field, message, hint string) {
		ps = append(ps, job.Problem{Field: field, Message: message, Hint: hint})
	}
	switch {
	case o.From.IsZero():
		add("from", "is missing", "the first instant, as 2026-11-01T00:00:00Z")
	case o.To.IsZero():
		add("to", "is missing", "the last instant, as 2026-11-30T00:00:00Z")
	case o.To.Before(o.From):
		add("to", "is before from", "swap them")
	}
	if o.Parallel < 0 || o.Parallel > run.MaxParallel {
		add("parallel", fmt.Sprintf("is %d", o.Parallel), fmt.Sprintf("1 to %d", run.MaxParallel))
	}
	if o.Downstream && o.OnlyMissed {
		add("only_missed", "cannot be combined with downstream", "backfill the jobs one by one, from the first on")
	}
	return ps
}

// invalid returns the error about one field.
func invalid(name, field, message, hint string) error {
	return &admin.InvalidError{Job: name, Problems: job.Problems{{Field: field, Message: message, Hint: hint}}}
}

// dueTimes returns the past due times in the period of a backfill, in order. It is an
// error if there is none.
func (s *Mutator) dueTimes(ctx context.Context, r *run.Request, period admin.Period) ([]time.Time, error) {
	j, err := s.topics.Job(ctx, r.Job)
	if err != nil {
		return nil, err
	}
	g, err := admin.FollowedGraph(ctx, s.topics, &j.Job)
	if err != nil {
		return nil, err
	}
	compiler := job.NewCompiler().Among(g.Job)
	if _, _, problems := compiler.Compile(&j.Job); len(problems) > 0 {
		return nil, &admin.InvalidError{Job: r.Job, Problems: problems}
	}
	times, except, err := compiler.DueTimes(&j.Job)
	switch {
	case times == nil && j.Job.Follows() != "":
		return nil, invalid(r.Job, "needs", "the first one gives the job no due times", "run it, or give it a schedule")
	case err != nil:
		return nil, err
	case times == nil:
		return nil, invalid(r.Job, "schedule", "is missing, and so the job has no due times", "run it, or give it a schedule")
	}
	due, err := s.walk(r, times, except, new(query.MaxDueTimes))
	if err == nil && len(due) == 0 {
		return nil, invalid(r.Job, "from", "there is no due time to run", fmt.Sprintf("the schedule has none %s that has passed, or calendars exclude them", period))
	}
	return due, err
}

// walk returns the past due times of a schedule in the period of r, except the excluded ones. It takes
// each that it examines from the budget.
func (s *Mutator) walk(r *run.Request, times *schedule.Schedule, except *job.Exclusions, budget *int) (due []time.Time, err error) {
	for at, ok := times.Next(r.From.Add(-time.Nanosecond)); ok && !at.After(r.To) && at.Before(s.now()); at, ok = times.Next(at) {
		if *budget--; *budget < 0 {
			return nil, invalid(r.Job, "to", fmt.Sprintf("there are more than %d due times", query.MaxDueTimes), "choose a shorter period")
		}
		if except.Reason(at) == "" {
			due = append(due, at.UTC())
		}
	}
	return due, nil
}

// onlyMissed removes the due times that have a successful, marked or unfinished run, and sets the
// ranges of r to the others.
func (s *Mutator) onlyMissed(ctx context.Context, r *run.Request, due []time.Time) ([]time.Time, error) {
	reaches, err := s.topics.LedgerReaches(ctx, r.Job, r.From)
	if err != nil {
		return nil, err
	}
	if !reaches {
		return nil, invalid(r.Job, "from", "is before the beginning of the ledger, so it is not known what has run", "choose a later time, or run all due times")
	}
	x, err := s.topics.Explain(ctx, r.Job, admin.Span{From: r.From, To: r.To})
	if err != nil {
		return nil, err
	}
	ran := map[int64]bool{}
	for _, v := range x.Verdicts {
		if v.Run != nil && (v.Run.State == run.StateSucceeded || v.Run.Marked != nil || !v.Run.Ended()) {
			ran[v.Due.UnixNano()] = true
		}
	}
	done := func(at time.Time) bool { return ran[at.UnixNano()] }
	if r.Ranges, _ = Missed(due, done); len(r.Ranges) > run.MaxRanges {
		return nil, invalid(r.Job, "ranges", fmt.Sprintf("the missed due times are in %d separate parts", len(r.Ranges)),
			fmt.Sprintf("at most %d: choose a shorter period, or run all due times of it", run.MaxRanges))
	}
	return slices.DeleteFunc(due, done), nil
}

// Missed returns the ranges of the due times that have not run, and their
// number. due must be in order.
func Missed(due []time.Time, ran func(time.Time) bool) (ranges []run.Range, missed int) {
	open := false
	for _, at := range due {
		if ran(at) {
			open = false
			continue
		}
		missed++
		if open {
			ranges[len(ranges)-1].To = at.UTC()
		} else {
			ranges = append(ranges, run.Range{From: at.UTC(), To: at.UTC()})
		}
		open = true
	}
	return ranges, missed
}

// ChangeBackfill implements admin.Writer.
func (s *writer) ChangeBackfill(ctx context.Context, name, backfill string, step admin.BackfillStep) (admin.Receipt, error) {
	request := run.Request{Job: name, Backfill: backfill}
	switch step {
	case admin.BackfillPause:
		request.Type = run.RequestBackfillPause
	case admin.BackfillResume:
		request.Type = run.RequestBackfillResume
	case admin.BackfillCancel:
		request.Type = run.RequestBackfillCancel
	default:
		return admin.Receipt{}, invalid(name, "step", fmt.Sprintf("there is no step %q", step), "pause, resume or cancel")
	}
	return s.send(ctx, draft{
		action: audit.JobBackfill, request: request, fields: map[string]any{"backfill": backfill, "step": string(step)},
	})
}
