package lifecycle

import (
	"context"
	"errors"
	"fmt"
)

// Group runs the goroutines that last as long as a process or an optional part does. If one of them returns before it
// is stopped, the process has failed.
type Group struct {
	stack *Stack
	// failed gets the first error that ends the process. All groups of a process share it.
	failed chan error
}

// Start runs body on a new goroutine, and pushes the step that stops it onto the group's stack.
func (g *Group) Start(ctx context.Context, name string, body func(context.Context) error) {
	g.stack.Push(name, g.Run(ctx, name, body))
}

// OnStop adds a step to the group's shutdown, for something that must be closed but has no goroutine.
func (g *Group) OnStop(name string, stop func(context.Context) error) { g.stack.Push(name, stop) }

// Run runs body on a new goroutine, and leaves it to the caller when to stop it. stop cancels body's context, and waits
// for its result. That context does not end with ctx, or a signal would stop all goroutines at once instead of in order.
func (g *Group) Run(ctx context.Context, name string, body func(context.Context) error) (stop func(context.Context) error) {
	own, cancel := context.WithCancel(context.WithoutCancel(ctx))
	done := make(chan error, 1)
	go func() {
		err := body(own)
		if own.Err() != nil {
			done <- IgnoreCanceled(own, err)
			return
		}
		if err == nil {
			err = errors.New("ended unexpectedly")
		}
		done <- nil
		g.fail(fmt.Errorf("%s: %w", name, err))
	}()
	return func(limit context.Context) error {
		cancel()
		select {
		case err := <-done:
			return err
		case <-limit.Done():
			return errors.New("timed out while stopping")
		}
	}
}

// fail makes Wait return err, and so ends the process. Only the first error counts.
func (g *Group) fail(err error) {
	select {
	case g.failed <- err:
	default:
	}
}

// Wait blocks for the life of the process. It returns nil when ctx ends, or an error when a goroutine fails or an
// optional part turns out to have a wrong setting.
func (g *Group) Wait(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case err := <-g.failed:
		return err
	}
}

// IgnoreCanceled returns nil if err only says that ctx has ended, and otherwise err. A process that is told to stop
// while it is still starting has not failed.
func IgnoreCanceled(ctx context.Context, err error) error {
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}
