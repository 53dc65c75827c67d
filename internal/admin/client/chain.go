package client

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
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
	err := c.do(ctx, http.MethodPost, "/chains", keyed(o.Key), chainBody{o.From, o.To, o}, &plan)
	for _, name := range o.Jobs {
		if missing := (&admin.NoJobError{Job: name}); err != nil && strings.HasSuffix(err.Error(), missing.Error()) {
			return plan, missing
		}
	}
	return plan, err
}

// Chain implements admin.Inspector.
func (c *Client) Chain(ctx context.Context, prefix string) (chain.Status, error) {
	var status chain.Status
	err := c.get(ctx, "/chains/"+url.PathEscape(prefix), nil, &status)
	return status, ifNoChain(err, prefix)
}

// ChangeChain implements admin.Writer.
func (c *Client) ChangeChain(ctx context.Context, prefix string, step admin.BackfillStep) (chain.Status, error) {
	var status chain.Status
	err := c.do(ctx, http.MethodPost, "/chains/"+url.PathEscape(prefix)+"/"+string(step), nil, nil, &status)
	return status, ifNoChain(err, prefix)
}

// ifNoChain returns an *admin.NoChainError if the server does not have the chain, and otherwise err.
// A server that lacks the routes has none, and "belfry cancel" then looks for a run.
func ifNoChain(err error, prefix string) error {
	missing := &admin.NoChainError{Prefix: prefix}
	if route, ok := errors.AsType[*RouteError](err); ok && !route.fromProxy {
		return missing
	}
	return ifMissing(err, missing)
}
