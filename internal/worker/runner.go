package worker

import (
	"context"
	"errors"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/shim"
	"github.com/belfry-cron/belfry/internal/worker/secret"
)

// execute runs a command and tells the loop how it ended. Right before the start it
// checks once more that the worker has a fresh heartbeat. No check can cover the microseconds
// between that and the start.
func (w *worker) execute(ctx context.Context, e claim.Exec, decided claim.Now) {
	r := e.Run
	secrets, missing := w.lookUp(ctx, &r)
	a := w.o.Commands.attempt(&r, w.o.Name, secrets)
	a.TraceParent = w.traceParent(&r)
	a.OutputLimit = w.outputLimit(&r)
	if w.mayOutliveKeeper(&r) {
		w.lastHeartbeat.withhold(r.Key())
	}
	if !claim.MayStart(w.mono(), decided.Mono, w.acks.since(), w.progress.readAsOf(), e.Cleared) {
		w.metrics.refused.Inc()
		if len(r.SecretNames()) > 0 {
			w.lookedUp.Store(r.Key(), lookup{secrets, missing})
		}
		w.send(claim.Refused{Key: r.Key()})
		return
	}
	if r.Takeovers == 0 {
		w.metrics.starts.WithLabelValues(r.Trigger.Label()).Inc()
		w.metrics.late(decided.Wall.Add(w.mono()-decided.Mono).Sub(r.NotBefore).Seconds(), &r)
	}
	defer w.commands.begin(r.Key(), time.Now())()
	switch {
	case ctx.Err() == nil && e.TooLarge:
		w.metrics.neverFit.Inc()
		outcome := executor.NotStarted(errors.New(run.Words(run.ReasonNeverFits)))
		outcome.Reason = run.ReasonNeverFits
		w.ended(r, outcome)
	case missing != nil:
		w.cannotStart(ctx, r, missing)
	case e.Keep && (ctx.Err() == nil || errors.Is(context.Cause(ctx), shim.ErrLeft)):
		w.startDetached(ctx, r, a)
	case w.o.Executors[a.Kind()].Capabilities().Adoptable:
		w.executeAdoptable(ctx, r, a, decided.Mono)
	case r.Kind().Transactional():
		w.commit(ctx, r, a)
	default:
		a.TimeLeft = w.timeLeft(&r)
		out := w.newOutput(r)
		stream := executor.NewStream(a.OutputLimits(), out.send)
		outcome := w.run(ctx, &r, a, stream.Output)
		if w.returnUnavailable(&r, &outcome) {
			return
		}
		stream.Close(&outcome)
		outcome.OutputCutBytes += out.cutBytes
		w.ended(r, outcome)
	}
}

// cannotStart ends an attempt that has done nothing. If the worker has only run out of file descriptors, the run waits instead.
func (w *worker) cannotStart(ctx context.Context, r run.Run, err error) {
	outcome := executor.NotPrepared(ctx, err)
	returned := w.returnUnavailable(&r, &outcome)
	if !returned {
		w.ended(r, outcome)
	}
}

// attempt returns what the executor of a worker gets for r.
func (c *Commands) attempt(r *run.Run, worker string, secrets map[string]string) executor.Attempt {
	a := executor.Attempt{Action: r.Action, SecretValues: secrets, Values: r.Values, Identity: executor.Identity{
		Job: r.Job, RunID: string(r.ID), Attempt: r.Attempt, Due: r.Due, DueOffset: r.DueOffset, Fence: r.Fence, Cluster: r.Cluster, Worker: worker,
	}}
	if p := c.Rules.Policy; p != nil {
		a.AllowedEnvFiles = p.EnvFiles
	}
	return a
}

// timeLeft returns the TimeLeft of an attempt that starts now. A pinned one loses its lock after its timeout.
func (w *worker) timeLeft(r *run.Run) func() time.Duration {
	switch end := w.mono() + r.Timeout; {
	case r.EndsOutOfTouch():
		return func() time.Duration { return claim.HeartbeatLost - w.heartbeatAge() }
	case r.LockFence > 0 && r.Timeout > 0:
		return func() time.Duration { return end - w.mono() }
	}
	return nil
}

// lookup is what came of looking up the secrets of a run.
type lookup struct {
	secrets map[string]string
	missing error
}

// lookUp returns the secrets of r. It ends with the job's timeout or when r is cancelled, but not when this
// worker leaves a command that outlives it, which needs them all the same. If the last start was refused, because
// looking them up took longer than a decision counts, it returns what was found then.
func (w *worker) lookUp(ctx context.Context, r *run.Run) (map[string]string, error) {
	if last, ok := w.lookedUp.LoadAndDelete(r.Key()); ok {
		if found, ok := last.(lookup); ok {
			return found.secrets, found.missing
		}
	}
	names := r.SecretNames()
	if len(names) == 0 {
		return map[string]string{}, nil
	}
	limited, cancel := executor.StartContext(context.WithoutCancel(ctx), r.Timeout)
	defer cancel()
	stop := context.AfterFunc(ctx, func() {
		if !errors.Is(context.Cause(ctx), shim.ErrLeft) {
			cancel()
		}
	})
	defer stop()
	values, err := w.o.Commands.Secrets.Resolve(limited, names)
	if chain := values[job.ClientCertSecret]; chain != "" && w.o.OnClientCertificate != nil {
		w.o.OnClientCertificate(names[job.ClientCertSecret], chain)
	}
	return values, err
}

// ended tells the loop how a command ended.
func (w *worker) ended(r run.Run, outcome run.Outcome) {
	if !outcome.StartedAt.IsZero() {
		if outcome.EndedAt.Before(outcome.StartedAt) { // the clock was set back
			outcome.EndedAt = outcome.StartedAt
		}
		w.metrics.runSeconds.Observe(outcome.EndedAt.Sub(outcome.StartedAt).Seconds())
	}
	w.exportSpan(&r, &outcome)
	w.send(claim.Exited{Key: r.Key(), Outcome: outcome})
}

// run gives a to its executor. Package claim has returned the runs for which this worker has none.
func (w *worker) run(ctx context.Context, r *run.Run, a executor.Attempt, out executor.Output) run.Outcome {
	logged := w.outputLog(r)
	defer logged.Flush()
	return runMasked(ctx, w.o.Executors[a.Kind()], a, alsoTo(logged, out))
}

// runMasked runs a, and masks its secrets in the output and in errors.
func runMasked(ctx context.Context, e executor.Executor, a executor.Attempt, out executor.Output) (o run.Outcome) {
	if len(a.SecretValues) > 0 {
		mask := secret.NewMask(a.SecretValues, out)
		defer func() {
			mask.Close()
			o.StartFailure = mask.Text(o.StartFailure)
		}()
		out = mask.Output
	}
	return e.Run(ctx, a, out)
}
