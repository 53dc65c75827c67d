package executor

import (
	"context"
	"errors"
	"io"
	"sync"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Plan has what a worker must know at its start about an executor that is opened later.
type Plan struct {
	Capabilities run.Capabilities
	// CleanupArgument is nil unless the executor is External.
	CleanupArgument []byte
	// Setting has the values of the executor's flags. A process remembers which settings have worked.
	Setting []string
}

// noAnswerError marks the error of an Opener whose service does not answer.
type noAnswerError struct{ error }

func (e noAnswerError) Unwrap() error { return e.error }

// NoAnswer marks err as an outage of a service. Other errors of an Opener may be mistakes in the settings.
func NoAnswer(err error) error { return noAnswerError{err} }

// IsNoAnswer reports whether NoAnswer has marked err.
func IsNoAnswer(err error) bool { return errors.As(err, new(noAnswerError)) }

// Deferred stands in for an executor that depends on a service, so that its worker can start while the
// service is away. It is unhealthy until its optional part calls Set, and the worker then offers no such runs.
// Afterwards it passes all calls on.
type Deferred struct {
	plan Plan

	mu     sync.Mutex
	opened Executor
	err    error // why opened is nil
	closed bool
}

// Defer returns an executor that is not open yet.
func Defer(plan Plan) *Deferred {
	return &Deferred{plan: plan, err: errors.New("it has not answered since this process started")}
}

// Set takes the results of an Opener. After Close, it closes e.
func (d *Deferred) Set(e Executor, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		_ = closeExecutor(e) // it has run nothing
		return
	}
	d.opened, d.err = e, err
}

// IsOpen reports whether Set has got an executor.
func (d *Deferred) IsOpen() bool {
	e, _ := d.current()
	return e != nil
}

func (d *Deferred) current() (Executor, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.opened, d.err
}

// Capabilities implements Executor.
func (d *Deferred) Capabilities() run.Capabilities { return d.plan.Capabilities }

// CleanupArgument implements External.
func (d *Deferred) CleanupArgument() []byte { return d.plan.CleanupArgument }

// Health implements HealthReporter.
func (d *Deferred) Health() error {
	e, err := d.current()
	if reporter, ok := e.(HealthReporter); ok {
		return reporter.Health()
	}
	return err
}

// Run implements Executor.
func (d *Deferred) Run(ctx context.Context, a Attempt, out Output) run.Outcome {
	e, err := d.current()
	if e == nil {
		return Unavailable(err)
	}
	return e.Run(ctx, a, out)
}

// Prepare implements Preparer.
func (d *Deferred) Prepare(a *job.Action) {
	e, _ := d.current()
	if preparer, ok := e.(Preparer); ok {
		preparer.Prepare(a)
	}
}

// Release implements Releaser.
func (d *Deferred) Release(ctx context.Context, a Attempt) error {
	e, _ := d.current()
	if releaser, ok := e.(Releaser); ok {
		return releaser.Release(ctx, a)
	}
	return nil
}

// Close implements io.Closer.
func (d *Deferred) Close() error {
	d.mu.Lock()
	d.closed = true
	e := d.opened
	d.mu.Unlock()
	return closeExecutor(e)
}

func closeExecutor(e Executor) error {
	if closer, ok := e.(io.Closer); ok {
		return closer.Close()
	}
	return nil
}
