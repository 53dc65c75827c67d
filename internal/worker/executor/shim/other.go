//go:build unix && !linux

package shim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// Session exists only on Linux; see Start.
type Session struct{ Memo []byte }

// Start fails: a shim needs Linux.
func Start([]string, Spec) (*Session, error) {
	return nil, fmt.Errorf("commands outlive their worker only on Linux: %w", errors.ErrUnsupported)
}

// Exists reports false.
func Exists(Owner) (bool, error) { return false, nil }

// Find finds nothing.
func Find(Owner) ([]*Session, error) { return nil, nil }

// Attend returns an error.
func (*Session) Attend(context.Context, func() time.Duration, func(run.Output, func())) (run.Outcome, error) {
	return run.Outcome{}, errors.ErrUnsupported
}

// PID returns 0.
func (*Session) PID() int { return 0 }

// Settle does nothing.
func (*Session) Settle() {}

// Main returns the exit code of a failure.
func Main(_ []string, stderr io.Writer) int {
	_, _ = fmt.Fprintln(stderr, "belfry: a shim needs Linux")
	return 1
}
