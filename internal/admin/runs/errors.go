package runs

import (
	"fmt"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// NotFoundError says that no run has an ID with the prefix.
type NotFoundError struct{ Prefix string }

// Error implements error.
func (e *NotFoundError) Error() string { return fmt.Sprintf("there is no run %q", e.Prefix) }

// MaxMatches is how many runs an AmbiguousError lists.
const MaxMatches = 10

// AmbiguousError says that several runs have an ID with the prefix. It lists the first
// MaxMatches by ID, unless the principal may not see all jobs.
type AmbiguousError struct {
	Prefix string
	Runs   []Ref
}

// Error implements error.
func (e *AmbiguousError) Error() string { return fmt.Sprintf("several runs begin with %q", e.Prefix) }

// RerunError says why a run cannot be requeued or replayed with the variables or the
// definition that it had of its own. Denied means that another role could do it.
type RerunError struct {
	Run    run.ID
	Reason string
	Denied bool
}

// Error implements error.
func (e *RerunError) Error() string {
	return fmt.Sprintf("run %s cannot be repeated: %s", e.Run, e.Reason)
}

// SkippedError says that a scheduler has skipped a run that was just requested. Reason is in words.
type SkippedError struct{ Job, Reason string }

// Error implements error.
func (e *SkippedError) Error() string {
	return fmt.Sprintf("the run of %s was skipped: %s", e.Job, e.Reason)
}
