package lifecycle

import (
	"errors"

	"github.com/belfry-cron/belfry/internal/blocking"
)

// Result is what one try of an optional part has found. If Err is nil, the part works, and the other fields mean nothing.
type Result struct {
	Err   error
	Cause Cause
	// Usage says that the command line names something that is missing or invalid. If the failure ends the process,
	// the exit code is that for wrong usage.
	Usage bool
	// ReportedElsewhere says that users learn of the failure in another way, as they do of an executor's from the
	// worker's heartbeat. It then counts for belfry_part_down, but is not logged or reported a second time.
	ReportedElsewhere bool
}

// Cause is what a part can tell about the reason for its failure.
type Cause int

const (
	// Unknown means that the error does not tell. A missing file may be a typo, or on a share that is not mounted yet.
	Unknown Cause = iota
	// Outage means that no setting is to blame, as when a service does not answer.
	Outage
	// Conflict means that the setting cannot be right, as when another server is using the same data folder.
	Conflict
)

// isMistake reports whether a part's failure is a mistake in the settings, which ends the process. Any other failure
// is an outage, and the part is tried again while the jobs run.
//
// firstTry says that the part has not been reported as working or as down yet. hasWorked says that the same
// setting has worked before, perhaps in an earlier process.
func isMistake(r Result, firstTry, hasWorked bool) bool {
	switch {
	case r.Err == nil:
		return false
	case !firstTry: // jobs are running by now
		return false
	case r.Cause == Conflict:
		return true
	case r.Cause == Outage:
		return false
	case errors.Is(r.Err, blocking.ErrTimedOut): // a wrong path fails at once, but a share hangs
		return false
	}
	return !hasWorked
}

// needsReport reports whether the part is down, and users only learn of that if Parts logs and reports it.
func (r Result) needsReport() bool { return r.Err != nil && !r.ReportedElsewhere }

// PartError ends a process because a setting of an optional part is wrong. Kafka is not the cause.
type PartError struct {
	Err error
	// Usage says that the command line names something that is missing or invalid.
	Usage bool
}

func (e *PartError) Error() string { return e.Err.Error() }
func (e *PartError) Unwrap() error { return e.Err }
