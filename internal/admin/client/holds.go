package client

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
)

// holdBody is the body of a pause or a mute.
type holdBody struct {
	Reason string    `json:"reason,omitempty"`
	Until  time.Time `json:"until,omitzero"`
}

// Pause implements admin.Writer.
func (c *Client) Pause(ctx context.Context, name, reason string) (admin.Receipt, error) {
	return c.PauseUntil(ctx, name, reason, time.Time{})
}

// PauseUntil implements admin.Writer.
func (c *Client) PauseUntil(ctx context.Context, name, reason string, until time.Time) (admin.Receipt, error) {
	var body any
	if reason != "" || !until.IsZero() { // the first releases take no body
		body = holdBody{Reason: reason, Until: until.UTC()}
	}
	sent, err := c.postJob(ctx, name, "/pause", "", body)
	c.collect(ctx, admin.Recall{Job: name, Cause: admin.ByPause, At: until}, err)
	return sent, err
}

// Resume implements admin.Writer.
func (c *Client) Resume(ctx context.Context, name string) (admin.Receipt, error) {
	return c.postJob(ctx, name, "/resume", "", nil)
}

// Skip implements admin.Writer.
func (c *Client) Skip(ctx context.Context, name string) (admin.Receipt, error) {
	sent, err := c.postJob(ctx, name, "/skip", "", nil)
	c.collect(ctx, admin.Recall{Job: name, Cause: admin.BySkip, At: sent.Skip}, err)
	return sent, err
}

// Unskip implements admin.Writer.
func (c *Client) Unskip(ctx context.Context, name string) (admin.Receipt, error) {
	return c.postJob(ctx, name, "/unskip", "", nil)
}

// Mute implements admin.Writer.
func (c *Client) Mute(ctx context.Context, name string, until time.Time) (admin.Receipt, error) {
	return c.postJob(ctx, name, "/mute", "", holdBody{Until: until.UTC()})
}

// Unmute implements admin.Writer.
func (c *Client) Unmute(ctx context.Context, name string) (admin.Receipt, error) {
	return c.postJob(ctx, name, "/unmute", "", nil)
}

// Drain implements admin.Writer.
func (c *Client) Drain(ctx context.Context, worker string) error {
	return c.postWorker(ctx, worker, "/drain")
}

// Undrain implements admin.Writer.
func (c *Client) Undrain(ctx context.Context, worker string) error {
	return c.postWorker(ctx, worker, "/undrain")
}

func (c *Client) postWorker(ctx context.Context, worker, action string) error {
	err := c.do(ctx, http.MethodPost, "/workers/"+url.PathEscape(worker)+action, nil, nil, nil)
	return ifMissing(err, &admin.NoWorkerError{Worker: worker})
}
