package edits

import (
	"fmt"
)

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
