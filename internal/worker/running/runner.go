package running

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/policy"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/death"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/shim"
	"github.com/belfry-cron/belfry/internal/worker/inbox"
	"github.com/belfry-cron/belfry/internal/worker/incarnation"
	"github.com/belfry-cron/belfry/internal/worker/metrics"
	"github.com/belfry-cron/belfry/internal/worker/output"
	"github.com/belfry-cron/belfry/internal/worker/outputlog"
	"github.com/belfry-cron/belfry/internal/worker/reporting"
	"github.com/belfry-cron/belfry/internal/worker/secret"
	"github.com/belfry-cron/belfry/internal/worker/status"
)

// Config is what a Runner uses.
type Config struct {
	// These are as in worker.Options and worker.Commands.
	Executors           executor.Table
	Policy              *policy.Policy
	Secrets             *secret.Source
	OnClientCertificate func(name, value string)
	OnEvent             func(run.Event, run.Run)
	OutputLog           *outputlog.Log
	Tracer              *Tracer

	Shims ShimConfig

	// Acks and Control are checked just before each start.
	Acks    *status.Acks
	Control *status.Control

	Self          *incarnation.Self
	Commands      *status.Commands
	Daemons       *status.Daemons
	Inbox         *inbox.Inbox
	LastHeartbeat *death.LastHeartbeat
	Reporter      *reporting.Reporter
	Output        *output.Writer
	Metrics       *metrics.Metrics
	Log           *slog.Logger
}

// Runner carries out the attempts that the loop starts, each on a goroutine of its own. Those goroutines tell
// the loop through the inbox how their attempts ended.
type Runner struct {
	cfg Config

	goroutines sync.WaitGroup
	commands   sync.Map // of run.Key to *command
	// These are keyed by run.Key. A run's goroutine stores an entry, and Settled removes it on the loop.
	// shims holds a *shim.Session, releases a func(), and lookedUp the lookup of a start that was refused.
	shims, releases, lookedUp sync.Map
}

// New returns a runner that has no attempts yet.
func New(cfg Config) *Runner { return &Runner{cfg: cfg} }

// Start carries out an attempt on a new goroutine, and returns at once. The loop calls it for each claim.Exec,
// with the time of that decision. Cancelling ctx kills the command, and the cause says why.
func (u *Runner) Start(ctx context.Context, e claim.Exec, decided claim.Now) {
	goesOn := e.Keep || u.cfg.Executors[e.Run.Kind()].Capabilities().Adoptable
	u.follow(&e.Run, goesOn, func() { u.execute(ctx, e, decided) })
}

// Settled frees what was kept for a run: its shim, what its executor has left, and its secrets. The loop calls
// it when the run's last event is in the log. Until then, a later process may need the first two to learn
// the outcome. It does not wait for the cleanup.
func (u *Runner) Settled(key run.Key) {
	if s, ok := u.shims.LoadAndDelete(key); ok {
		go s.(*shim.Session).Settle()
	}
	if release, ok := u.releases.LoadAndDelete(key); ok {
		u.goroutines.Go(release.(func()))
	}
	u.lookedUp.Delete(key)
}

// Wait waits for the goroutines of all attempts, and for their executors' cleanups. The worker calls it after
// the loop has ended.
func (u *Runner) Wait() { u.goroutines.Wait() }

// execute is the body of an attempt's goroutine. It looks up the secrets, carries the attempt out in the way
// that its kind needs, and tells the loop how it ended.
//
// The process may have been paused since the loop decided, so execute first checks again that the decision,
// the latest heartbeat and the worker's view of the control topic are recent. If not, it sends Refused and
// starts nothing. No check can cover the microseconds between that and the start.
func (u *Runner) execute(ctx context.Context, e claim.Exec, decided claim.Now) {
	r := e.Run
	secrets, missing := u.lookUp(ctx, &r)
	a := NewAttempt(&r, u.cfg.Self.Name, secrets, u.cfg.Policy)
	a.TraceParent = u.traceParent(&r)
	a.OutputLimit = u.cfg.Output.Limit(&r)
	if u.cfg.LastHeartbeat.MayOutliveKeeper(&r) {
		u.cfg.LastHeartbeat.Withhold(r.Key())
	}
	if !claim.MayStart(u.cfg.Self.Mono(), decided.Mono, u.cfg.Acks.LastSent(), u.cfg.Control.ReadAsOf(), e.Cleared) {
		u.cfg.Metrics.Refused.Inc()
		if len(r.SecretNames()) > 0 {
			u.lookedUp.Store(r.Key(), lookup{secrets, missing})
		}
		u.cfg.Inbox.Send(claim.Refused{Key: r.Key()})
		return
	}
	if r.Takeovers == 0 {
		u.cfg.Metrics.Starts.WithLabelValues(r.Trigger.Label()).Inc()
		u.cfg.Metrics.ObserveLateness(decided.Wall.Add(u.cfg.Self.Mono()-decided.Mono).Sub(r.NotBefore).Seconds(), &r)
	}
	defer u.cfg.Commands.Begin(r.Key(), time.Now())()
	cause := context.Cause(ctx)
	killed := cause != nil && !errors.Is(cause, shim.ErrLeft)
	switch {
	case cause == nil && e.TooLarge:
		u.cfg.Metrics.NeverFit.Inc()
		outcome := executor.NotStarted(errors.New(run.Words(run.ReasonNeverFits)))
		outcome.Reason = run.ReasonNeverFits
		u.ended(r, outcome)
	case missing != nil:
		u.cannotStart(ctx, r, missing)
	case e.Keep && !killed:
		u.startDetached(ctx, r, a)
	case u.cfg.Executors[a.Kind()].Capabilities().Adoptable:
		u.executeAdoptable(ctx, r, a, decided.Mono)
	case r.Kind().Transactional():
		u.commit(ctx, r, a)
	default:
		a.TimeLeft = u.timeLeft(&r)
		out := u.cfg.Output.Attempt(r)
		stream := executor.NewStream(a.OutputLimits(), out.Send)
		outcome := u.run(ctx, &r, a, stream.Output)
		if u.returnUnavailable(&r, &outcome) {
			return
		}
		stream.Close(&outcome)
		outcome.OutputCutBytes += out.CutBytes()
		u.ended(r, outcome)
	}
}

// cannotStart ends an attempt whose secrets could not be looked up or whose shim could not be started. If the
// worker has only run out of file descriptors, the run is returned to its shard instead, and does not fail.
func (u *Runner) cannotStart(ctx context.Context, r run.Run, err error) {
	outcome := executor.NotPrepared(ctx, err)
	returned := u.returnUnavailable(&r, &outcome)
	if !returned {
		u.ended(r, outcome)
	}
}

// returnUnavailable has the loop return r to its shard if o says that its executor was unavailable and started
// nothing, and reports whether it did. It is called with an outcome before that is reported. After true, the
// caller must neither report the outcome nor close the output, because the same attempt is still to run.
func (u *Runner) returnUnavailable(r *run.Run, o *run.Outcome) (returned bool) {
	if o.Reason != run.ReasonUnhealthy {
		return false
	}
	u.cfg.Inbox.ReportUnavailable(r.Key(), r.Kind(), errors.New(o.StartFailure))
	return true
}

// NewAttempt returns what an executor is given to run r: its action, identity and secrets, and the env files
// that the policy allows. p may be nil. It is called before each start, by a worker and by `belfry try`.
func NewAttempt(r *run.Run, worker string, secrets map[string]string, p *policy.Policy) executor.Attempt {
	a := executor.Attempt{Action: r.Action, SecretValues: secrets, Values: r.Values, Identity: executor.Identity{
		Job: r.Job, RunID: string(r.ID), Attempt: r.Attempt, Due: r.Due, DueOffset: r.DueOffset, Fence: r.Fence, Cluster: r.Cluster, Worker: worker,
		PreviousDue: r.PreviousDue, PreviousDueOffset: r.PreviousDueOffset, Trigger: r.StartedBy(),
	}}
	if p != nil {
		a.AllowedEnvFiles = p.EnvFiles
	}
	return a
}

// timeLeft returns the TimeLeft function for an attempt that is about to start, or nil if it needs none. A run
// that ends when its worker is out of touch has until claim.HeartbeatLost after the latest acknowledged
// heartbeat. Another run with a lock has until its timeout and its stop_grace, after which it loses the lock.
func (u *Runner) timeLeft(r *run.Run) func() time.Duration {
	switch end := u.cfg.Self.Mono() + r.Timeout + r.StopGrace; {
	case r.EndsOutOfTouch():
		return func() time.Duration { return claim.HeartbeatLost - u.cfg.Acks.Age() }
	case r.LockFence > 0 && r.Timeout > 0:
		return func() time.Duration { return end - u.cfg.Self.Mono() }
	}
	return nil
}

// lookup is the result of looking up the secrets of a run.
type lookup struct {
	secrets map[string]string
	missing error
}

// lookUp returns the values of the secrets of r, as the first step of execute. It gives up at the job's
// timeout or when the run is killed. It goes on when the stopping worker leaves a command running, because
// that command needs them all the same.
//
// A slow look-up can make the start be refused, and would do so every time. So after a refusal, lookUp returns
// what it found before.
func (u *Runner) lookUp(ctx context.Context, r *run.Run) (map[string]string, error) {
	if last, ok := u.lookedUp.LoadAndDelete(r.Key()); ok {
		return last.(lookup).secrets, last.(lookup).missing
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
	values, err := u.cfg.Secrets.Resolve(limited, names)
	if chain := values[job.ClientCertSecret]; chain != "" && u.cfg.OnClientCertificate != nil {
		u.cfg.OnClientCertificate(names[job.ClientCertSecret], chain)
	}
	return values, err
}

// ended sends the loop Exited with the outcome of an attempt, after it has recorded the duration and exported
// the span. It is the last thing that the attempt's goroutine does, also if the command could not start.
func (u *Runner) ended(r run.Run, outcome run.Outcome) {
	if !outcome.StartedAt.IsZero() {
		if outcome.EndedAt.Before(outcome.StartedAt) { // the clock was set back
			outcome.EndedAt = outcome.StartedAt
		}
		u.cfg.Metrics.RunSeconds.Observe(outcome.EndedAt.Sub(outcome.StartedAt).Seconds())
	}
	u.countDaemons(&r, &outcome)
	u.exportSpan(&r, &outcome)
	u.cfg.Inbox.Send(claim.Exited{Key: r.Key(), Outcome: outcome})
}

// run gives a to the executor of its kind, and blocks until the attempt has ended. The output goes to out with
// its secrets masked, and to the worker's own log if that is on. The executor exists, because package claim
// returns the runs for which the worker has none.
func (u *Runner) run(ctx context.Context, r *run.Run, a executor.Attempt, out executor.Output) run.Outcome {
	logged := u.outputLog(r)
	defer logged.Flush()
	return RunMasked(ctx, u.cfg.Executors[a.Kind()], a, alsoTo(logged, out))
}

// RunMasked runs a on e until it ends, and masks the values of its secrets in the output and in the outcome's
// StartFailure. A worker and `belfry try` both call their executors through it.
func RunMasked(ctx context.Context, e executor.Executor, a executor.Attempt, out executor.Output) (o run.Outcome) {
	if len(a.SecretValues) > 0 {
		mask := secret.NewMask(a.SecretValues, out)
		defer func() {
			mask.Close()
			o.StartFailure = mask.Text(o.StartFailure)
		}()
		out = mask.Output
	}
	began := time.Now()
	o = e.Run(ctx, a, out)
	ended := time.Now()
	elapsed := ended.Sub(began)
	o.RemoveJump(ended.Round(0).Sub(began.Round(0))-elapsed, elapsed)
	return o
}
