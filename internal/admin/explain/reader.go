package explain

import (
	"context"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/status"
)

// Reader is the part of admin.Inspector that is about due times.
type Reader interface {
	// Explain says what happened to the due times of a job. It returns a *jobs.NotFoundError
	// if the job has neither a definition nor events.
	Explain(ctx context.Context, name string, s Span) (Explained, error)
}

// Source is the part of admin.Reader from which this package explains runs.
type Source interface { //nolint:interfacebloat // it joins the readers of four nouns
	jobs.Reader
	runs.Reader
	members.Reader
	Status(ctx context.Context) (status.Status, error)
}

// stateReader is a Source that can also read the states of jobs, which a history cannot.
type stateReader interface {
	JobStates(ctx context.Context, f jobs.Filter) (jobs.JobStates, error)
}
