package client

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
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
func (c *Client) Adjust(ctx context.Context, h admin.AdjustRequest) (admin.Receipt, error) {
	route, known := routeOfVerb(h.Verb)
	if !known {
		return admin.Receipt{}, fmt.Errorf("unknown verb %q", h.Verb)
	}
	p := post{call: callTo(route, h.Job), key: h.Key, keepLonger: h.Bulk, SendOptions: h.SendOptions}
	switch {
	case h.Verb == admin.AdjustResume && h.Reason != "":
		p.call.query = given("reason", h.Reason)
	case h.Name != "", h.Reason != "", !h.Until.IsZero(), h.Verb == admin.AdjustMute:
		p.call.body = adjustBody{Name: h.Name, Reason: h.Reason, Until: h.Until.UTC()}
	}
	sent, err := c.postJob(ctx, h.Job, p)
	switch {
	case err != nil, sent.Unchanged:
	case h.Verb == admin.AdjustPause:
		h.Recalls.Add(c.dispatchedRuns, admin.Recall{Job: h.Job, Cause: admin.ByPause, At: h.Until})
	case h.Verb == admin.AdjustHold:
		h.Recalls.Add(c.dispatchedRuns, admin.Recall{Job: h.Job, Cause: admin.ByHold})
	case h.Verb == admin.AdjustSkip:
		h.Recalls.Add(c.dispatchedRuns, admin.Recall{Job: h.Job, Cause: admin.BySkip, At: sent.Skip})
	}
	return sent, err
}

// routeOfVerb returns the route of a pause, a hold, a skip or a mute, or of its end.
func routeOfVerb(verb admin.AdjustVerb) (route routes.Route, known bool) {
	route, known = map[admin.AdjustVerb]routes.Route{
		admin.AdjustPause: routes.PauseJob, admin.AdjustResume: routes.ResumeJob,
		admin.AdjustHold: routes.HoldJob, admin.AdjustRelease: routes.ReleaseJob,
		admin.AdjustSkip: routes.SkipJob, admin.AdjustUnskip: routes.UnskipJob,
		admin.AdjustMute: routes.MuteJob, admin.AdjustUnmute: routes.UnmuteJob,
	}[verb]
	return route, known
}

// HoldAll implements admin.Writer.
func (c *Client) HoldAll(ctx context.Context, h admin.AdjustRequest, jobs []string) (receipts []admin.Receipt) {
	p := post{call: callTo(routes.HoldJobs), keepLonger: h.Bulk, SendOptions: h.SendOptions}
	if h.Verb == admin.AdjustRelease {
		p.call = callTo(routes.ReleaseJobs)
	}
	for some := range slices.Chunk(jobs, admin.MaxHoldAll) {
		p.call.body = adjustBody{Name: h.Name, Reason: h.Reason, Until: h.Until.UTC(), Jobs: some}
		var answer struct {
			Receipts []admin.Receipt `json:"receipts"`
		}
		if err := c.postOrCheck(ctx, p, &answer); err != nil {
			break
		}
		receipts = append(receipts, answer.Receipts...)
	}
	for i := range receipts {
		if h.Verb == admin.AdjustHold && !receipts[i].Unchanged {
			h.Recalls.Add(c.dispatchedRuns, admin.Recall{Job: receipts[i].Job, Cause: admin.ByHold})
		}
	}
	return receipts
}

// Drain implements admin.Writer.
func (c *Client) Drain(ctx context.Context, worker string) error {
	return c.postWorker(ctx, routes.DrainWorker, worker)
}

// Undrain implements admin.Writer.
func (c *Client) Undrain(ctx context.Context, worker string) error {
	return c.postWorker(ctx, routes.UndrainWorker, worker)
}

// AcceptClock implements admin.Writer.
func (c *Client) AcceptClock(ctx context.Context) (accepted admin.AcceptedClock, err error) {
	err = c.do(ctx, callTo(routes.AcceptClock), &accepted)
	return accepted, err
}

func (c *Client) postWorker(ctx context.Context, route routes.Route, worker string) error {
	err := c.do(ctx, callTo(route, worker), nil)
	return ifMissing(err, &admin.NoWorkerError{Worker: worker})
}
