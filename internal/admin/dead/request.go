package dead

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// ClockMargin is how far a scheduler's clock may be behind that of this host.
const ClockMargin = time.Minute

// Request is a request to requeue or discard one dead letter, and what has come of it.
type Request struct {
	Settled
	Letter *Letter
	// Named says that the user has given its ID.
	Named bool
	// Decided is the run of the receipt, once its shard has decided.
	Decided *ledger.Run
}

// Incidental reports whether the letter has no run, and was only selected by its job or a pattern. A
// failure to close such a letter must not fail a script that discards runs.
func (r *Request) Incidental() bool { return r.Letter.Run == nil && !r.Named }

// Refused reports whether the request has failed, or in a dry run whether it would.
func (r *Request) Refused() bool { return r.Err != nil && !errors.Is(r.Err, change.ErrWouldSend) }

// SendRequests requeues or discards the letters of the requests that have no result yet, and stores each result in its
// request. If all letters belong to one job and that was deleted, it returns this as an error.
func SendRequests(ctx context.Context, to Settler, requests []Request, o SettleOptions) error {
	var letters []Letter
	var unsent []*Request
	for i := range requests {
		r := &requests[i]
		nothingToDiscard := o.Discard && r.Letter.Settled()
		if r.Request == "" && r.Err == nil && !nothingToDiscard {
			letters = append(letters, *r.Letter)
			unsent = append(unsent, r)
		}
	}
	results, err := to.SettleDead(ctx, letters, o)
	for i := range results {
		unsent[i].Settled = results[i]
	}
	hasJob := func(r Request) bool { return !errors.As(r.Err, new(*jobs.NotFoundError)) }
	if err == nil && onlyJob(requests) != "" && !slices.ContainsFunc(requests, hasJob) {
		return requests[0].Err
	}
	return err
}

// RequeueAgain requeues the runs that the user has named by their IDs, even if their letters are closed, as --again
// asks. It stores each result in its request, and stops at an error that is not about one letter.
func RequeueAgain(ctx context.Context, to Settler, requests []Request, o requests.RerunOptions) error {
	for i := range requests {
		r := &requests[i]
		if !r.Named || r.Letter.Run == nil {
			continue
		}
		r.Receipt, r.Err = to.Requeue(ctx, r.Letter.Ref(), o)
		if r.Refused() && !ConcernsOneLetter(r.Err) {
			return r.Err
		}
	}
	return nil
}

// ReadDecisions looks up the runs of sent requests, and sets Decided for those that the function decided accepts. It returns
// how many runs still wait for their shards, so that a caller can poll. The requests were sent after began.
func ReadDecisions(ctx context.Context, from runs.Reader, requests []Request, began time.Time, decided func(*ledger.Run) bool) (left int, err error) {
	filter := runs.Filter{Job: onlyJob(requests), Since: began.Add(-ClockMargin), Brief: true}
	open := map[run.ID][]*Request{} // the letters of a parent and of its children get the same run
	for i := range requests {
		r := &requests[i]
		if r.Err != nil || r.Run == "" || r.Letter.Run == nil || r.Decided != nil {
			continue
		}
		open[r.Run] = append(open[r.Run], r)
		if r.Job != r.Letter.Job && filter.Job != "" { // all go to the same job
			filter.Job = r.Job
		}
		if r.Letter.Run.Host != "" {
			filter.Host = runs.AllHosts
		}
	}
	if len(open) == 0 {
		return 0, nil
	}
	list, err := from.Runs(ctx, filter)
	for i := range list.Runs {
		if one := &list.Runs[i]; decided(one) {
			for _, r := range open[one.ID] {
				r.Decided = one
			}
			delete(open, one.ID)
		}
	}
	return len(open), err
}

// onlyJob returns the job that all requests are about, or "" if they are about several. There must be at least one request.
func onlyJob(requests []Request) string {
	name := requests[0].Letter.Job
	if slices.ContainsFunc(requests, func(r Request) bool { return r.Letter.Job != name }) {
		return ""
	}
	return name
}
