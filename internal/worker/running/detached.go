package running

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/shim"
)

// ShimConfig says how to start the shims in which commands with `on_worker_exit: keep` outlive the worker.
type ShimConfig struct {
	// Owner identifies the worker to its shims.
	Owner shim.Owner
	// Command says how this program becomes a shim, and Keeper how it becomes a keeper.
	Command, Keeper []string
	Exec            executor.ExecSettings
	// Successor is as in worker.Options.
	Successor bool
}

// FindDetached returns the shims that earlier processes of this worker have left on this machine.
func (u *Runner) FindDetached() ([]*shim.Session, error) { return shim.Find(u.cfg.Shims.Owner) }

// Reattach follows a command that an earlier process has left in a shim, on a new goroutine. The loop calls it
// at startup, once the event that adopts the run is in the log. ctx works as for Start.
func (u *Runner) Reattach(ctx context.Context, r run.Run, s *shim.Session) {
	u.cfg.LastHeartbeat.Withhold(r.Key())
	u.follow(&r, true, func() {
		defer u.cfg.Commands.Begin(r.Key(), time.Now())()
		u.followDetached(ctx, r, s)
	})
}

// aloneFor returns how long the shim lets the command of r go on without a worker. It is asked once, when the
// shim starts. Usually that is claim.HeartbeatLost, because the shard will give the run up.
//
// No other worker starts a pinned run. And while the worker of `belfry up` is away, so is the shard. These
// runs get a day, which only cleans up after a worker that never returns.
func (u *Runner) aloneFor(r *run.Run) time.Duration {
	shardIsAwayToo := u.cfg.Shims.Successor && !r.EndsOutOfTouch()
	if r.Pinned || shardIsAwayToo {
		return 24 * time.Hour
	}
	return claim.HeartbeatLost
}

// startDetached starts the command of r in a shim, a process that outlives the worker, and follows it to its
// end. execute calls it for runs with `on_worker_exit: keep`. The shim stores the encoded run, so that the
// worker's next process can adopt it.
func (u *Runner) startDetached(ctx context.Context, r run.Run, a executor.Attempt) {
	memo, err := topic.EncodeRun(r)
	if err != nil {
		u.ended(r, executor.NotStarted(err))
		return
	}
	shims := &u.cfg.Shims
	s, err := shim.Start(shims.Command, shim.Spec{
		Owner: shims.Owner, Name: r.Key().String(), Memo: memo, Attempt: a, Alone: u.aloneFor(&r),
		Keeper: shims.Keeper, Resources: shims.Exec.Resources, RequireLimits: shims.Exec.RequireLimits, DropRoot: shims.Exec.DropRoot, Sealed: shims.Exec.Sealed,
	})
	if err != nil {
		u.cannotStart(context.WithoutCancel(ctx), r, err)
		return
	}
	u.followDetached(ctx, r, s)
}

// followDetached passes on the output of a command in a shim until the command ends, and then tells the loop
// the outcome. It is called after the shim was started or reattached to. If contact with the shim is lost, the
// run is reported as lost. If the worker stops and leaves the command running, nothing is reported.
func (u *Runner) followDetached(ctx context.Context, r run.Run, s *shim.Session) {
	u.shims.Store(r.Key(), s)
	out := u.cfg.Output.Attempt(r)
	logged := u.outputLog(&r)
	end, err := s.Attend(ctx, u.cfg.Acks.Age, func(chunk run.Output, taken func()) {
		out.Forward(chunk, taken)
		if chunk.CutBytes > 0 { // a shim passes on only what is stored
			logged.Flush()
			logged.Output(executor.Stderr, fmt.Appendf(nil, "belfry: %d bytes of output are left out\n", chunk.CutBytes))
		}
		logged.Output(chunk.Stream, chunk.Data)
	})
	logged.Flush()
	switch {
	case errors.Is(err, shim.ErrLeft):
		return
	case err != nil:
		u.cfg.Log.Error("lost contact with a running command, which may still be running. Run belfry explain to check the run", "run", r.ID, "error", err)
		end = run.Outcome{State: run.StateLost, ExitCode: -1, Reason: run.ReasonKeeperLost, EndedAt: time.Now().UTC()}
	}
	end.OutputCutBytes += out.CutBytes()
	u.ended(r, end)
}

// takeoverSeq is how far the numbers of an attempt's output jump with each takeover. Readers skip
// the numbers that they have seen, and no worker writes that many chunks.
const takeoverSeq = 10_000_000

// executeAdoptable runs an attempt that lives outside this host, such as a Kubernetes Job, so that another
// worker can take it over. execute calls it, and since is the monotonic time at which the start was decided.
// If the attempt is handed over, its output is not marked as ended. Otherwise its resources are released once
// its outcome is in the log, unless it was lost or had been taken over.
func (u *Runner) executeAdoptable(ctx context.Context, r run.Run, a executor.Attempt, since time.Duration) {
	a.Lease = executor.Lease{Takeover: r.Takeovers > 0, NotBefore: r.NotBefore, Expired: func() bool { return u.cfg.Acks.SilentSince(since) }}
	if r.Stop != "" {
		var cancel context.CancelCauseFunc
		ctx, cancel = context.WithCancelCause(ctx)
		cancel(errors.New(r.Stop))
	}
	out, goesOn := u.cfg.Output.Attempt(r), false
	out.SkipTo(r.Takeovers * takeoverSeq)
	stream := executor.NewStream(a.OutputLimits(), func(chunk run.Output) {
		chunk.Last = chunk.Last && !goesOn
		out.Send(chunk)
	})
	outcome := u.run(ctx, &r, a, stream.Output)
	if u.returnUnavailable(&r, &outcome) {
		return
	}
	goesOn = outcome.State == run.StateLost && run.HandsOver(outcome.Reason)
	stream.Close(&outcome)
	outcome.OutputCutBytes += out.CutBytes()

	// After a takeover, what is left keeps an earlier worker that stood still from starting it again.
	if e, ok := u.cfg.Executors[a.Kind()].(executor.Releaser); ok && outcome.State != run.StateLost && r.Takeovers == 0 {
		u.releases.Store(r.Key(), func() {
			if a.Lease.Expired() { // the shard may have ignored the outcome
				return
			}
			if err := e.Release(context.Background(), a); err != nil {
				u.cfg.Log.Warn("cannot clean up after an attempt. Its resources remain until they expire", "run", r.ID, "error", err)
			}
		})
	}
	u.ended(r, outcome)
}
