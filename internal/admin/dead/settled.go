package dead

import (
	"errors"
	"fmt"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/runs"
)

// MaxSettled is how many letters one request to a server requeues or discards.
const MaxSettled = 1000

// SettleOptions say what becomes of dead letters. The zero value requeues them.
type SettleOptions struct {
	Discard bool
	// IgnoreNeeds lets the new runs start without their needs.
	IgnoreNeeds bool
	// To is the job that gets the timers which have not fired and the runs of deleted jobs, in place of their own.
	To string
	// DryRun writes nothing. SettleDead then returns the results that it would have, or change.ErrWouldSend.
	DryRun bool
}

// Settled is the result for one letter. Err is a *runs.RerunError, a *SettledError or a *jobs.NotFoundError.
type Settled struct {
	requests.Receipt
	Err error
}

// Why returns in words why the letter was not requeued or discarded, or "" if it was.
func (s *Settled) Why() string {
	switch refused, ok := errors.AsType[*runs.RerunError](s.Err); {
	case ok:
		return refused.Reason
	case errors.As(s.Err, new(*jobs.NotFoundError)):
		return `its job has been deleted. To repeat it under another job, use "belfry dead requeue --to JOB"`
	case s.Err != nil:
		return s.Err.Error()
	}
	return ""
}

// ConcernsOneLetter reports whether an error is only about one letter, such as its deleted job. It then
// goes into that letter's Settled, and the other letters are still handled.
func ConcernsOneLetter(err error) bool {
	return errors.As(err, new(*runs.RerunError)) || errors.As(err, new(*SettledError)) || errors.As(err, new(*jobs.NotFoundError))
}

// SettledError says that a dead letter is not open.
type SettledError struct{ Letter *Letter }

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
