package container

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/exec"
)

const (
	// sweepEvery is how often an executor looks for containers that it could not remove.
	sweepEvery = 5 * time.Second
	// removeLimit is how long Run and Close try to remove containers.
	removeLimit = 10 * time.Second
)

// Options are an executor's settings.
type Options struct {
	executor.ContainerSettings

	// Keychain has the credentials for registries; nil means those of `docker login`.
	Keychain authn.Keychain

	// KillGrace is the time between asking a container to end and killing it, in whole
	// seconds; 0 means exec.DefaultKillGrace.
	KillGrace time.Duration
}

// Executor runs commands in containers. Its methods may be called from several goroutines.
type Executor struct {
	executor.HealthState

	o        Options
	host     executor.Host
	instance string // tells its containers from those of other processes of the same name
	engine   engine
	metrics  *metrics

	// inBackground runs f in a goroutine whose context ends with stop, which waits for it.
	inBackground func(f func(context.Context))
	stop         func()
	pullSlots    chan struct{}
	warned       sync.Once
	inUse        sync.Map // the names of the containers that a Run will remove

	mu    sync.Mutex
	pulls map[string]*pull // by image
	dirs  map[dirKey]string
}

// Plan is the Plan of the executor.Driver.
func Plan(h executor.Host) (*executor.Plan, error) {
	socket := h.Settings.Container.Socket
	if socket == "" {
		return nil, nil
	}
	return &executor.Plan{Capabilities: new(Executor).Capabilities(), CleanupArgument: cleanupArgument(h.Instance, socket), Setting: []string{socket}}, nil
}

// Open is the executor.Opener of containers. Without a socket it offers none.
func Open(ctx context.Context, h executor.Host) (executor.Executor, error) {
	if h.Settings.Container.Socket == "" {
		return nil, nil
	}
	e, err := New(ctx, Options{ContainerSettings: h.Settings.Container}, h)
	if err != nil {
		return nil, err
	}
	return e, nil
}

// New returns an executor, after it has removed the containers of earlier executors with the
// host's name and installation. It fails if the engine does not answer.
func New(ctx context.Context, o Options, h executor.Host) (*Executor, error) {
	o.KillGrace = cmp.Or(o.KillGrace, exec.DefaultKillGrace)
	if o.Keychain == nil {
		o.Keychain = authn.DefaultKeychain
	}
	if h.Registry == nil {
		h.Registry = prometheus.NewRegistry()
	}
	if h.Log == nil {
		h.Log = slog.New(slog.DiscardHandler)
	}
	engine, err := newEngine(o.Socket)
	if err != nil {
		return nil, err
	}
	e := &Executor{
		o: o, host: h, instance: cmp.Or(h.Instance, rand.Text()), engine: engine, metrics: newMetrics(h.Registry),
		pullSlots: make(chan struct{}, maxPulls), pulls: map[string]*pull{}, dirs: map[dirKey]string{},
	}
	if err := e.connect(ctx); err != nil {
		return nil, errors.Join(err, engine.Close())
	}
	h.Log.Info("connected to the container engine", "socket", o.Socket, "api", engine.ClientVersion())

	background, stop := context.WithCancel(context.WithoutCancel(ctx))
	var goroutines sync.WaitGroup
	e.inBackground = func(f func(context.Context)) { goroutines.Go(func() { f(background) }) }
	e.stop = func() { stop(); goroutines.Wait() }
	e.inBackground(e.keepSweeping)
	return e, nil
}

// connect makes the first requests. A socket that is missing or forbidden may be a mistake in the settings.
func (e *Executor) connect(ctx context.Context) error {
	pinging, stopPing := context.WithTimeout(ctx, removeLimit)
	defer stopPing()
	_, err := e.engine.Ping(pinging, client.PingOptions{NegotiateAPIVersion: true})
	if err != nil {
		err = e.engine.explain("--container-socket", err)
		if unix.Access(e.o.Socket, unix.W_OK) != nil {
			return err
		}
		return executor.NoAnswer(err)
	}
	sweeping, stopSweep := context.WithTimeout(ctx, callLimit)
	defer stopSweep()
	if err := e.sweep(sweeping, labelWorker, e.host.Name); err != nil {
		return executor.NoAnswer(err)
	}
	return nil
}

// Capabilities implements executor.Executor. The keeper ends containers through Cleanup.
func (*Executor) Capabilities() run.Capabilities { return run.Capabilities{EndsWithWorker: true} }

// Close ends the pulls and removes what is left. Call it when every Run has returned.
func (e *Executor) Close() error {
	e.stop()
	ctx, cancel := context.WithTimeout(context.Background(), removeLimit)
	defer cancel()
	if err := e.sweep(ctx, labelInstance, e.instance); err != nil {
		e.host.Log.Warn("containers may be left behind. The next worker with this name will remove them", "error", err)
	}
	return e.engine.Close()
}

// keepSweeping sweeps until ctx ends. It logs when the engine goes away.
func (e *Executor) keepSweeping(ctx context.Context) {
	tick := time.NewTicker(sweepEvery)
	defer tick.Stop()
	for failed := false; ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		bounded, cancel := context.WithTimeout(ctx, removeLimit)
		err := e.sweep(bounded, labelInstance, e.instance)
		cancel()
		if err != nil && !failed && ctx.Err() == nil {
			e.host.Log.Warn("cannot list leftover containers; retrying", "error", err)
		}
		failed = err != nil
	}
}

func (e *Executor) setHealth(err error) {
	e.SetHealth(err)
	if err != nil {
		e.metrics.up.Set(0)
		return
	}
	e.metrics.up.Set(1)
}

// probe makes the executor unhealthy if the engine is away. Only a sweep makes it healthy again.
// A run calls it after a failed request, and needs the answer even if it was cancelled meanwhile.
func (e *Executor) probe(ctx context.Context) error {
	err := e.engine.ping(context.WithoutCancel(ctx))
	if err != nil {
		e.setHealth(err)
	}
	return err
}

// spares reports whether a Run uses c, or c belongs to another installation.
func (e *Executor) spares(c *container.Summary) bool {
	installation, labelled := c.Labels[labelInstallation]
	if !labelled { // of release 0.3, in which every belfry up has the same name
		return e.host.Up
	}
	return installation != e.host.Installation || c.Labels[labelDataDir] != e.host.DataDir ||
		slices.ContainsFunc(c.Names, func(name string) bool {
			_, used := e.inUse.Load(strings.TrimPrefix(name, "/"))
			return used
		})
}

// sweep removes the containers with a label that are not spared, and sets the executor's health.
// It returns as soon as ctx ends. Close waits for it, and an engine that hangs must not use up the time in which the process stops.
func (e *Executor) sweep(ctx context.Context, label, value string) error {
	if err := e.engine.ping(ctx); err != nil {
		e.setHealth(err)
		return err
	}
	found, err := e.engine.sweep(ctx, label, value, e.spares)
	if found == 0 {
		e.setHealth(err)
	} else { // one container that cannot be removed must not stop all runs
		e.setHealth(nil)
	}
	if err != nil {
		return err
	}
	if found > 0 {
		e.metrics.swept.Add(float64(found))
		e.host.Log.Warn("removed containers that were left behind", "containers", found)
	}
	return nil
}

// Run runs a in a container of its own and says how it ended, as exec.Executor.Run does. When
// it returns, the container is gone, unless the engine is.
func (e *Executor) Run(ctx context.Context, a executor.Attempt, out executor.Output) run.Outcome {
	if ctx.Err() != nil {
		return executor.Cancelled(ctx)
	}
	if err := e.Health(); err != nil {
		return executor.Unavailable(err)
	}
	created := false
	o, err := e.try(ctx, &a, out, &created)
	switch {
	case err == nil:
		return o
	case ctx.Err() != nil:
		return executor.Cancelled(ctx)
	}
	// An engine that is only slow may have the attempt's container, and must not get a second one.
	if err := e.probe(ctx); err != nil && (!created || !errors.Is(err, context.DeadlineExceeded)) {
		return executor.Unavailable(err)
	}
	o = executor.NotStarted(err)
	if errors.Is(err, errPull) {
		o.Reason = run.ReasonImagePull
	}
	return o
}

// try is Run. It returns an error if the command has not run, and sets created when it asks for its container.
func (e *Executor) try(ctx context.Context, a *executor.Attempt, out executor.Output, created *bool) (run.Outcome, error) {
	begin := time.Now()
	a.Resources = exec.WithDefaults(a.Resources, e.o.Resources)
	if len(a.Outputs) > 0 {
		a.OutputFile = executor.IsolatedOutputFile
	}
	launch := a.Launch()
	if launch.HasSteps() {
		a.StepReport = executor.IsolatedStepReport
	}
	spec, err := e.specOf(a, launch.Args(a, executor.IsolatedScriptFile))
	if err != nil {
		return run.Outcome{}, err
	}
	if err := e.checkVolumes(ctx, spec.HostConfig.Mounts); err != nil {
		return run.Outcome{}, err
	}
	image, err := e.awaitImage(ctx, a.Image)
	if err != nil {
		return run.Outcome{}, err
	}
	spec.Config.Env = withImageUser(spec.Config.Env, image)
	if hasOwnInit(a, image) {
		spec.HostConfig.Init = new(false)
	}
	if spec.Config.WorkingDir, err = e.workingDir(ctx, a, image, spec); err != nil {
		return run.Outcome{}, err
	}
	*created = true
	name, err := e.create(ctx, spec)
	if err != nil {
		return run.Outcome{}, err
	}
	defer e.remove(name)
	if a.OutputFile != "" || a.StepReport != "" || launch.Script(a) != "" {
		if err := e.createFiles(ctx, name, launch.Script(a)); err != nil {
			return run.Outcome{}, err
		}
	}
	o, err := e.runContainer(ctx, name, cmp.Or(string(a.StopSignal), image.stopSignal), a, out, begin)
	a.ApplyExitCodes(&o)
	if a.ExpectsStepReport(&o) {
		o = e.withStepReport(ctx, name, a, &launch, o)
	}
	launch.NoteRedirection(a, &o)
	if a.ExpectsOutputs(&o) {
		o = e.withOutputs(ctx, name, a, o)
	}
	return o, err
}

// create creates a container, and returns the name that the caller must pass to remove. The
// engine cannot take a create back, so that goes on if ctx ends.
func (e *Executor) create(ctx context.Context, spec client.ContainerCreateOptions) (string, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callLimit)
	defer cancel()
	spec.Name = "belfry-" + strings.ToLower(rand.Text())
	e.inUse.Store(spec.Name, true)
	created, err := e.engine.ContainerCreate(ctx, spec)
	if err != nil {
		e.inUse.Delete(spec.Name) // a sweep finds it if it exists after all
		return "", e.engine.explain("creating the container", err)
	}
	if err := e.checkLimits(created.Warnings); err != nil {
		e.remove(spec.Name)
		return "", err
	}
	return spec.Name, nil
}

// checkLimits looks for the warning by which Docker says that it has left out a limit. It
// returns that if limits are required, and otherwise logs the first.
func (e *Executor) checkLimits(warnings []string) error {
	for _, warning := range warnings {
		switch {
		case !strings.Contains(warning, "discarded"):
		case e.o.RequireLimits:
			return fmt.Errorf("the container engine cannot set a limit: %s", warning)
		default:
			e.warned.Do(func() { e.host.Log.Warn("some resource limits cannot be enforced for containers", "warning", warning) })
		}
	}
	return nil
}

// remove removes a container of create, or leaves it to the sweep.
func (e *Executor) remove(name string) {
	defer e.inUse.Delete(name)
	ctx, cancel := context.WithTimeout(context.Background(), removeLimit)
	defer cancel()
	if err := e.engine.remove(ctx, name); err != nil {
		e.inUse.Delete(name)
		e.setHealth(err) // until a sweep has had its turn, so that the next attempt does not run beside it
		e.host.Log.Warn("cannot remove a container. Retrying when the container engine responds", "error", err)
	}
}
