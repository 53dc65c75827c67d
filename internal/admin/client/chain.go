package client

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/chain"
)

// StartChain implements admin.Writer.
func (c *Client) StartChain(ctx context.Context, o admin.ChainOptions) (admin.ChainPlan, error) {
	body := struct {
		From time.Time `json:"from,omitzero"`
		To   time.Time `json:"to,omitzero"`
		admin.ChainOptions
	}{o.From, o.To, o}
	var plan admin.ChainPlan
	err := c.do(ctx, http.MethodPost, "/chains", keyed(o.Key), body, &plan)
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
	return status, ifMissing(err, &admin.NoChainError{Prefix: prefix})
}

// ChangeChain implements admin.Writer.
func (c *Client) ChangeChain(ctx context.Context, prefix string, step admin.BackfillStep) (chain.Status, error) {
	var status chain.Status
	err := c.do(ctx, http.MethodPost, "/chains/"+url.PathEscape(prefix)+"/"+string(step), nil, nil, &status)
	return status, ifMissing(err, &admin.NoChainError{Prefix: prefix})
}
