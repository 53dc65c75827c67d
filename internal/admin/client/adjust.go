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

// Adjust implements admin.Writer.
func (c Writer) Adjust(ctx context.Context, h adjustments.Request) (requests.Receipt, error) {
	route, known := routeOfVerb(h.Verb)
	if !known {
		return requests.Receipt{}, fmt.Errorf("unknown verb %q", h.Verb)
	}
	p := post{call: callTo(route, h.Job), key: h.Key, keepLonger: h.Bulk, SendOptions: h.SendOptions}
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

// HoldAll implements admin.Writer.
func (c Writer) HoldAll(ctx context.Context, h adjustments.Request, jobs []string) (receipts []requests.Receipt) {
	p := post{call: callTo(routes.HoldJobs), keepLonger: h.Bulk, SendOptions: h.SendOptions}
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

// Drain implements admin.Writer.
func (c Writer) Drain(ctx context.Context, worker string) error {
	return c.postWorker(ctx, routes.DrainWorker, worker)
}

// Undrain implements admin.Writer.
func (c Writer) Undrain(ctx context.Context, worker string) error {
	return c.postWorker(ctx, routes.UndrainWorker, worker)
}

// AcceptClock implements admin.Writer.
func (c Writer) AcceptClock(ctx context.Context) (accepted members.AcceptedClock, err error) {
	err = c.client.do(ctx, callTo(routes.AcceptClock), &accepted)
	return accepted, err
}

func (c Writer) postWorker(ctx context.Context, route routes.Route, worker string) error {
	err := c.client.do(ctx, callTo(route, worker), nil)
	return ifMissing(err, &members.NoWorkerError{Worker: worker})
}
