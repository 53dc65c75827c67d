package exec

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/blocking"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/lookup"
	"github.com/belfry-cron/belfry/internal/worker/keeper"
)

// How long the end of a command that heeds no signal takes at the most: see
// KillGrace and WaitDelay. A worker that has lost contact leaves time for both
// before its runs are started elsewhere.
const (
	DefaultKillGrace = 10 * time.Second
	DefaultWaitDelay = 2 * time.Second
)

// Options are an executor's settings; the zero value of each is usable.
type Options struct {
	// Name tells this executor's cgroups from those of others on the host.
	// What an executor of the same name left running is killed by New, so it
	// has to be the same after a restart and different for every worker.
	// Empty means "worker".
	Name string

	// Keeper is the command line that makes this program a keeper of commands
	// (keeper.Main). Empty means that commands are started without one, which
	// is also what happens where there can be none.
	Keeper []string

	// Cgroup gives every command a cgroup of its own where the host can.
	Cgroup bool

	// Resources are the limits of commands that do not set their own. With
	// RequireLimits a command fails to start if a limit of it cannot be had.
	// Otherwise it runs without that limit, and the first such case is logged.
	Resources     job.Resources
	RequireLimits bool

	// Restore is for an executor with one command. Each value makes it set the command's
	// limits again. A shim sends one when a worker takes over, because the systemd unit turns
	// the cgroup controllers off between two workers.
	Restore <-chan struct{}

	// MayBeStopping, unless it is nil, says whether the host may be shutting down. The end of
	// a command then waits a moment for the keeper's word on that.
	MayBeStopping func() bool

	// DropRoot: an executor that runs as root runs commands without a user as
	// nobody, and refuses those that ask for root.
	DropRoot bool

	// Sealed: no setuid program, such as sudo, gives commands privileges.
	Sealed bool

	// KillGrace is the time between asking a command to end and killing it, unless
	// its job has stop_grace; 0 means 10 s.
	KillGrace time.Duration

	// WaitDelay is how long after a command's end a process that got away
	// from it may go on holding its output; 0 means 2 s.
	WaitDelay time.Duration

	// Registry takes the figures of the keeper; nil: nobody looks.
	Registry prometheus.Registerer

	// Log takes what no outcome can say; nil discards it.
	Log *slog.Logger
}

func (o Options) withDefaults() Options {
	o.Name = valueOr(o.Name, "worker")
	if o.KillGrace == 0 {
		o.KillGrace = DefaultKillGrace
	}
	if o.WaitDelay == 0 {
		o.WaitDelay = DefaultWaitDelay
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	return o
}

// Executor runs commands as processes of this host. Its methods may be
// called from several goroutines.
type Executor struct {
	options Options
	host    host
	// lingering is the host of commands whose processes may outlive them, which
	// a keeper would end; nil until the first.
	lingering directHost
	first     sync.Once
	// cgroups is nil where commands have process groups only.
	cgroups  *cgroups
	warned   sync.Once
	limiter  *limiter
	lax      sync.Once
	accounts accounts
	kills    *oomKills
	places   places
	reports  stepReports
	// paths limits the waits for the file systems that commands use.
	paths blocking.Guard
}

// New returns an executor, after it has killed whatever one of the same name
// left running, as far as its keeper and cgroups tell. If commands cannot have
// a keeper or cgroups it logs why.
func New(options Options) *Executor {
	e := &Executor{options: options.withDefaults(), places: newPlaces(), kills: newOOMKills()}
	e.host = e.openHost()
	_ = blocking.Run(context.Background(), &e.paths, e.places.onDisk, sweepWait, e.prepareTemporaryFiles) // later runs and executors try again
	if e.options.Cgroup {
		var err error
		if e.cgroups, err = openCgroups(e.options.Name, e.host); err != nil {
			e.warnWithoutCgroup(err)
		}
	}
	e.limiter = openLimiter(e.options.Name, e.cgroups)
	if k, ok := e.host.(keeperHost); ok {
		k.keeper.Inherit(e.limiter.directories(e.cgroups), e.places.all())
	}
	return e
}

// prepareTemporaryFiles removes what dead executors have left. It also makes the folder for step reports, which
// would fail later if the disk has filled up by then.
func (e *Executor) prepareTemporaryFiles() error {
	err := e.places.sweepFolders()
	_, reportErr := e.reports.newPath(e.places)
	return errors.Join(err, reportErr)
}

// openHost returns a keeper if there is to be one and can be.
func (e *Executor) openHost() host {
	o := &e.options
	if len(o.Keeper) > 0 {
		k, err := keeper.Start(keeper.Options{Argv: o.Keeper, Name: o.Name, Registry: o.Registry, Log: o.Log})
		if err == nil {
			return keeperHost{k}
		}
		o.Log.Warn("cannot start the process supervisor (keeper), so child processes may outlive their command and the worker", "error", err)
	}
	return e.openDirect()
}

// openDirect returns the host that is this process.
func (e *Executor) openDirect() directHost {
	if err := keeper.Seal(); err != nil {
		e.options.Log.Warn("file descriptors that this process inherited may leak to commands", "error", err)
	}
	return directHost{starter: newStarter(), log: e.options.Log}
}

// hostOf returns who starts c, and the cgroup for it: one that lingers has
// none, since a run's cgroup ends with it.
func (e *Executor) hostOf(c *executor.Attempt) (host, *leaf) {
	if !c.Linger {
		return e.host, e.takeCgroup()
	}
	e.first.Do(func() {
		e.lingering = e.openDirect()
		e.lingering.linger = true
	})
	return e.lingering, nil
}

// warnWithoutCgroup says, once, that commands run without a cgroup. That is usual for an ordinary
// user, and harmless with a keeper: the first command that asks for limits has its own warning.
func (e *Executor) warnWithoutCgroup(err error) {
	e.warned.Do(func() {
		if _, ok := e.host.(keeperHost); ok {
			e.options.Log.Debug("commands run without a cgroup: only the command itself is measured", "error", err)
			return
		}
		e.options.Log.Warn("commands run without a cgroup: a process that leaves its command's process group outlives it",
			"error", err)
	})
}

// SetDeathMessage tells the keeper, if there is one, what to do if this process dies: see
// keeper.Client.
func (e *Executor) SetDeathMessage(message []byte) {
	if k, ok := e.host.(keeperHost); ok {
		k.keeper.SetDeathMessage(message)
	}
}

// Close gives back what the executor holds. Call it when every Run has
// returned; a Run that starts later fails.
func (e *Executor) Close() error {
	err := e.host.close()
	if e.lingering.starter != nil {
		err = errors.Join(err, e.lingering.close())
	}
	err = errors.Join(err, e.limiter.close())
	_ = blocking.Run(context.Background(), &e.paths, e.places.onDisk, sweepWait, e.reports.close) // the next executor sweeps it
	if e.cgroups != nil {
		err = errors.Join(err, e.cgroups.close())
	}
	if err != nil {
		return fmt.Errorf("closing the executor: %w", err)
	}
	return nil
}

// Capabilities implements executor.Executor.
func (*Executor) Capabilities() run.Capabilities {
	return run.Capabilities{Detaches: true, EndsWithWorker: true}
}

// Run runs c to its end and says how it ended. When it returns, nothing that
// c started and that could be followed is running, except for its daemons or if c lingers,
// and out is not called any more.
//
// A command that cannot be started fails with a StartFailure, and StartedAt
// is not set. One that exceeds its timeout, or whose ctx is cancelled, is
// asked to end with its whole tree and killed after the grace; the
// cause of the cancellation (context.Cause) is the outcome's Reason. The
// figures of the output are left to Stream.
func (e *Executor) Run(ctx context.Context, c executor.Attempt, out executor.Output) run.Outcome {
	if ctx.Err() != nil {
		return executor.Cancelled(ctx)
	}
	if c.Kind() != job.KindExec {
		return executor.NotStarted(fmt.Errorf("this worker runs commands as processes of its host, and the job asks for isolation %s", c.Kind()))
	}
	prepared, err := e.prepare(ctx, &c, out)
	if err != nil {
		return executor.NotPrepared(ctx, err)
	}
	out, flush := maskFilePasswords(&c, out)
	defer flush()
	folder := prepared.folder
	defer e.removeFolder(folder)
	p, err := e.start(ctx, &c, prepared, out)
	if err != nil {
		return executor.CannotStart(err)
	}
	o := p.settle(p.attend(ctx))
	if err := p.launchError(&o, out); err != nil {
		return executor.CannotStart(lookup.Explain(prepared.spec.File, c.User, err))
	}
	if c.Linger {
		o.Processes = processesOf(keeper.LeftBy(p.pid, p.at, "BELFRY_RUN_ID", c.Identity.RunID))
	}
	if e.interrupted(&o) {
		o.State, o.Reason, o.ExitCode = run.StateLost, run.ReasonInterrupted, run.NoExitCode
	}
	c.ApplyExitCodes(&o)
	if c.StepReport != "" {
		e.judgeSteps(ctx, &c, &prepared.launch, &o, out)
	}
	prepared.launch.NoteRedirection(&c, &o)
	if c.ExpectsOutputs(&o) {
		file, err := blocking.Call(context.WithoutCancel(ctx), &e.paths, e.places.onDisk, pathWait, folder.read)
		c.SetOutputs(&o, file, err)
	}
	c.JudgeLeftovers(&o)
	return o
}

// start starts c. The error is for the user: it becomes the StartFailure.
func (e *Executor) start(ctx context.Context, c *executor.Attempt, prepared *preparation, out executor.Output) (*process, error) {
	pipes, err := openPipes(c.Stdin != "")
	if err != nil {
		return nil, err
	}
	if os.Geteuid() == 0 {
		pipes.share()
	}
	spec := prepared.spec
	spec.Files, spec.Sealed = pipes.child, e.options.Sealed
	p, err := e.fork(ctx, c, spec, prepared.onShare)
	pipes.closeChild()
	if err != nil {
		pipes.closeOwn()
		return nil, err
	}
	p.pipes = pipes
	if e.diskLimit(c) > 0 {
		p.fileSize = &FileSizeWatch{Out: out}
		out = p.fileSize.Output
	}
	pipes.copy(c.Stdin, out)
	return p, nil
}

// fork makes the process of c, within its limits.
func (e *Executor) fork(ctx context.Context, c *executor.Attempt, s keeper.Spec, onShare bool) (*process, error) {
	host, cgroup := e.hostOf(c)
	limits, err := e.limit(c, cgroup)
	if err != nil {
		e.giveBack(cgroup, nil)
		return nil, err
	}
	if limits != nil {
		s.Groups = limits.groups
	}
	if onShare && len(e.options.Keeper) > 0 {
		host = launcherHost{host, e.options.Keeper}
	}
	s.Ending = e.endingOf(c, cgroup)
	killsBefore := e.kills.within(sampleEvery)
	child, err := host.start(ctx, s, cgroup)
	if err != nil {
		e.giveBack(cgroup, limits)
		return nil, lookup.Explain(s.File, c.User, err)
	}
	p := &process{startedChild: child, options: &e.options, cgroup: cgroup, limits: limits, giveBack: e.giveBack, attempt: c, keepsDaemons: s.Ending.KeepDaemons}
	p.kills, p.killsBefore, p.killsSampled = e.kills, killsBefore, killsBefore
	if err := e.limitDisk(c, child.pid); err != nil {
		child.Kill()
		<-child.Ended()
		e.giveBack(cgroup, limits)
		return nil, err
	}
	return p, nil
}

// endingOf says how the processes of c end. A daemon would escape from limits and from a lock, so it ends with
// a command that has those.
func (e *Executor) endingOf(c *executor.Attempt, cgroup *leaf) keeper.Ending {
	hasLimits := WithDefaults(c.Resources, e.options.Resources) != job.Resources{}
	return keeper.Ending{
		StopSignal:  c.StopSignalNumber(),
		KeepDaemons: !c.NoLinger && !hasLimits && c.LockFence == 0,
		Wait:        c.LeftoverWait(),
		Grace:       cmp.Or(c.StopGrace, e.options.KillGrace),
		Cgroup:      cgroup.pathEnd(),
	}
}

// takeCgroup returns the cgroup of one run; nil if it is to have none.
func (e *Executor) takeCgroup() *leaf {
	if e.cgroups == nil {
		return nil
	}
	cgroup, err := e.cgroups.take()
	if err != nil {
		e.warnWithoutCgroup(err)
		return nil
	}
	return cgroup
}

// giveBack takes the cgroups of a run back. If the processes in one do not die in
// time, the next executor of this name removes it.
func (e *Executor) giveBack(cgroup *leaf, limits *limited) {
	err := e.limiter.giveBack(limits)
	if cgroup != nil {
		err = errors.Join(err, e.cgroups.giveBack(cgroup))
	}
	if err != nil {
		e.options.Log.Warn("cannot remove a run's cgroup", "error", err)
	}
}

// Limits returns an error that names the limits which this host does not let the
// executor set.
func (e *Executor) Limits() error { return e.limiter.check() }
