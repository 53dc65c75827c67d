package worker

import (
	"context"
	"errors"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor/shim"
)

// HasKeptCommands reports whether an earlier process of the named worker has left a command on this machine
// whose result is not reported yet. installation is the ID of the members topic.
func HasKeptCommands(installation, name string) (bool, error) {
	return shim.Exists(shim.Owner{Installation: installation, Worker: name})
}

// nameAwaited logs the commands for which the worker waits once ctx has ended. It is a warning, because
// they are killed after the drain time, and because `belfry up` shows nothing less on a terminal.
func (w *worker) nameAwaited(ctx context.Context) {
	<-ctx.Done()
	_, awaited := w.runner.Commands()
	killsAtOnce := errors.Is(context.Cause(ctx), ErrReplaced) || w.o.Drain == 0
	if len(awaited) > 0 && !killsAtOnce {
		w.o.Log.Warn("waiting for running commands before stopping", "commands", run.JobList(awaited), "limit", w.o.Drain)
	}
}

// watchFinish tells the loop when Options.Finish is closed. serve calls it before the loop runs, so a worker that
// has only come for the commands of its predecessor claims nothing.
//
// An ordinary stop would kill a backup after the drain time, and would leave a command with `on_worker_exit: keep`
// to a successor that never comes.
func (w *worker) watchFinish(ctx context.Context) {
	select {
	case <-w.o.Finish:
		w.loop.Step(claim.Finish{})
		return
	default:
	}
	go func() {
		select {
		case <-ctx.Done():
		case <-w.o.Finish:
			w.inbox.Send(claim.Finish{})
			if commands, _ := w.runner.Commands(); len(commands) > 0 {
				w.o.Log.Info("this worker stops when its running commands have finished", "commands", run.JobList(commands))
			}
		}
	}()
}
