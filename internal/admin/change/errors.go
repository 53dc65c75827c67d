package change

import (
	"errors"
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
)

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

// ErrMoved is the answer to a change that would stay behind on a Kafka whose jobs have left.
var ErrMoved = errors.New("the jobs have moved to another Kafka, or are moving there, so nothing was done. Repeat the request with the address of the new Kafka or its server")

// ErrWouldSend is the result of a dry run that has passed all checks.
var ErrWouldSend = errors.New("the request was not sent, because this is a dry run")

// Invalid returns an *InvalidError with one problem. name is that of the invalid job, or
// "" if a request is at fault. field and hint may be empty.
func Invalid(name, field, message, hint string) error {
	return &InvalidError{Job: name, Problems: job.Problems{{Field: field, Message: message, Hint: hint}}}
}

// AsInvalid returns an *InvalidError if err is a list of job.Problems, and otherwise err. The result names
// no job, because the problems are those of a request and the job itself is valid.
func AsInvalid(err error) error {
	if problems, ok := errors.AsType[job.Problems](err); ok {
		return &InvalidError{Problems: problems}
	}
	return err
}
