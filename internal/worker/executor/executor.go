package executor

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/policy"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// Executor carries out the actions of one kind. Its methods may be called from several
// goroutines. If it is an io.Closer, it is closed when every Run has returned.
type Executor interface {
	// Capabilities returns what the executor can do. The answer never changes.
	Capabilities() run.Capabilities

	// Run carries out a to its end and says how it ended. It stops a when a.Timeout has
	// passed, with state timed_out, or when ctx ends, with state cancelled and the cause
	// as the reason. It does not call out after it has returned.
	Run(ctx context.Context, a Attempt, out Output) run.Outcome
}

// Table holds the executors of a worker.
type Table map[job.Kind]Executor

// Opener returns an executor that is ready for work, or nil if the host is not set up to
// offer it. It fails if the host is set up and the executor does not work.
type Opener func(ctx context.Context, h Host) (Executor, error)

// Host describes the process in which an executor is opened.
type Host struct {
	// Name is the same after a restart, and differs between the processes of a host.
	Name string
	// Installation is eight hexadecimal digits that all processes of an installation share.
	Installation string
	// Instance differs between all processes, also those of the same name. If it is empty, executors choose one.
	Instance string
	// DataDir is the absolute data folder of belfry up. It tells copies of an installation apart.
	DataDir string
	// Keeper is the command line that makes this program a keeper of commands.
	Keeper []string
	// Kafka says how the process connects, and Names are its topics.
	Kafka kafka.Options
	Names topic.Names
	// Policy is the worker's, and nil if it has none. It is read once, at the start.
	Policy *policy.Policy
	// Up says that the process is belfry up.
	Up       bool
	Settings Settings
	Registry prometheus.Registerer
	Log      *slog.Logger
}

// NotStarted returns the outcome of an attempt that could not be started. Users read err.
func NotStarted(err error) run.Outcome {
	return run.Outcome{State: run.StateFailed, ExitCode: run.NoExitCode, StartFailure: err.Error(), EndedAt: time.Now().UTC()}
}

// Cancelled returns the outcome of an attempt whose ctx has ended.
func Cancelled(ctx context.Context) run.Outcome {
	return run.Outcome{
		State: run.StateCancelled, ExitCode: run.NoExitCode, Reason: context.Cause(ctx).Error(), EndedAt: time.Now().UTC(),
	}
}

// Ended sets the state of a command that ended by itself. killedFor is the reason of the
// limit for which the kernel killed any of its processes, or "". Such a kill fails the
// attempt whatever its exit code, because a shell hides it in "producer | gzip".
func Ended(o *run.Outcome, killedFor string) {
	o.State, o.Reason = run.StateFailed, killedFor
	if o.ExitCode == 0 && killedFor == "" {
		o.State = run.StateSucceeded
	}
}

// OutOfMemory returns the reason for a command of which the kernel has killed a process. limits are those that applied to it.
func OutOfMemory(limits job.Resources) string {
	if limits.Memory > 0 {
		return run.ReasonOutOfMemory
	}
	return run.Detailed(run.ReasonOutOfMemory, "the worker or its host")
}

// ApplyExitCodes applies the job's exit_codes to a command that has failed by its exit code alone.
// The executor calls it before it judges the outputs.
func (a *Attempt) ApplyExitCodes(o *run.Outcome) {
	switch {
	case o.State != run.StateFailed || o.Reason != "":
	case slices.Contains(a.ExitCodes.Succeed, o.ExitCode):
		o.State = run.StateSucceeded
	case slices.Contains(a.ExitCodes.NoRetry, o.ExitCode):
		o.Permanent = true
	}
}

// ErrStartTimedOut ends the context of StartContext.
var ErrStartTimedOut = errors.New("the job's timeout passed before the command could start")

// StartContext returns the context for looking up what an attempt needs, such as its secrets and its
// program. timeout is the job's, or 0.
func StartContext(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeoutCause(ctx, timeout, ErrStartTimedOut)
}

// NotPrepared returns the outcome of an attempt whose look-ups have failed with err. ctx is that of the attempt.
func NotPrepared(ctx context.Context, err error) run.Outcome {
	if ctx.Err() != nil {
		return Cancelled(ctx)
	}
	o := CannotStart(err)
	if errors.Is(err, ErrStartTimedOut) {
		o.State = run.StateTimedOut
	}
	return o
}
