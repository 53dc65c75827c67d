package client

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/core/chain"
)

// chainBody is the body of the request for a chain.
type chainBody struct {
	From time.Time `json:"from,omitzero"`
	To   time.Time `json:"to,omitzero"`
	admin.ChainOptions
}

// StartChain implements admin.Writer.
func (c *Client) StartChain(ctx context.Context, o admin.ChainOptions) (admin.ChainPlan, error) {
	var plan admin.ChainPlan
	r := callTo(routes.StartChain).withHeader(keyed(o.Key)).withBody(chainBody{o.From, o.To, o})
	r.dryRun = o.DryRun
	err := c.do(ctx, r, &plan)
	missing := problemWith(err, http.StatusNotFound)
	switch {
	case missing == nil:
	case missing.Code == routes.CodeNoJob && slices.Contains(o.Jobs, missing.Job):
		err = &admin.NoJobError{Job: missing.Job}
	case missing.Code == "" && len(o.Jobs) == 1: // release 0.11 only names the job in its text
		err = &admin.NoJobError{Job: o.Jobs[0]}
	}
	return plan, err
}

// Chain implements admin.Inspector.
func (c *Client) Chain(ctx context.Context, prefix string) (chain.Status, error) {
	var status chain.Status
	err := c.do(ctx, callTo(routes.GetChain, prefix), &status)
	return status, ifMissing(err, &admin.NoChainError{Prefix: prefix})
}

// ChangeChain implements admin.Writer.
func (c *Client) ChangeChain(ctx context.Context, prefix string, step admin.BackfillStep) (chain.Status, error) {
	var status chain.Status
	err := c.do(ctx, callTo(routes.ChangeChain, prefix, string(step)), &status)
	return status, ifMissing(err, &admin.NoChainError{Prefix: prefix})
}
