package admin

import "errors"

// ErrWouldSend is the result of a dry run that has passed all checks.
var ErrWouldSend = errors.New("the request was not sent, because this is a dry run")

// SendOptions say how a request is sent. With the zero value, it is sent alone.
type SendOptions struct {
	// DryRun makes the checks and writes nothing. The result is the error of the real request, or ErrWouldSend
	// with Receipt.Unsent.
	DryRun bool
	// Batch is shared by the requests of a command about many jobs. It may be nil.
	Batch *Batch
	// Recalls, unless it is nil, collects the runs that the request takes back. The request then does not wait for them.
	Recalls *Recalls
}
