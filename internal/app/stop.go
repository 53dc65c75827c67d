package app

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"
)

// stack contains the steps to shut down a process. Each part pushes its step
// right after it has been started, and the steps run in reverse order.
type stack struct {
	log *slog.Logger

	mu    sync.Mutex
	steps []step
}

type step struct {
	name string
	stop func(context.Context) error
}

func (s *stack) push(name string, stop func(context.Context) error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.steps = append(s.steps, step{name, stop})
}

// close runs all steps, even if some fail, and joins their errors. limit
// applies to all steps together.
func (s *stack) close(limit time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	return s.closeWithin(ctx)
}

// closeWithin is close with the limit of another stack.
func (s *stack) closeWithin(ctx context.Context) error {
	var failed []error
	for {
		last, ok := s.pop()
		if !ok {
			return errors.Join(failed...)
		}
		s.log.Debug("stopping", "part", last.name)
		if err := last.stop(ctx); err != nil {
			failed = append(failed, fmt.Errorf("stopping %s: %w", last.name, err))
		}
	}
}

// pop removes one step at a time, because a part that is still running may push
// another one.
func (s *stack) pop() (step, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.steps) == 0 {
		return step{}, false
	}
	last := s.steps[len(s.steps)-1]
	s.steps = s.steps[:len(s.steps)-1]
	return last, true
}

// roles runs functions until their context ends. The first one that returns
// earlier is reported on failed.
type roles struct {
	stack  *stack
	failed chan error
}

// start runs a function and pushes the step that stops it.
func (r *roles) start(ctx context.Context, name string, body func(context.Context) error) {
	r.stack.push(name, r.run(ctx, name, body))
}

// run runs a function and returns a function that stops it. The function's
// context has the values of ctx but does not end with it, because the stack
// determines the order of the shutdown.
func (r *roles) run(ctx context.Context, name string, body func(context.Context) error) (stop func(context.Context) error) {
	own, cancel := context.WithCancel(context.WithoutCancel(ctx))
	done := make(chan error, 1)
	go func() {
		err := body(own)
		if own.Err() != nil {
			if errors.Is(err, context.Canceled) {
				err = nil
			}
			done <- err
			return
		}
		if err == nil {
			err = errors.New("ended unexpectedly")
		}
		done <- nil
		select {
		case r.failed <- fmt.Errorf("%s: %w", name, err):
		default: // another one has failed before; all will be stopped
		}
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

// wait returns nil when ctx ends, or an error when a role fails.
func (r *roles) wait(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case err := <-r.failed:
		return err
	}
}

// unlessEnded returns nil if err only says that ctx has ended. Stopping a
// process while it starts is not an error.
func unlessEnded(ctx context.Context, err error) error {
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}
