package client

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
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
	p := post{path: "/" + string(h.Verb), key: h.Key, keepLonger: h.Bulk, SendOptions: h.SendOptions}
	switch {
	case h.Verb == admin.AdjustResume && h.Reason != "": // an older server refuses the query, but may ignore a body
		p.path += "?reason=" + url.QueryEscape(h.Reason)
	case h.Name != "", h.Reason != "", !h.Until.IsZero(), h.Verb == admin.AdjustMute: // the first releases take no body
		p.body = adjustBody{Name: h.Name, Reason: h.Reason, Until: h.Until.UTC()}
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

// HoldAll implements admin.Writer. Servers up to 0.10 lack the routes, and then no job has a receipt.
func (c *Client) HoldAll(ctx context.Context, h admin.AdjustRequest, jobs []string) (receipts []admin.Receipt) {
	p := post{path: "/holds", keepLonger: h.Bulk, SendOptions: h.SendOptions}
	if h.Verb == admin.AdjustRelease {
		p.path = "/holds/release"
	}
	for some := range slices.Chunk(jobs, admin.MaxHoldAll) {
		p.body = adjustBody{Name: h.Name, Reason: h.Reason, Until: h.Until.UTC(), Jobs: some}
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
	return c.postWorker(ctx, worker, "/drain")
}

// Undrain implements admin.Writer.
func (c *Client) Undrain(ctx context.Context, worker string) error {
	return c.postWorker(ctx, worker, "/undrain")
}

// AcceptClock implements admin.Writer.
func (c *Client) AcceptClock(ctx context.Context) (accepted admin.AcceptedClock, err error) {
	err = c.do(ctx, http.MethodPost, "/clock/accept", nil, nil, &accepted)
	return accepted, err
}

func (c *Client) postWorker(ctx context.Context, worker, action string) error {
	err := c.do(ctx, http.MethodPost, "/workers/"+url.PathEscape(worker)+action, nil, nil, nil)
	return ifMissing(err, &admin.NoWorkerError{Worker: worker})
}
