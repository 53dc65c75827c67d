package admin

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// NoJobError says that there is no job with the name. Since is not zero if the
// ledger has no events about it either, back to that time.
type NoJobError struct {
	Job   string
	Since time.Time
}

// Error implements error.
func (e *NoJobError) Error() string { return fmt.Sprintf("there is no job %q", e.Job) }

// NoRunError says that no run has an ID with the prefix.
type NoRunError struct{ Prefix string }

// Error implements error.
func (e *NoRunError) Error() string { return fmt.Sprintf("there is no run %q", e.Prefix) }

// MaxMatches is how many runs an AmbiguousError lists.
const MaxMatches = 10

// AmbiguousError says that several runs have an ID with the prefix. It lists the first
// MaxMatches by ID, unless the principal may not see all jobs.
type AmbiguousError struct {
	Prefix string
	Runs   []RunRef
}

// Error implements error.
func (e *AmbiguousError) Error() string { return fmt.Sprintf("several runs begin with %q", e.Prefix) }

// SettledError says that a dead letter is not open.
type SettledError struct{ Letter *DeadLetter }

// Error implements error.
func (e *SettledError) Error() string {
	switch l := e.Letter; {
	case l.Run == nil:
		return fmt.Sprintf("the dead letter %s was already requeued or discarded", l.ID)
	case l.Discarded:
		return fmt.Sprintf("run %s was discarded", l.Run.ID)
	case l.Marked:
		return fmt.Sprintf("run %s was marked as succeeded", l.Run.ID)
	case l.Requeued:
		return fmt.Sprintf("run %s was already requeued", l.Run.ID)
	}
	return fmt.Sprintf("run %s is older than the retained history and may have been requeued", e.Letter.Run.ID)
}

// CursorError means that a cursor does not belong to the query.
type CursorError struct{ Cursor string }

// Error implements error.
func (e *CursorError) Error() string {
	return fmt.Sprintf("%.60q is not a cursor of this list; start without one", e.Cursor)
}

// Special versions to expect. AnyVersion accepts any current version, or none.
// NoVersion expects that the job does not exist.
const (
	AnyVersion = "*"
	NoVersion  = ""
)

// VersionError means that the job has changed since the caller read it.
type VersionError struct {
	Job string
	// Seen is the version that the caller expected, and Current the current
	// one. Both may be NoVersion.
	Seen, Current string
	// By is the author of the current version.
	By string
}

// Error implements error.
func (e *VersionError) Error() string {
	switch {
	case e.Current == NoVersion:
		return fmt.Sprintf("job %s no longer exists", e.Job)
	case e.Seen == NoVersion:
		return fmt.Sprintf("job %s already exists", e.Job)
	}
	return fmt.Sprintf("%[2]s has changed job %[1]s in the meantime, so your change was not saved; load the job again", e.Job, e.By)
}

// InvalidError contains all problems of a job or a request.
type InvalidError struct {
	Job      string
	Problems job.Problems
}

// Error implements error.
func (e *InvalidError) Error() string {
	if e.Job == "" {
		return e.Problems.Error()
	}
	return fmt.Sprintf("job %s is not valid: %s", e.Job, strings.ReplaceAll(e.Problems.Error(), "\n", "; "))
}

// UnsureError means that it is not known whether a change was made, because
// Kafka did not answer.
type UnsureError struct {
	Job   string
	Cause error
}

// Error implements error.
func (e *UnsureError) Error() string {
	return fmt.Sprintf("job %s may or may not have been changed, because Kafka did not answer. Check the job before you try again: %v", e.Job, e.Cause)
}

// Unwrap returns the cause.
func (e *UnsureError) Unwrap() error { return e.Cause }

// ErrMoved is the answer to a change that would stay behind on a Kafka whose jobs have left.
var ErrMoved = errors.New("the jobs have moved to another Kafka, or are moving there, so nothing was done. Repeat the request with the address of the new Kafka or its server")

// NoWorkerError means that no worker of that name is known.
type NoWorkerError struct{ Worker string }

func (e *NoWorkerError) Error() string { return fmt.Sprintf("there is no worker %q", e.Worker) }

// ErrBusy is the answer of a server to a read for which it had no room in time.
var ErrBusy = errors.New("this server is busy with other reads from Kafka. Try again, or ask for one job or a shorter period")
