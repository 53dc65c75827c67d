package exec

import (
	"cmp"
	"context"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/keeper"
)

// The memory of a running command is measured after firstSample, and then once in sampleEvery.
const (
	firstSample = 100 * time.Millisecond
	sampleEvery = time.Second
)

// killWithin is how long a killed command may take to end. One that hangs on a dead disk,
// or belongs to another user, is given up then.
const killWithin = 10 * time.Second

// launcherGrace replaces the grace of a command that is stopped before its program is loaded.
const launcherGrace = time.Second

// process is one running command.
type process struct {
	startedChild
	options  *Options
	cgroup   *leaf
	pipes    *pipes
	limits   *limited
	giveBack func(*leaf, *limited)
	attempt  *executor.Attempt
	// keepsDaemons says that its daemons live on if it ends by itself.
	keepsDaemons bool
	// fileSize is nil unless the command has a disk limit.
	fileSize *FileSizeWatch

	// killsSampled is the count of kills at the last sample, and killsBefore at the one before. A kill may
	// come just before a sample, and the end of the command just after it.
	kills                     *oomKills
	killsBefore, killsSampled int
	// sampled says that sample has run.
	sampled bool
	memory  memorySamples
	// oomScore is the score for commands when this one last got it.
	oomScore int
	// deadline is when the keeper kills the command, or zero.
	deadline time.Time
	// neverLoaded says that the command was stopped while its launcher waited for a file system.
	neverLoaded bool
}

// ending says why a command was stopped. The zero value means that it was not.
type ending struct {
	state  run.State
	reason string
}

// attend waits until the command has ended. It stops the command after its timeout, or
// when ctx is cancelled.
func (p *process) attend(ctx context.Context) (keeper.End, ending) {
	timeout := p.attempt.Timeout
	var overdue <-chan time.Time
	if timeout > 0 {
		timer := time.NewTimer(timeout - time.Since(p.at))
		defer timer.Stop()
		overdue = timer.C
	}
	p.setOOMScore(keeper.CommandOOMScore(0)) // a command can fill the memory before the first sample
	sample := time.NewTimer(firstSample)
	defer sample.Stop()
	for {
		p.renewDeadline()
		var why ending
		select {
		case end := <-p.Ended():
			return end, ending{}
		case <-sample.C:
			p.sample()
			sample.Reset(sampleEvery)
			continue
		case <-p.options.Restore:
			if err := p.cgroup.restore(); err != nil {
				p.options.Log.Warn("a command is running without its resource limits", "pid", p.pid, "error", err)
			}
			continue
		case <-overdue:
			why = ending{state: run.StateTimedOut}
		case <-ctx.Done():
			why = ending{state: run.StateCancelled, reason: context.Cause(ctx).Error()}
		}
		end := p.stop(ctx)
		if !end.Stopped {
			return end, ending{} // it had ended by itself
		}
		return end, why
	}
}

// renewDeadline has the keeper kill the command when this process would, in case this process is stopped by then.
func (p *process) renewDeadline() {
	timeLeft := p.attempt.TimeLeft
	if kept, ok := p.child.(*keeper.Process); ok && timeLeft != nil && !p.pastDeadline() {
		left := timeLeft() + p.options.KillGrace
		p.deadline = time.Now().Add(left)
		kept.KillIn(left)
	}
}

func (p *process) pastDeadline() bool { return !p.deadline.IsZero() && !time.Now().Before(p.deadline) }

// sample measures the memory of the tree, which cannot be done after its end. The first call also raises the
// score of the children that the command was just starting when its own was raised.
func (p *process) sample() {
	p.killsBefore, p.killsSampled = p.killsSampled, p.kills.within(sampleEvery)
	if p.pid == 0 { // the keeper died during the start
		return
	}
	p.memory.add(p.members())
	score := keeper.CommandOOMScore(p.memory.largest + p.memory.others)
	if !p.sampled || score != p.oomScore { // the size of Belfry may have changed
		p.setOOMScore(score)
	}
	p.sampled = true
}

// setOOMScore makes the kernel choose the command before Belfry when memory runs out.
func (p *process) setOOMScore(score int) {
	if p.pid == 0 {
		return
	}
	keeper.SetOOMScores(p.pid, cmp.Or(p.oomScore, score), score, p.attempt.Linger)
	p.oomScore = score
}

// members returns the processes of the tree. Without a cgroup it misses orphans.
func (p *process) members() []int {
	if p.cgroup != nil {
		return p.cgroup.pids()
	}
	return keeper.Tree(p.pid)
}

// stop asks the command's tree to end, and kills it after the grace. It returns even if
// that is in vain.
func (p *process) stop(ctx context.Context) keeper.End {
	p.sample()
	p.Terminate()
	grace, release := p.attempt.StartGrace(ctx, p.options.KillGrace)
	defer release()
	p.neverLoaded = p.launcher != nil && p.launcher.Waiting()
	if p.neverLoaded {
		defer time.AfterFunc(launcherGrace, release).Stop()
	}
	renew := time.NewTicker(sampleEvery)
	defer renew.Stop()
	for grace.Err() == nil {
		select {
		case end := <-p.Ended():
			return end
		case <-renew.C:
			p.renewDeadline()
		case <-grace.Done():
		}
	}
	p.Kill()
	given := time.NewTimer(killWithin)
	defer given.Stop()
	select {
	case end := <-p.Ended():
		return end
	case <-given.C:
		return keeper.End{Status: syscall.WaitStatus(syscall.SIGKILL), Stopped: true, Left: 1}
	}
}

// settle releases the command's pipes and cgroup, and returns its outcome.
func (p *process) settle(end keeper.End, why ending) run.Outcome {
	ended := time.Now()
	hasDaemons := p.keepsDaemons && !end.Stopped && end.Err == nil
	if hasDaemons {
		p.releaseDaemons(&end)
	}
	if p.cgroup != nil {
		p.cgroup.kill()
	}
	held := p.pipes.drain(p.options.WaitDelay)
	mayLiveOn := hasDaemons || p.attempt.Linger
	if held && mayLiveOn {
		if err := p.pipes.discardRest(); err != nil {
			p.options.Log.Warn("a job left a background process that will get SIGPIPE if it writes output. Redirect its output to a file", "pid", p.pid, "error", err)
		}
	} else if held {
		p.options.Log.Warn("a detached child process kept the command's output open. The rest of the output is lost",
			"pid", p.pid)
	}
	p.pipes.closeOwn()
	if end.Left > 0 {
		p.options.Log.Warn("processes of a command could not be killed", "pid", p.pid, "processes", end.Left)
	}
	o := run.Outcome{
		State:     why.state,
		Reason:    why.reason,
		Killed:    end.Killed,
		Daemons:   end.Daemons,
		Processes: processesOf(end.Released),
		ExitCode:  -1,
		StartedAt: p.at.UTC(),
		EndedAt:   ended.UTC(),
	}
	if end.Err != nil {
		o.State, o.Reason = run.StateLost, run.ReasonKeeperLost
	} else {
		o.ExitCode, o.Signal = end.Status.ExitStatus(), signalName(end.Status)
	}
	if o.State == "" && p.pastDeadline() && end.Status.Signal() == syscall.SIGKILL {
		o.State, o.Reason = run.StateLost, run.ReasonOutOfTouch
	}
	if o.State == "" {
		executor.Ended(&o, p.killedFor(end.Status))
	}
	o.CPUTime, o.PeakMemoryBytes = p.usage(end)
	p.giveBack(p.cgroup, p.limits)
	return o
}

// releaseDaemons moves what is left in the command's cgroup to that of the worker, because the former ends with
// the run. If that fails, the daemons are killed with it, and end says so.
func (p *process) releaseDaemons(end *keeper.End) {
	err := p.cgroup.moveOut()
	if err != nil {
		p.options.Log.Warn("cannot move a daemon out of its run's cgroup, so it is killed", "pid", p.pid, "error", err)
		end.Killed, end.Daemons = cmp.Or(end.Killed, end.Daemons), ""
	}
}

func processesOf(daemons []keeper.Daemon) (processes []run.Process) {
	for _, d := range daemons {
		processes = append(processes, run.Process(d))
	}
	return processes
}

// launchError returns the error with which the kernel has refused a command that had a launcher. It is called
// with the outcome of settle. If the command was stopped first, it explains that in the output instead.
func (p *process) launchError(o *run.Outcome, out executor.Output) error {
	if p.launcher == nil {
		return nil
	}
	defer p.launcher.Close()
	if p.neverLoaded {
		out(executor.Stderr, []byte("belfry: the program did not start in time. It or its working directory is on a network share, which may be hanging\n"))
	}
	if o.State != run.StateFailed {
		return nil
	}
	return p.launcher.Err()
}

// killedFor returns the reason of the limit for which the kernel killed a process of the
// command, or "". The limit on processes kills nobody: it makes fork fail.
func (p *process) killedFor(status syscall.WaitStatus) string {
	switch {
	case p.cgroup.outOfMemory(), p.limits.outOfMemory():
		return executor.OutOfMemory(WithDefaults(p.attempt.Resources, p.options.Resources))
	case p.kills.explains(status, p.killsBefore):
		return executor.OutOfMemory(job.Resources{})
	case p.fileSize != nil && (p.fileSize.Seen || status.Signal() == syscall.SIGXFSZ):
		return run.ReasonFileTooLarge
	}
	return ""
}

// signalName returns the name of the signal that ended a process, or "" if none did.
func signalName(status syscall.WaitStatus) string {
	if !status.Signaled() {
		return ""
	}
	if name := unix.SignalName(status.Signal()); name != "" {
		return name
	}
	return status.Signal().String()
}

// usage returns the processor time and the peak memory, in bytes, of the tree. Without
// a cgroup, the time is that of the command and of the children that it waited for.
func (p *process) usage(end keeper.End) (cpu time.Duration, peak int64) {
	cpu, peak = end.CPU, p.memory.peak(end.PeakBytes)
	if p.cgroup == nil {
		return cpu, peak
	}
	if counted, ok := p.cgroup.cpuTime(); ok {
		cpu = counted
	}
	if counted, ok := p.cgroup.peakMemory(); ok {
		peak = counted
	}
	return cpu, peak
}
