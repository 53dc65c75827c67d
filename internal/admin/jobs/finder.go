package jobs

import (
	"context"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Lookup returns the definition of a job, or a *NotFoundError.
type Lookup func(ctx context.Context, name string) (topic.Job, error)

// Finder looks up the jobs that changes are about, and checks that a principal may operate them.
type Finder struct {
	topics *scan.Topics
	// quick is nil if there is nothing faster than Kafka.
	quick Lookup
	// known has definitions that were read once for many requests. That of a missing job is zero.
	known map[string]topic.Job
}

// NewFinder returns a finder. quick, which may be nil, is faster than Kafka and may be slightly behind it, like a server's history.
func NewFinder(t *scan.Topics, quick Lookup) *Finder { return &Finder{topics: t, quick: quick} }

// Knowing returns a copy of f that answers from known where it can. The entry of a job that does not exist is zero.
func (f *Finder) Knowing(known map[string]topic.Job) *Finder {
	return &Finder{topics: f.topics, quick: f.quick, known: known}
}

// Quick returns a job from the fastest source, which may lack an edit of a moment ago.
func (f *Finder) Quick(ctx context.Context, name string) (topic.Job, error) {
	if _, known := f.known[name]; known || f.quick == nil {
		return f.Current(ctx, name)
	}
	return f.quick(ctx, name)
}

// Current returns a job as Kafka has it, or as it was given to Knowing.
func (f *Finder) Current(ctx context.Context, name string) (topic.Job, error) {
	j, known := f.known[name]
	if !known {
		return Definition(ctx, f.topics, name)
	}
	if j.Job.Name == "" {
		return j, &NotFoundError{Job: name}
	}
	return j, nil
}

// OutOfScope returns the error for a change of a job that the principal's scope does not cover. It is a
// *NotFoundError, so that it does not reveal the job, unless another grant lets the principal see it.
func OutOfScope(who access.Principal, needed access.Role, j *job.Job) error {
	if who.For(access.Viewer).Scope.Covers(j.Cluster, j.Labels) {
		return &access.DeniedError{Principal: who, Needed: needed, Job: j.Name}
	}
	return &NotFoundError{Job: j.Name}
}

// Allowed returns the definition of a job if who has the role operator for it. A job that who may not see counts as missing.
func (f *Finder) Allowed(ctx context.Context, who access.Principal, name string) (topic.Job, error) {
	if err := who.May(access.Operator); err != nil {
		return topic.Job{}, err
	}
	j, err := f.Quick(ctx, name)
	if err != nil {
		return topic.Job{}, err
	}
	if !who.Scope.Covers(j.Job.Cluster, j.Job.Labels) {
		return topic.Job{}, OutOfScope(who, access.Operator, &j.Job)
	}
	return j, nil
}
