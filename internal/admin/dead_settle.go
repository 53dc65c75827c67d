package admin

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// ClockMargin is how far a scheduler's clock may be behind that of this host.
const ClockMargin = time.Minute

// DeadRequest is a request to requeue or discard one dead letter, and what has come of it.
type DeadRequest struct {
	Settled
	Letter *DeadLetter
	// Named says that the user has given its ID.
	Named bool
	// Decided is the run of the receipt, once its shard has decided.
	Decided *ledger.Run
}

// Incidental reports whether the letter has no run, and only its job or a pattern has selected it. Such a
// letter must not fail a script that discards runs.
func (r *DeadRequest) Incidental() bool { return r.Letter.Run == nil && !r.Named }

// Refused reports whether the request has failed, or in a dry run whether it would.
func (r *DeadRequest) Refused() bool { return r.Err != nil && !errors.Is(r.Err, ErrWouldSend) }

// SendDeadRequests sends the requests that have no result yet. A deleted job is an error if all of them fail for it.
func SendDeadRequests(ctx context.Context, to Writer, requests []DeadRequest, o SettleOptions) error {
	var letters []DeadLetter
	var unsent []*DeadRequest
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
	hasJob := func(r DeadRequest) bool { return !errors.As(r.Err, new(*NoJobError)) }
	if err == nil && onlyJob(requests) != "" && !slices.ContainsFunc(requests, hasJob) {
		return requests[0].Err
	}
	return err
}

// RequeueAgain requeues the runs that were named by their IDs, even if their letters are closed.
func RequeueAgain(ctx context.Context, to Writer, requests []DeadRequest, o RerunOptions) error {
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

// ReadDecisions sets Decided of the requests whose runs fit, and returns how many still wait for their
// shards. The requests were sent after began.
func ReadDecisions(ctx context.Context, from Reader, requests []DeadRequest, began time.Time, decided func(*ledger.Run) bool) (left int, err error) {
	filter := RunFilter{Job: onlyJob(requests), Since: began.Add(-ClockMargin), Brief: true}
	open := map[run.ID][]*DeadRequest{} // the letters of a parent and of its children get the same run
	for i := range requests {
		r := &requests[i]
		if r.Err != nil || r.Run == "" || r.Letter.Run == nil || r.Decided != nil {
			continue
		}
		open[r.Run] = append(open[r.Run], r)
		if r.Letter.Run.Host != "" {
			filter.Host = AllHosts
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

// AddHostsLeft sets the hosts that requeues would have, for a dry run.
func AddHostsLeft(ctx context.Context, from Inspector, requests []DeadRequest) error {
	for i := range requests {
		l := requests[i].Letter
		ofChild := l.Run != nil && l.Run.Host != ""
		ofParent := run.BareReason(l.Reason) == run.ReasonHostsFailed
		if !ofChild && !ofParent {
			continue
		}
		left, err := HostsLeftOf(ctx, from, l.Ref())
		if err != nil {
			return err
		}
		requests[i].Hosts = left.ToRepeat()
	}
	return nil
}

// onlyJob returns the job of all requests, or "" if they have several.
func onlyJob(requests []DeadRequest) string {
	name := requests[0].Letter.Job
	if slices.ContainsFunc(requests, func(r DeadRequest) bool { return r.Letter.Job != name }) {
		return ""
	}
	return name
}
