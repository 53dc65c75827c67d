package jobs

import (
	"fmt"
	"time"
)

// NotFoundError says that there is no job with the name. Since is not zero if the
// ledger has no events about it either, back to that time.
type NotFoundError struct {
	Job   string
	Since time.Time
}

// Error implements error.
func (e *NotFoundError) Error() string { return fmt.Sprintf("there is no job %q", e.Job) }
