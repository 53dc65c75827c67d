package jobs

import (
	"context"

	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Reader is the part of admin.Reader that is about jobs.
type Reader interface {
	// Job returns the current definition of a job.
	Job(ctx context.Context, name string) (topic.Job, error)
	// Jobs returns jobs in the order of their names.
	Jobs(ctx context.Context, f Filter) ([]JobStatus, error)
}
