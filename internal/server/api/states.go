package api

import (
	"context"
	"net/http"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/ledger"
)

type statesInput struct {
	Cluster string   `query:"cluster" maxLength:"100" doc:"Only jobs of this cluster."`
	Jobs    []string `query:"job,explode" maxItems:"100" doc:"Only the jobs with these names, which is much faster."`
}

type statesOutput struct{ Body jobs.JobStates }

// oneMore returns the limit with which to read a list in order to learn whether it is longer. 0 is no limit.
func oneMore(limit int) int {
	if limit == 0 {
		return 0
	}
	return limit + 1
}

type explainInput struct {
	Named
	From  bound `query:"from" doc:"Start of the time range. Days and local times are in the job's time zone." required:"true"`
	To    bound `query:"to" doc:"End of the time range, inclusive." required:"true"`
	Limit int   `query:"limit" minimum:"0" maximum:"100000" default:"50" doc:"Maximum number, newest first; 0 means no limit."`
}

type explainOutput struct {
	More bool `header:"Belfry-More" doc:"True if the limit leaves out older entries."`
	Body explain.Explained
}

// states adds the operations that read from Kafka.
func (s *server) states() {
	const tag = "From Kafka"
	register(s, operation{
		id: "list-states", route: routes.ListStates, tag: tag, role: access.Viewer,
		summary: "List jobs with their current scheduling state",
		about:   "Each request reads from Kafka; GET /jobs uses the run history and is faster.",
	}, s.listStates)
	register(s, operation{
		id: "list-ledger", route: routes.ListLedger, tag: tag, role: access.Viewer,
		summary: "List runs with their attempts, newest due time first",
		about:   "The answer has everything that was in Kafka when the request began, and at most 10,000 runs of each job. GET /runs has pages, and does not wait for the history.",
	}, s.ledger)
	register(s, operation{
		id: "explain-job", route: routes.ExplainJob, tag: "Jobs", role: access.Viewer, errors: []int{http.StatusNotFound},
		summary: "Explain each due time of a job",
	}, s.explain)
}

func (s *server) listStates(ctx context.Context, who access.Principal, in *statesInput) (*statesOutput, error) {
	all, err := s.Kafka.JobStates(ctx, jobs.Filter{Cluster: in.Cluster, Names: in.Jobs})
	if err != nil {
		return nil, err
	}
	v, err := s.visibility(ctx)
	if err != nil {
		return nil, err
	}
	if !who.Scope.Whole() {
		all.Unlisted = 0
	}
	all.Jobs = slices.DeleteFunc(all.Jobs, func(j jobs.JobState) bool {
		return !v.Job(j.Job.Job.Name) || !who.Scope.Covers(j.Job.Job.Cluster, j.Job.Job.Labels)
	})
	for i := range all.Jobs {
		j := &all.Jobs[i]
		hideValues(who, &j.Job.Job)
		hideRuns(v, j)
		hasCondition := j.Wait != nil || j.Pause != nil || !j.Health().Is("ok")
		if v != nil && hasCondition { // Kafka's may come from what is hidden
			row, _ := s.History.JobRow(ctx, j.Job.Job.Name, s.Now()) // zero if the job has just been deleted
			j.Wait, j.Pause, j.Blocked, j.Late, j.Failed = row.Wait, row.Pause, row.Blocked, row.Late, new(row.FailuresInRow > 0)
			j.Stall, j.Deadline = row.Stall, row.Deadline
		}
		for k := range j.Active {
			if !who.Role.Includes(access.Editor) {
				j.Active[k].Override = nil // it has the values of variables
			}
		}
	}
	return &statesOutput{all}, nil
}

// maxExplained is the maximum number of hours that can be explained at once.
const maxExplained = 366 * 24

func (s *server) explain(ctx context.Context, who access.Principal, in *explainInput) (*explainOutput, error) {
	zone, err := s.zoneOf(ctx, in.Job)
	if err != nil {
		return nil, err
	}
	from, end, err := s.bounds("query", in.From, in.To, zone)
	if err != nil {
		return nil, err
	}
	to := end.Last
	if to.Before(from) {
		return nil, field("query.to", "is before from", string(in.To))
	}
	if to.Sub(from).Hours() > maxExplained {
		return nil, huma.Error422UnprocessableEntity("the time range must not exceed a year")
	}
	v, err := s.History.Visibility(ctx)
	if err != nil {
		return nil, err
	}
	if !v.Past(in.Job) {
		return nil, &jobs.NotFoundError{Job: in.Job}
	}
	hidden := func(e ledger.Entry) bool { return e.Run != nil && !v.Run(e.Run) || e.Skip != nil && !v.Skip(e.Skip) }
	x, err := s.Kafka.WithHistory(s.History).Explain(ctx, in.Job, explain.Span{From: from, To: to, Limit: oneMore(in.Limit), Hidden: hidden, AsDeleted: !v.Job(in.Job)})
	if err != nil {
		return nil, err
	}
	if !v.Job(in.Job) && len(x.Verdicts) == 0 { // otherwise the answer would depend on hidden runs
		return nil, &jobs.NotFoundError{Job: in.Job, Since: from}
	}
	if d := x.Definition; d != nil {
		if !who.Scope.Covers(d.Job.Cluster, d.Job.Labels) { // it has just changed
			return nil, &jobs.NotFoundError{Job: in.Job}
		}
		hideValues(who, &d.Job)
		if v != nil && d.Job.Follows() != "" && x.Invalid != "" { // it may name hidden jobs
			x.Invalid = "it gets no schedule from the job that it follows"
		}
	}
	for i := range x.Verdicts {
		if r := x.Verdicts[i].Run; r != nil {
			v.Conceal(r)
			s.concealHosts(ctx, v, &x.Verdicts[i])
			if v != nil && x.Verdicts[i].Wait != nil { // as in listStates
				d, _ := s.History.RunDetail(ctx, string(r.ID)) // zero if the run is too new
				x.Verdicts[i].Wait = d.Row.Wait
			}
		}
	}
	x.Refused = slices.DeleteFunc(x.Refused, func(r ledger.Refusal) bool { return !v.At(in.Job, r.At) })
	more := in.Limit > 0 && len(x.Verdicts) > in.Limit
	if more {
		x.Verdicts = x.Verdicts[len(x.Verdicts)-in.Limit:]
	}
	return &explainOutput{More: more, Body: x}, nil
}
