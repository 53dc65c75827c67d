package client

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/recalls"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/routes"
)

// adjustBody is the body of a pause, a hold or a mute.
type adjustBody struct {
	Name   string    `json:"name,omitempty"`
	Reason string    `json:"reason,omitempty"`
	Until  time.Time `json:"until,omitzero"`
	Jobs   []string  `json:"jobs,omitempty"`
}

// Adjust asks the server to pause, hold, skip or mute a job, or to undo that. If h collects recalls, the
// server does not wait for workers to give runs back, and the recall is added here.
func (c Writer) Adjust(ctx context.Context, h adjustments.Request) (requests.Receipt, error) {
	route, known := routeOfVerb(h.Verb)
	if !known {
		return requests.Receipt{}, fmt.Errorf("unknown verb %q", h.Verb)
	}
	p := post{call: callTo(route, h.Job), key: h.Key, keepLonger: h.Bulk, options: h.SendOptions}
	if h.Verb == adjustments.Pause {
		p.group = h.Group
	}
	switch {
	case h.Verb == adjustments.Resume && h.Reason != "":
		p.call.query = given("reason", h.Reason)
	case h.Name != "", h.Reason != "", !h.Until.IsZero(), h.Verb == adjustments.Mute:
		p.call.body = adjustBody{Name: h.Name, Reason: h.Reason, Until: h.Until.UTC()}
	}
	sent, err := c.postJob(ctx, h.Job, p)
	switch {
	case err != nil, sent.Unchanged:
	case h.Verb == adjustments.Pause:
		h.Recalls.Add(c.client.Reader().dispatchedRuns, recalls.Recall{Job: h.Job, Cause: recalls.ByPause, At: h.Until})
	case h.Verb == adjustments.Hold:
		h.Recalls.Add(c.client.Reader().dispatchedRuns, recalls.Recall{Job: h.Job, Cause: recalls.ByHold})
	case h.Verb == adjustments.Skip:
		h.Recalls.Add(c.client.Reader().dispatchedRuns, recalls.Recall{Job: h.Job, Cause: recalls.BySkip, At: sent.Skip})
	}
	return sent, err
}

// routeOfVerb returns the route of a pause, a hold, a skip or a mute, or of its end.
func routeOfVerb(verb adjustments.Verb) (route routes.Route, known bool) {
	route, known = map[adjustments.Verb]routes.Route{
		adjustments.Pause: routes.PauseJob, adjustments.Resume: routes.ResumeJob,
		adjustments.Hold: routes.HoldJob, adjustments.Release: routes.ReleaseJob,
		adjustments.Skip: routes.SkipJob, adjustments.Unskip: routes.UnskipJob,
		adjustments.Mute: routes.MuteJob, adjustments.Unmute: routes.UnmuteJob,
	}[verb]
	return route, known
}

// HoldAll begins or ends a hold of many jobs, with one request for each thousand. It returns the receipts up to the
// first request that fails. The caller sends the rest with Adjust, which says what is wrong.
func (c Writer) HoldAll(ctx context.Context, h adjustments.Request, jobs []string) (receipts []requests.Receipt) {
	p := post{call: callTo(routes.HoldJobs), keepLonger: h.Bulk, options: h.SendOptions}
	if h.Verb == adjustments.Release {
		p.call = callTo(routes.ReleaseJobs)
	}
	for some := range slices.Chunk(jobs, adjustments.MaxHoldAll) {
		p.call.body = adjustBody{Name: h.Name, Reason: h.Reason, Until: h.Until.UTC(), Jobs: some}
		var answer struct {
			Receipts []requests.Receipt `json:"receipts"`
		}
		if err := c.postOrCheck(ctx, p, &answer); err != nil {
			break
		}
		receipts = append(receipts, answer.Receipts...)
	}
	for i := range receipts {
		if h.Verb == adjustments.Hold && !receipts[i].Unchanged {
			h.Recalls.Add(c.client.Reader().dispatchedRuns, recalls.Recall{Job: receipts[i].Job, Cause: recalls.ByHold})
		}
	}
	return receipts
}

// Drain asks the server to have a worker start no more runs. It returns a *members.NoWorkerError for an unknown worker.
func (c Writer) Drain(ctx context.Context, worker string) error {
	return c.postWorker(ctx, routes.DrainWorker, worker)
}

// Undrain asks the server to let a drained worker start runs again.
func (c Writer) Undrain(ctx context.Context, worker string) error {
	return c.postWorker(ctx, routes.UndrainWorker, worker)
}

// AcceptClock tells the schedulers, through the server, that their clocks are right, so that jobs stop waiting for them.
func (c Writer) AcceptClock(ctx context.Context) (accepted members.AcceptedClock, err error) {
	err = c.client.do(ctx, callTo(routes.AcceptClock), &accepted)
	return accepted, err
}

// postWorker sends a request without a body about a worker, and turns a 404 into a *members.NoWorkerError.
func (c Writer) postWorker(ctx context.Context, route routes.Route, worker string) error {
	err := c.client.do(ctx, callTo(route, worker), nil)
	return ifMissing(err, &members.NoWorkerError{Worker: worker})
}
