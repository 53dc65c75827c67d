package scan

import (
	"context"
	"fmt"
	"time"
)

// advisoryTimeout bounds a read that only serves a warning about an edit. In an overload, reading the
// state can take minutes, and the edit may be what ends the overload.
const advisoryTimeout = 10 * time.Second

// ErrAdvisoryTimeout means that such a read was given up.
var ErrAdvisoryTimeout = fmt.Errorf("reading them takes more than %s", advisoryTimeout)

// AdvisoryRead calls read with in, but gives up after ten seconds with ErrAdvisoryTimeout. It is for reads
// that only serve a warning, and must not hold up a change during an overload.
func AdvisoryRead[In, Out any](ctx context.Context, read func(context.Context, In) (Out, error), in In) (Out, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, advisoryTimeout, ErrAdvisoryTimeout)
	defer cancel()
	out, err := read(ctx, in)
	if err != nil && ctx.Err() != nil {
		return out, context.Cause(ctx)
	}
	return out, err
}

// AdvisoryScan is AdvisoryRead for a function that reads the topics.
func AdvisoryScan[In, Out any](ctx context.Context, t *Topics, read func(context.Context, *Topics, In) (Out, error), in In) (Out, error) {
	return AdvisoryRead(ctx, func(ctx context.Context, in In) (Out, error) { return read(ctx, t, in) }, in)
}
