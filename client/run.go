package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"net/url"
	"time"
)

// RunOptions are the options of StartRun.
type RunOptions struct {
	Params map[string]string `json:"params,omitempty"`
	// IdempotencyKey makes all requests with that key within 24 hours one run.
	IdempotencyKey string `json:"-"`
}

// StartRun requests a run of a job now, and returns its ID. The token needs the role operator.
func (c *Client) StartRun(ctx context.Context, job string, o RunOptions) (string, error) {
	var receipt struct {
		Run string `json:"run"`
	}
	err := c.do(ctx, jobPath(job)+"/run", cmp.Or(o.IdempotencyKey, rand.Text()), o, &receipt)
	return receipt.Run, err
}

// Run is a run of a job.
type Run struct {
	Job string `json:"job"`
	// State ends as succeeded, dead, cancelled or skipped.
	State   string    `json:"state"`
	Reason  string    `json:"reason"`
	EndedAt time.Time `json:"ended_at"`
}

// Run returns a run. Until a scheduler has decided its request, the error has the status 404.
func (c *Client) Run(ctx context.Context, id string) (Run, error) {
	var detail struct {
		Run Run `json:"row"`
	}
	err := c.do(ctx, "/runs/"+url.PathEscape(id), "", nil, &detail)
	return detail.Run, err
}
