package admin

import (
	"context"
	"errors"
)

// ErrWouldSend is the result of a dry run that has passed all checks.
var ErrWouldSend = errors.New("the request was not sent, because this is a dry run")

type dryRunInContext struct{}

// WithDryRun returns a context with which Trigger and the requests that pause, skip, mute, repeat and discard make their
// checks and write nothing. They return the error of the real request, or ErrWouldSend. SettleDead
// may instead return the results that it would have.
func WithDryRun(ctx context.Context) context.Context {
	return context.WithValue(ctx, dryRunInContext{}, true)
}

// IsDryRun reports whether ctx comes from WithDryRun.
func IsDryRun(ctx context.Context) bool { return ctx.Value(dryRunInContext{}) != nil }
