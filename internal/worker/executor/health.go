package executor

import (
	"errors"
	"sync/atomic"
	"syscall"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// HealthReporter is an Executor that depends on something that can fail, such as a container engine.
// While it is unhealthy, the worker does not offer its kind. It must notice by itself that it has recovered.
type HealthReporter interface {
	// Health returns why no attempt can start at present, or nil. It must not block.
	Health() error
}

// HealthState implements HealthReporter for an executor that embeds it. The zero value is healthy.
type HealthState struct{ err atomic.Pointer[error] }

// SetHealth sets what Health returns.
func (h *HealthState) SetHealth(err error) { h.err.Store(&err) }

// Health implements HealthReporter.
func (h *HealthState) Health() error {
	if err := h.err.Load(); err != nil {
		return *err
	}
	return nil
}

// Unavailable returns the outcome of an attempt that has done nothing and written no output, because
// the executor's Health is err. The worker gives the run back, and no attempt is spent.
func Unavailable(err error) run.Outcome {
	o := NotStarted(err)
	o.Reason = run.ReasonUnhealthy
	return o
}

// CannotStart is NotStarted for an attempt that has done nothing. If the worker has only run out of file
// descriptors, it is Unavailable, so that the run waits.
func CannotStart(err error) run.Outcome {
	if errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) {
		return Unavailable(err)
	}
	return NotStarted(err)
}
