package executor

import (
	"cmp"
	"context"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// leftoverWait is how long background processes have to end by themselves after their command. Some always
	// end a moment later, such as the resource tracker of Python's multiprocessing.
	leftoverWait = 5 * time.Second
	// drainGrace bounds the grace when the worker stops. The process has 30 s for everything after its drain.
	drainGrace = 20 * time.Second
	// checkGraceEvery is how often a long grace looks at TimeLeft.
	checkGraceEvery = 250 * time.Millisecond
)

// StopSignalNumber returns the signal that asks the command of a to exit.
func (a *Attempt) StopSignalNumber() syscall.Signal {
	return cmp.Or(unix.SignalNum(string(a.StopSignal)), syscall.SIGTERM)
}

// StartGrace is called when a command has been asked to exit. The result ends when the command must be killed:
// after the job's stop_grace, or else after usual. ctx is that of the attempt.
func (a *Attempt) StartGrace(ctx context.Context, usual time.Duration) (context.Context, context.CancelFunc) {
	grace, end := context.WithTimeout(context.WithoutCancel(ctx), cmp.Or(a.StopGrace, usual))
	if a.StopGrace > usual {
		go func() {
			defer end()
			a.awaitUrgency(ctx, grace.Done(), usual)
		}()
	}
	return grace, end
}

// awaitUrgency returns when a long grace must end early, or is over. A shard starts the run of a silent worker
// elsewhere after a fixed time, which only leaves room for the usual grace.
func (a *Attempt) awaitUrgency(ctx context.Context, over <-chan struct{}, usual time.Duration) {
	check := time.NewTicker(checkGraceEvery)
	defer check.Stop()
	cancelled := ctx.Done()
	var limit <-chan time.Time
	for a.TimeLeft == nil || a.TimeLeft()+usual > 0 {
		select {
		case <-over:
			return
		case <-limit:
			return
		case <-check.C:
		case <-cancelled:
			cancelled = nil
			switch context.Cause(ctx).Error() {
			case run.ReasonDraining:
				limit = time.After(drainGrace)
			case run.ReasonOutOfTouch, run.ReasonWorkerLost, run.ReasonNameTaken:
				limit = time.After(usual)
			}
		}
	}
}

// LeftoverWait returns how long background processes have to end by themselves, once the command has exited.
func (a *Attempt) LeftoverWait() time.Duration {
	if a.NoLinger {
		return 0
	}
	return leftoverWait
}

// JudgeLeftovers fails a success whose background processes had to be stopped, unless the job asks for that. Their
// work is not done, and a retry would repeat the rest. The executor calls it last.
func (a *Attempt) JudgeLeftovers(o *run.Outcome) {
	if o.State == run.StateSucceeded && o.Killed != "" && !a.NoLinger {
		o.State, o.Reason, o.Permanent = run.StateFailed, run.Detailed(run.ReasonLeftRunning, o.Killed), true
	}
}
