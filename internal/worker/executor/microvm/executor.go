package microvm

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/exec"
	"github.com/belfry-cron/belfry/internal/worker/executor/microvm/wire"
	"github.com/belfry-cron/belfry/internal/worker/image"
)

const (
	// bootLimit is how long a machine may take until it is ready for its
	// command, emulatedLimit one that is emulated.
	bootLimit     = 30 * time.Second
	emulatedLimit = 2 * time.Minute
	// startLimit is how long a guest may take to start the command, orderLimit
	// to take a frame, killLimit to end the command once it is to kill it.
	startLimit = 30 * time.Second
	orderLimit = 10 * time.Second
	killLimit  = 5 * time.Second
	// silenceLimit is the default of Options.Silence.
	silenceLimit = 30 * time.Second
)

// Options are an executor's settings.
type Options struct {
	// Name distinguishes this executor's machines from others on the host. New
	// removes the remains of an earlier executor with the same name.
	Name string

	// VMM runs the machines. Program is its file; empty: its usual name, in
	// PATH.
	VMM     VMM
	Program string

	// Jailer is the file of Firecracker's jailer. Empty: Firecracker runs without it,
	// as the worker's user.
	Jailer string

	// Kernel is the file of the guests' kernel. Drivers that are not built in are
	// loaded from its modules, which lie where distributions keep them.
	Kernel string

	// Images holds the root file systems. Image is for jobs that name none.
	Images *image.Cache
	Image  string

	// Keeper is as for package exec.
	Keeper []string

	// KillGrace is the time between asking a command to end and killing it; 0
	// means exec.DefaultKillGrace.
	KillGrace time.Duration

	// Silence is how long a guest may send no heartbeat before its run is lost; 0 means 30 s.
	Silence time.Duration

	Registry prometheus.Registerer // nil exposes no metrics
	Log      *slog.Logger          // nil discards it
}

// Executor runs commands in virtual machines. Its methods may be called from
// several goroutines.
type Executor struct {
	o       Options
	host    *exec.Executor // runs the VMMs
	metrics *metrics
	dir     string
	// machines has a folder for each machine. It is dir or below it.
	machines string
	// boots limits how many machines boot at a time, because booting keeps the
	// processors busy.
	boots             chan struct{}
	kernel, initramfs string   // files
	held              *os.File // dir, locked
	// missing names the modules that were not found, for the end of an error.
	missing string

	executor.HealthState
	broke     chan struct{} // wakes watchHealth
	stopWatch context.CancelFunc
	watching  sync.WaitGroup
}

// New returns an executor. Before that, it kills the machines of an earlier
// executor with the same name and removes their files.
func New(o Options) (*Executor, error) {
	if o.Program == "" {
		o.Program = o.VMM.program()
	}
	if o.KillGrace == 0 {
		o.KillGrace = exec.DefaultKillGrace
	}
	if o.Registry == nil {
		o.Registry = prometheus.NewRegistry()
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if runtime.GOARCH != "amd64" {
		return nil, fmt.Errorf("virtual machines need an x86-64 host; this one is %s", runtime.GOARCH)
	}
	e := &Executor{o: o, dir: folder(o.Name), boots: make(chan struct{}, 2*runtime.NumCPU())}
	e.machines = e.dir
	if o.Jailer != "" {
		if err := e.useJailer(); err != nil {
			return nil, err
		}
	}
	kernel, err := unpackKernel(o.Kernel)
	if err != nil {
		return nil, err
	}
	modulesDir := modulesOf(o.Kernel)
	modules, err := findModules(modulesDir)
	if err != nil {
		return nil, err
	}
	e.missing = missingModules(modulesDir, modules)
	files, err := initramfs(modules)
	if err != nil {
		return nil, err
	}
	e.metrics = newMetrics(o.Registry, o.Images.Usage)
	// It kills the machines that were left before their files go.
	e.host = exec.New(exec.Options{
		Name: o.Name + "-microvm", Keeper: o.Keeper, Cgroup: true, KillGrace: time.Millisecond, Log: o.Log,
	})
	e.kernel, e.initramfs = filepath.Join(e.dir, "kernel"), filepath.Join(e.dir, "initramfs")
	err = errors.Join(
		os.RemoveAll(e.dir), os.Mkdir(e.dir, 0o700), os.MkdirAll(e.machines, 0o700),
		os.WriteFile(e.kernel, kernel, 0o600), os.WriteFile(e.initramfs, files, 0o600), e.hold(),
	)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("creating the virtual machines' folder: %w", err), e.host.Close())
	}
	ctx, stop := context.WithCancel(context.Background())
	e.broke, e.stopWatch = make(chan struct{}, 1), stop
	e.watching.Go(func() { e.watchHealth(ctx) })
	return e, nil
}

// NewFor is New for a host whose settings have virtual machines.
func NewFor(h executor.Host) (*Executor, error) {
	s := h.Settings.MicroVM
	images, err := image.Open(s.ImageDir, s.ImageLimit)
	if err != nil {
		return nil, err
	}
	return New(Options{
		Name: h.Name, Keeper: h.Keeper, Registry: h.Registry, Log: h.Log,
		VMM: VMM(s.VMM), Jailer: s.Jailer, Kernel: s.Kernel, Images: images, Image: s.Image,
	})
}

// Plan is the Plan of the executor.Driver.
func Plan(h executor.Host) (*executor.Plan, error) {
	s := h.Settings.MicroVM
	if s == nil {
		return nil, nil
	}
	unopened := &Executor{o: Options{VMM: VMM(s.VMM)}}
	return &executor.Plan{Capabilities: unopened.Capabilities(), Setting: []string{s.VMM, s.Jailer, s.Kernel, s.ImageDir}}, nil
}

// Open is the executor.Opener of virtual machines. It boots one, because a
// worker must not offer what it cannot run.
func Open(ctx context.Context, h executor.Host) (executor.Executor, error) {
	if h.Settings.MicroVM == nil {
		return nil, nil
	}
	e, err := NewFor(h)
	if err != nil {
		return nil, err
	}
	times, err := e.Probe(ctx)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("trying a virtual machine: %w", err), e.Close())
	}
	e.o.Log.Info("test virtual machine booted", "by", e.o.VMM, "seconds", times.Boot.Seconds())
	return e, nil
}

// Capabilities implements executor.Executor. A machine has a keeper of its own, for which the
// worker's keeper cannot vouch, and takes more memory than its command may use.
func (e *Executor) Capabilities() run.Capabilities {
	return run.Capabilities{Reserves: func(limits job.Resources) job.Resources {
		m := e.o.VMM.size(limits)
		return job.Resources{CPU: float64(m.CPUs), Memory: m.Memory}
	}}
}

// hold locks the folder. Otherwise systemd-tmpfiles removes files from /tmp that no
// run has read for days.
func (e *Executor) hold() error {
	var err error
	if e.held, err = os.Open(e.dir); err != nil {
		return err
	}
	return unix.Flock(int(e.held.Fd()), unix.LOCK_SH)
}

// folder returns where the machines of a worker have their files.
func folder(name string) string {
	h := fnv.New64a()
	_, _ = h.Write([]byte(name))
	return filepath.Join(os.TempDir(), fmt.Sprintf("belfry-vm-%x", h.Sum64()))
}

// Close gives back what the executor holds. Call it when every Run has
// returned.
func (e *Executor) Close() error {
	e.stopWatch()
	e.watching.Wait()
	return errors.Join(e.host.Close(), os.RemoveAll(e.dir), e.held.Close())
}

// Times are how long a machine took: until it was ready for a command, and
// until that had ended.
type Times struct{ Boot, Run time.Duration }

// Probe boots a machine without an image and lets it run a command. Nothing less
// proves that the host can: on many hosts with /dev/kvm, no guest boots.
func (e *Executor) Probe(ctx context.Context) (Times, error) {
	begin := time.Now()
	m, err := e.boot(ctx, e.hardware("", &job.Resources{}), func(string, []byte) {})
	if err != nil {
		return Times{}, err
	}
	defer m.end()
	t := Times{Boot: time.Since(begin)}
	o := m.run(ctx, &executor.Attempt{Action: job.Action{Timeout: time.Minute}}, nil, wire.Command{Args: []string{"/init"}, Now: time.Now()}, e.o.KillGrace)
	t.Run = time.Since(begin)
	if o.State != run.StateSucceeded {
		return t, fmt.Errorf("the virtual machine booted and could not run a command: %s", run.Ending(&o))
	}
	return t, nil
}

// Run runs c in a machine of its own and says how it ended, as exec.Executor.Run
// does. When it returns, the machine is gone.
func (e *Executor) Run(ctx context.Context, c executor.Attempt, out executor.Output) run.Outcome {
	outcome := e.try(ctx, c, out)
	outcome.EndedAt = time.Now().UTC()
	return outcome
}

func (e *Executor) try(ctx context.Context, c executor.Attempt, out executor.Output) run.Outcome {
	if c.Kind() != job.KindMicroVM {
		return executor.NotStarted(fmt.Errorf("isolation %q is not a virtual machine", c.Isolation))
	}
	if c.Image == "" {
		c.Image = e.o.Image
	}
	if c.Image == "" {
		return executor.NotStarted(errors.New("neither the job nor the worker (--microvm-image) names an image"))
	}
	root, err := e.o.Images.Get(ctx, c.Image)
	if err != nil {
		return unlessCancelled(ctx, err)
	}
	defer root.Release()
	c.Resources.Disk = c.Resources.Machine().Disk
	launch := c.Launch()
	command, err := inside(&c, &launch, &root.Config, e.o.KillGrace)
	if err != nil {
		return executor.NotStarted(err)
	}
	select {
	case e.boots <- struct{}{}:
	case <-ctx.Done():
		return unlessCancelled(ctx, nil)
	}
	m, err := e.boot(ctx, e.hardware(root.Path, &c.Resources), out)
	if err != nil {
		defer func() { <-e.boots }() // its probe boots too
		return e.bootFailed(ctx, err)
	}
	<-e.boots
	defer m.end()
	o := m.run(ctx, &c, &launch, command, e.o.KillGrace)
	if strings.HasPrefix(o.StartFailure, wire.Unprepared) {
		o.StartFailure += e.missing // the disk and the overlay have drivers that no probe needs
	}
	return o
}

// hardware returns a machine for a run with such resources.
func (e *Executor) hardware(image string, r *job.Resources) hardware {
	m := e.o.VMM.size(*r)
	return hardware{kernel: e.kernel, initramfs: e.initramfs, image: image, cpus: m.CPUs, memoryMiB: int64(m.Memory / job.MiB)}
}

func (e *Executor) bootTimeout() time.Duration {
	if e.o.VMM == Emulation {
		return emulatedLimit
	}
	return bootLimit
}

// unlessCancelled returns a cancelled outcome if ctx has ended, else executor.NotStarted(err).
func unlessCancelled(ctx context.Context, err error) run.Outcome {
	if ctx.Err() != nil {
		return executor.Cancelled(ctx)
	}
	return executor.NotStarted(err)
}
