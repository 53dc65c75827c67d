package api

import (
	"context"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// visibility returns what the principal may see of records that were just read from Kafka.
// Answers of the history need no check.
func (s *server) visibility(ctx context.Context) (*history.Visibility, error) {
	if err := s.Ingester.CatchUp(ctx, s.Client); err != nil {
		return nil, err
	}
	return s.History.Visibility(ctx)
}

// needJob returns a *jobs.NotFoundError if the principal has a scope that has never covered the job.
func (s *server) needJob(ctx context.Context, name string) error {
	v, err := s.History.Visibility(ctx)
	if err == nil && !v.Past(name) {
		return &jobs.NotFoundError{Job: name}
	}
	return err
}

// hideValues removes the values of environment variables and the input from a definition,
// unless the principal can edit it.
func hideValues(who access.Principal, j *job.Job) {
	if !who.On(j.Cluster, j.Labels).Role.Includes(access.Editor) {
		_, shown := audit.Hide(nil, j)
		*j = *shown
	}
}

// visibleDefinitions returns the records of the jobs as the principal may see them.
func (s *server) visibleDefinitions(ctx context.Context) (map[string]topic.Job, error) {
	who := access.Of(ctx)
	all, err := s.Kafka.Definitions(ctx)
	visible := map[string]topic.Job{}
	for name, record := range all {
		if who.Scope.Covers(record.Job.Cluster, record.Job.Labels) {
			hideValues(who, &record.Job)
			visible[name] = record
		}
	}
	return visible, err
}

// concealHosts removes the hidden children of a verdict, and takes the waits of the others from the
// history, because Kafka's may name hidden jobs.
func (s *server) concealHosts(ctx context.Context, v *history.Visibility, of *explain.Verdict) {
	of.Hosts = slices.DeleteFunc(of.Hosts, func(c waits.WaitingRun) bool { return !v.Run(&c.Run) })
	for i := range of.Hosts {
		if c := &of.Hosts[i]; v != nil && c.Wait != nil {
			d, _ := s.History.RunDetail(ctx, string(c.ID)) // zero if the run is too new
			c.Wait = d.Row.Wait
		}
	}
}

// hideRuns removes the hidden runs from the state of a job.
func hideRuns(v *history.Visibility, j *jobs.JobState) {
	name := j.Job.Job.Name
	j.Active = slices.DeleteFunc(j.Active, func(a jobstate.Active) bool {
		r := ledger.Run{Job: name, Cluster: a.Cluster, Due: a.Due, State: a.State(), Attempts: []ledger.Attempt{{StartedAt: a.Started}}}
		if a.Override != nil {
			r.Version, r.Trigger = a.Override.Version, a.Trigger
		}
		return !v.Run(&r)
	})
	if l := j.Last; l != nil && !v.Run(&ledger.Run{Job: name, Due: l.Due, EndedAt: l.EndedAt.Add(-l.Took)}) {
		j.Last = nil
	}
}
