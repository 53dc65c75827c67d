package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"
)

// StopMargin is how long a process may take to stop, in addition to the drain time of its workers.
const StopMargin = 30 * time.Second

// Stack holds the steps that shut a process down. Whatever starts something pushes the step that stops it, and the
// steps run in reverse order, so that nothing stops before its users have. It is safe for concurrent use.
type Stack struct {
	log *slog.Logger

	mu    sync.Mutex
	steps []step
}

type step struct {
	name string
	stop func(context.Context) error
}

// NewStack returns an empty stack, which logs each step at debug level when it runs.
func NewStack(log *slog.Logger) *Stack { return &Stack{log: log} }

// Push adds a step to the shutdown. The context that stop gets ends when the time for the whole shutdown is up.
// name appears in the log and in the step's error.
func (s *Stack) Push(name string, stop func(context.Context) error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.steps = append(s.steps, step{name, stop})
}

// Close runs all steps, the newest first, and joins their errors. A step that fails does not stop the others.
// limit applies to all steps together.
func (s *Stack) Close(limit time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	return s.closeWithin(ctx)
}

// closeWithin runs all steps like Close, with ctx as their limit. An optional part has a stack of its own, which
// must close within the time that is left of the process's shutdown.
func (s *Stack) closeWithin(ctx context.Context) error {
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

// pop removes the newest step, and reports whether there was one. Steps are taken one at a time, because a goroutine
// that has not been stopped yet may push another one during the shutdown.
func (s *Stack) pop() (step, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.steps) == 0 {
		return step{}, false
	}
	last := s.steps[len(s.steps)-1]
	s.steps = s.steps[:len(s.steps)-1]
	return last, true
}
