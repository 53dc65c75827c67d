package client

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/routes"
)

// followPause is the wait before a request of a following command is repeated.
const followPause = time.Second

// followingKey is the key of the function that Following was given.
type followingKey struct{}

// Following returns the context of a command that follows runs. Once the server has answered the
// client, reads with that context wait through outages of any length: the run goes on meanwhile, and a
// pipeline would take an error for its failure. onOutage is called with the first error of each outage.
func Following(ctx context.Context, onOutage func(error)) context.Context {
	return context.WithValue(ctx, followingKey{}, onOutage)
}

// outage counts the failures in a row of a request that is repeated.
type outage struct{ failures int }

// wait pauses before a failed request is tried again. It tells the user of the second failure
// in a row, because a single one is usually a proxy's time limit.
func (o *outage) wait(ctx context.Context, cause error) error {
	o.failures++
	onOutage, following := ctx.Value(followingKey{}).(func(error))
	if following && o.failures == 2 {
		onOutage(cause)
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(followPause):
		return nil
	}
}

// waitsOut reports whether a failed read should be repeated until it succeeds. That is so during an outage for a command
// that follows runs, but only if the server has answered before, so that a wrong URL still fails.
func (c *Client) waitsOut(ctx context.Context, err error) bool {
	return ctx.Value(followingKey{}) != nil && c.reached.Load() && isOutage(err)
}

// isOutage reports whether an error can end by itself, as when the server restarts.
func isOutage(err error) bool {
	if route, ok := errors.AsType[*RouteError](err); ok {
		return route.fromProxy // Traefik, for one, forgets the routes of a server that is down
	}
	if p, ok := errors.AsType[*ProblemError](err); ok {
		return p.Status >= routes.StatusInterrupted || p.Status == http.StatusTooManyRequests || p.Status == http.StatusRequestTimeout
	}
	return errors.As(err, new(*UnreachableError))
}
