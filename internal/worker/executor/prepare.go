package executor

import "github.com/belfry-cron/belfry/internal/core/job"

// Preparer is an Executor that can use the time between the claim of a run and its start.
type Preparer interface {
	// Prepare begins work that Run would otherwise have to do, and returns at once. Run
	// may never follow, and reports what has failed.
	Prepare(a *job.Action)
}
