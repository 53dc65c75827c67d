package container

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/moby/moby/api/pkg/stdcopy"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"
	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/exec"
)

const (
	// killLimit is how long after the grace the engine may take to report a container's end.
	killLimit = 10 * time.Second
	// drainLimit is how long after that end its output may take.
	drainLimit = 10 * time.Second
	// maxInitMessage is how much of stderr is kept for initFailure.
	maxInitMessage = 4 << 10
)

// runContainer starts a container that was created for a, and waits for its end. It returns an
// error if the command has not run.
func (e *Executor) runContainer(ctx context.Context, name, stopSignal string, a *executor.Attempt, out executor.Output, begin time.Time) (run.Outcome, error) {
	fileSize := &exec.FileSizeWatch{Out: out}
	if a.Resources.Disk > 0 {
		out = fileSize.Output
	}
	streams, err := e.attach(ctx, name, a.Stdin, out)
	if err != nil {
		return run.Outcome{}, e.startFailure(a, err)
	}
	defer streams.close()
	if ctx.Err() != nil {
		return run.Outcome{}, context.Cause(ctx)
	}
	watch := e.watchEvents(ctx, name)
	defer watch.cancel()
	if err := e.start(ctx, name); unanswered(err) || err != nil && e.probe(ctx) != nil {
		return e.lost(run.Outcome{}, a, err), nil // it may have started
	} else if err != nil {
		return run.Outcome{}, e.startFailure(a, err)
	}
	started := time.Now()
	e.metrics.starts.Observe(started.Sub(begin).Seconds())
	e.metrics.running.Inc()
	defer e.metrics.running.Dec()

	o := run.Outcome{StartedAt: started.UTC()}
	code, err := e.attend(ctx, name, a, &o)
	if err != nil {
		return e.lost(o, a, err), nil
	}
	o.EndedAt = time.Now().UTC()
	streams.drain()
	if err := initFailure(a, code, string(streams.firstStderr)); err != nil && o.State == "" {
		return executor.NotStarted(err), nil
	}
	setExit(&o, code)
	if o.State != "" {
		return o, nil
	}
	watch.wait()
	stopped := watch.stopped(stopSignal)
	if stopped || watch.err != nil {
		if err := e.probe(ctx); err != nil {
			return e.lost(o, a, err), nil
		}
	}
	switch last := e.state(context.WithoutCancel(ctx), name); {
	case stopped:
		o.State, o.Reason, o.ExitCode = run.StateLost, run.ReasonInterrupted, run.NoExitCode
	case last != nil && last.OOMKilled:
		executor.Ended(&o, executor.OutOfMemory(a.Resources))
	case a.Resources.Disk > 0 && (fileSize.Seen || o.Signal == "SIGXFSZ"):
		executor.Ended(&o, run.ReasonFileTooLarge)
	default:
		executor.Ended(&o, "")
	}
	return o, nil
}

// start goes on if ctx ends, because it would be unknown whether the container has started.
func (e *Executor) start(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callLimit)
	defer cancel()
	_, err := e.engine.ContainerStart(ctx, name, client.ContainerStartOptions{})
	return err
}

// startFailure words the engine's refusal to start a container, as other executors do. Podman
// refuses the attach already.
func (e *Executor) startFailure(a *executor.Attempt, err error) error {
	if a.User != "" && strings.Contains(err.Error(), "unable to find user") {
		return fmt.Errorf("user %q is unknown on this host (the container image %s)", a.User, a.Image)
	}
	return e.engine.explain("starting the container", err)
}

// lost returns the outcome of an attempt whose end the engine did not report.
func (e *Executor) lost(o run.Outcome, a *executor.Attempt, err error) run.Outcome {
	e.host.Log.Error("lost the connection to the container engine during a run. Check that the engine is running", "run", a.Identity.RunID, "error", err)
	e.setHealth(e.engine.explain("following a container", err))
	o.ExitCode, o.EndedAt = run.NoExitCode, time.Now().UTC()
	if o.State != run.StateCancelled { // such a run must not be retried
		o.State, o.Reason = run.StateLost, run.ReasonEngineLost
	}
	return o
}

// attend waits until the container has ended, and returns its exit code. If the timeout passes or
// ctx ends before, it stops the container and says so in o.
func (e *Executor) attend(ctx context.Context, name string, a *executor.Attempt, o *run.Outcome) (code int, err error) {
	waiting, giveUp := context.WithCancel(context.WithoutCancel(ctx))
	defer giveUp()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		code, err = e.wait(waiting, name)
	}()
	var overdue <-chan time.Time
	if a.Timeout > 0 {
		overdue = time.After(a.Timeout)
	}
	state, reason := run.StateTimedOut, ""
	select {
	case <-ended:
		return code, err
	case <-overdue:
	case <-ctx.Done():
		state, reason = run.StateCancelled, context.Cause(ctx).Error()
	}
	grace, release := a.StartGrace(ctx, e.o.KillGrace)
	defer release()
	stopKill := context.AfterFunc(grace, func() { // the grace may end earlier than the engine was told
		time.AfterFunc(killLimit, giveUp)
		_, _ = e.engine.ContainerKill(waiting, name, client.ContainerKillOptions{Signal: "SIGKILL"})
	})
	defer stopKill()
	// It may have ended by itself long ago, while this process was frozen.
	if now := e.state(waiting, name); now == nil || now.Running {
		o.State, o.Reason = state, reason
		// The engine sends the container's stop signal, and SIGKILL after the grace. If it does not, wait fails.
		_, _ = e.engine.ContainerStop(waiting, name, client.ContainerStopOptions{Timeout: new(int(cmp.Or(a.StopGrace, e.o.KillGrace) / time.Second))})
	}
	<-ended
	return code, err
}

// wait returns the exit code of a container when it has ended.
func (e *Executor) wait(ctx context.Context, name string) (int, error) {
	w := e.engine.ContainerWait(ctx, name, client.ContainerWaitOptions{})
	select {
	case err := <-w.Error:
		return 0, err
	case end := <-w.Result:
		if end.Error != nil && end.Error.Message != "" {
			return 0, errors.New(end.Error.Message)
		}
		return int(end.StatusCode), nil
	}
}

// state returns the state of a container, or nil if the engine does not say.
func (e *Executor) state(ctx context.Context, name string) *container.State {
	ctx, cancel := context.WithTimeout(ctx, killLimit)
	defer cancel()
	found, err := e.engine.ContainerInspect(ctx, name, client.ContainerInspectOptions{})
	if err != nil {
		return nil
	}
	return found.Container.State
}

// setExit sets the exit code or the signal. The container's init reports a signal as 128 plus its
// number, as a shell does.
func setExit(o *run.Outcome, code int) {
	o.ExitCode = code
	if code > 128 {
		o.Signal = unix.SignalName(syscall.Signal(code - 128))
	}
	if o.Signal != "" {
		o.ExitCode = run.NoExitCode
	}
}

// initFailure returns why the container's init could not execute the command, or nil if it could.
// The inits of Docker and Podman say so only on stderr:
//
//	[FATAL tini (7)] exec report failed: No such file or directory
//	ERROR (catatonit:2): failed to exec pid1: No such file or directory
func initFailure(a *executor.Attempt, code int, stderr string) error {
	line, _, _ := strings.Cut(stderr, "\n")
	byInit := strings.HasPrefix(line, "[FATAL tini (") || strings.HasPrefix(line, "ERROR (catatonit:")
	if code == 0 || !byInit || !strings.Contains(line, " exec ") {
		return nil
	}
	why := strings.TrimSpace(line[strings.LastIndexByte(line, ':')+1:])
	args, _ := a.Arguments()
	switch {
	case len(args) == 0:
		return fmt.Errorf("starting the entry point of image %s: %s", a.Image, why)
	case strings.HasPrefix(why, "No such file") && !strings.Contains(args[0], "/"):
		return fmt.Errorf("command %q was not found in PATH of image %s", args[0], a.Image)
	}
	return fmt.Errorf("starting command %q in image %s: %s", args[0], a.Image, why)
}

// streams are the input and output of a container.
type streams struct {
	conn    client.HijackedResponse
	copies  sync.WaitGroup
	drained chan struct{} // closed when the output has ended
	// firstStderr is how stderr begins. It may be read after drain.
	firstStderr []byte
}

// attach connects to a container before its start, so that no output is missed.
func (e *Executor) attach(ctx context.Context, name, stdin string, out executor.Output) (*streams, error) {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	attached, err := e.engine.ContainerAttach(ctx, name, client.ContainerAttachOptions{Stream: true, Stdin: stdin != "", Stdout: true, Stderr: true})
	if err != nil {
		return nil, err
	}
	s := &streams{conn: attached.HijackedResponse, drained: make(chan struct{})}
	if stdin != "" {
		s.copies.Go(func() {
			_, _ = io.WriteString(s.conn.Conn, stdin) // a command need not read its input
			_ = s.conn.CloseWrite()
		})
	}
	s.copies.Go(func() {
		defer close(s.drained)
		stdout := writerFunc(func(p []byte) { out(executor.Stdout, p) })
		stderr := writerFunc(func(p []byte) {
			s.firstStderr = append(s.firstStderr, p[:min(len(p), maxInitMessage-len(s.firstStderr))]...)
			out(executor.Stderr, p)
		})
		_, _ = stdcopy.StdCopy(stdout, stderr, s.conn.Reader) // if the engine goes away, wait fails too
	})
	return s, nil
}

// drain waits for the rest of the output, and closes s.
func (s *streams) drain() {
	select {
	case <-s.drained:
	case <-time.After(drainLimit):
	}
	s.close()
}

// close ends the copying. No output is passed on after it has returned.
func (s *streams) close() {
	s.conn.Close()
	s.copies.Wait()
}

// writerFunc is an io.Writer that cannot fail.
type writerFunc func(p []byte)

func (f writerFunc) Write(p []byte) (int, error) {
	f(p)
	return len(p), nil
}
