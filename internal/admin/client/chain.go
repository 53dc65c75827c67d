package client

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/core/chain"
)

// chainBody is the body of the request for a chain.
type chainBody struct {
	From time.Time `json:"from,omitzero"`
	To   time.Time `json:"to,omitzero"`
	chains.Options
}

// StartChain asks the server for a run, a backfill or a repair of several jobs. It
// returns a *jobs.NotFoundError if one of them is missing.
func (c Writer) StartChain(ctx context.Context, o chains.Options) (chains.Plan, error) {
	var plan chains.Plan
	r := callTo(routes.StartChain).withHeader(keyed(o.Key)).withBody(chainBody{o.From, o.To, o})
	r.dryRun = o.DryRun
	err := c.client.do(ctx, r, &plan)
	missing := problemWith(err, http.StatusNotFound)
	if missing != nil && missing.Code == routes.CodeNoJob && slices.Contains(o.Jobs, missing.Job) {
		err = &jobs.NotFoundError{Job: missing.Job}
	}
	return plan, err
}

// Chain asks the server for the status of the chain whose ID begins with prefix, or returns a *chains.NotFoundError.
func (c Reader) Chain(ctx context.Context, prefix string) (chain.Status, error) {
	var status chain.Status
	err := c.client.do(ctx, callTo(routes.GetChain, prefix), &status)
	return status, ifMissing(err, &chains.NotFoundError{Prefix: prefix})
}

// ChangeChain asks the server to pause, resume, cancel or stop a chain, and returns its status from before.
func (c Writer) ChangeChain(ctx context.Context, prefix string, step chains.BackfillStep) (chain.Status, error) {
	var status chain.Status
	err := c.client.do(ctx, callTo(routes.ChangeChain, prefix, string(step)), &status)
	return status, ifMissing(err, &chains.NotFoundError{Prefix: prefix})
}
