package microvm

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/microvm/wire"
	"github.com/belfry-cron/belfry/internal/worker/image"
)

// defaultPath is for images that set none.
const defaultPath = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// inside returns the command for the guest. The image sets what c leaves open.
func inside(c *executor.Attempt, launch *executor.Launch, i *image.Config, grace time.Duration) (wire.Command, error) {
	if launch.HasSteps() {
		c.StepReport = executor.IsolatedStepReport
	}
	w := wire.Command{
		Args: launch.Args(c, executor.IsolatedScriptFile), Stdin: c.Stdin, Dir: c.WorkingDir, User: c.User,
		StepReport: c.StepReport, StopSignal: int(c.StopSignalNumber()), Wait: c.LeftoverWait(), Grace: cmp.Or(c.StopGrace, grace),
		Image: true, ScratchBytes: int64(c.Resources.Disk), Pids: c.Resources.Pids, MemoryBytes: int64(c.Resources.Memory),
	}
	if w.User == "" {
		w.User, w.Group, _ = strings.Cut(i.User, ":")
	}
	if w.Dir == "" && c.User == "" {
		w.Dir = i.Dir
	}
	if len(c.Outputs) > 0 {
		c.OutputFile = executor.IsolatedOutputFile
		w.OutputFile, w.OutputLimit = c.OutputFile, executor.OutputReadLimit
	}
	if text := launch.Script(c); text != "" {
		w.ScriptFile, w.Script = executor.IsolatedScriptFile, text
	}
	var err error
	w.Env, err = c.Environment(slices.Concat([]string{"LANG=C.UTF-8", defaultPath, executor.UnbufferedPython}, i.Env))
	return w, err
}

// ending is the reason why a command was stopped. It is zero if the command ended by itself.
type ending struct {
	state  run.State
	reason string
}

// run lets the guest run c, the command of a, and returns how it ended.
func (m *machine) run(ctx context.Context, a *executor.Attempt, launch *executor.Launch, c wire.Command, grace time.Duration) run.Outcome {
	begun := time.Now()
	lost, refused := m.start(c)
	if refused != nil {
		return executor.NotStarted(refused)
	}
	o := run.Outcome{ExitCode: -1, StartedAt: begun.UTC()}
	var end wire.End
	var why ending
	if lost == nil {
		end, why, lost = m.attend(ctx, begun, a, grace)
	}
	if lost != nil {
		o.State, o.Reason = run.StateLost, run.ReasonMachineLost
		return o
	}
	status := unix.WaitStatus(end.Status)
	o.ExitCode, o.State, o.Reason = status.ExitStatus(), why.state, why.reason
	if status.Signaled() {
		o.Signal = unix.SignalName(status.Signal())
	}
	if o.State == "" {
		killedFor := ""
		if end.OutOfMemory {
			killedFor = run.ReasonOutOfMemory
		}
		executor.Ended(&o, killedFor)
	}
	a.ApplyExitCodes(&o)
	if end.StepFailed && a.ExpectsStepReport(&o) {
		launch.FailStep(a, &o, end.StepReport)
	}
	launch.NoteRedirection(a, &o)
	if a.ExpectsOutputs(&o) {
		var err error
		if end.OutputNotRegular {
			err = executor.ErrOutputNotRegular
		}
		a.SetOutputs(&o, end.OutputFile, err)
	}
	o.Killed = fmt.Sprintf("%.16s", end.Killed) // the guest is not trusted
	a.JudgeLeftovers(&o)
	o.CPUTime, o.PeakMemoryBytes = end.CPU, end.PeakBytes
	return o
}

// attend waits until the command has ended, and ends it when its time is over
// or ctx is cancelled.
func (m *machine) attend(ctx context.Context, begun time.Time, a *executor.Attempt, usualGrace time.Duration) (wire.End, ending, error) {
	timeout := a.Timeout
	var overdue <-chan time.Time
	if timeout > 0 {
		timer := time.NewTimer(timeout - time.Since(begun))
		defer timer.Stop()
		overdue = timer.C
	}
	var why ending
	select {
	case s := <-m.messages:
		end, err := s.end()
		return end, why, err
	case <-overdue:
		why = ending{state: run.StateTimedOut}
	case <-ctx.Done():
		why = ending{state: run.StateCancelled, reason: context.Cause(ctx).Error()}
	}
	grace, release := a.StartGrace(ctx, usualGrace)
	defer release()
	end, err := m.stopCommand(grace.Done())
	if err == nil && !end.Stopped {
		why = ending{} // it had ended by itself
	}
	return end, why, err
}

// stopCommand asks the command to end and kills it after the grace. It returns
// even if the guest does not obey; the caller then ends the machine.
func (m *machine) stopCommand(graceOver <-chan struct{}) (wire.End, error) {
	m.order(wire.Terminate, nil)
	select {
	case s := <-m.messages:
		return s.end()
	case <-graceOver:
	}
	m.order(wire.Kill, nil)
	select {
	case s := <-m.messages:
		return s.end()
	case <-time.After(killLimit):
		return wire.End{Status: uint32(unix.SIGKILL), Stopped: true}, nil
	}
}

// end returns how the command ended, or why the guest did not report it.
func (s guestMessage) end() (wire.End, error) {
	if s.err != nil {
		return wire.End{}, s.err
	}
	return wire.ParseEnd(s.payload)
}
