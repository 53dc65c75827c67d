//go:build linux

package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/worker/executor/lookup"
	"github.com/belfry-cron/belfry/internal/worker/executor/microvm/wire"
)

// process is the command.
type process struct {
	command        *wire.Command
	pid            int
	stdout, stderr *os.File
	asked          atomic.Bool // Terminate or Kill came
	overLimit      atomic.Bool // it was killed for its memory
}

// start makes the machine what the command needs and starts it. The error is
// for the job's author.
func start(c *wire.Command) (*process, error) {
	now := unix.NsecToTimeval(c.Now.UnixNano())
	if err := unix.Settimeofday(&now); err != nil {
		return nil, fmt.Errorf("setting the clock of the virtual machine: %w", err)
	}
	if c.Image {
		if err := enterImage(c.ScratchBytes); err != nil {
			return nil, fmt.Errorf("%s: %w", wire.Unprepared, err)
		}
	}
	if err := furnish(c.ScratchBytes); err != nil {
		return nil, fmt.Errorf("%s: %w", wire.Unprepared, err)
	}
	if err := createFiles(c); err != nil {
		return nil, fmt.Errorf("creating the folder of $BELFRY_OUTPUT: %w", err)
	}
	who, err := findAccount(c.User, c.Group)
	if err != nil {
		return nil, err
	}
	attr := &syscall.ProcAttr{Env: c.Env, Sys: &syscall.SysProcAttr{Setsid: true, Credential: who.credential}}
	attr.Env = withAccount(attr.Env, who.name, who.home)
	attr.Dir = c.Dir
	switch {
	case attr.Dir == "" || attr.Dir == "~" || attr.Dir == "~/":
		attr.Dir = lookup.Home(who.home)
	case strings.HasPrefix(attr.Dir, "~/"):
		attr.Dir = path.Join("/", who.home, attr.Dir[1:])
	}
	if attr.Dir, err = lookup.Directory(attr.Dir); err != nil {
		return nil, err
	}
	file, err := lookup.Program(c.Args, attr.Env, attr.Dir, nil)
	if err != nil {
		return nil, err
	}
	memory, err := bound(c, attr.Sys)
	if err != nil {
		return nil, fmt.Errorf("limiting the command, for which the guest's kernel needs the cgroup controllers memory and pids: %w", err)
	}
	p, err := launch(c, file, attr)
	if err == nil && memory != nil {
		go memory.enforce(p)
	}
	return p, err
}

// withAccount adds the variables of an account that env does not set.
func withAccount(env []string, user, home string) []string {
	own := []string{"HOME=" + home}
	if user != "" {
		own = append(own, "USER="+user, "LOGNAME="+user)
	}
	for _, entry := range own {
		name, _, _ := strings.Cut(entry, "=")
		set := false
		for _, e := range env {
			set = set || strings.HasPrefix(e, name+"=")
		}
		if !set {
			env = append(env, entry)
		}
	}
	return env
}

// launch starts file with pipes for its output.
func launch(c *wire.Command, file string, attr *syscall.ProcAttr) (*process, error) {
	stdin, err := input(c.Stdin)
	if err != nil {
		return nil, err
	}
	stdout, outEnd, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	stderr, errEnd, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	// Any user may then open /dev/stdout and the like.
	if err := errors.Join(stdin.Chmod(0o666), outEnd.Chmod(0o666), errEnd.Chmod(0o666)); err != nil {
		return nil, err
	}
	attr.Files = []uintptr{stdin.Fd(), outEnd.Fd(), errEnd.Fd()}
	pid, err := syscall.ForkExec(file, c.Args, attr)
	for _, f := range []*os.File{stdin, outEnd, errEnd} {
		_ = f.Close()
	}
	if err != nil {
		return nil, lookup.Explain(file, c.User, err)
	}
	return &process{command: c, pid: pid, stdout: stdout, stderr: stderr}, nil
}

// input returns a file from which text is read.
func input(text string) (*os.File, error) {
	if text == "" {
		return os.Open(os.DevNull)
	}
	read, write, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	go func() {
		_, _ = io.WriteString(write, text) // a command need not read it all
		_ = write.Close()
	}()
	return read, nil
}

// obey does what the worker orders until that is gone, which ends the machine.
func (p *process) obey(conn *wire.Conn) {
	for {
		frame, err := conn.Read()
		if err != nil {
			_ = unix.Reboot(unix.LINUX_REBOOT_CMD_RESTART)
			return
		}
		p.asked.Store(true)
		if frame.Kind == wire.Kill {
			_ = unix.Kill(-1, unix.SIGKILL) // all but this process
			continue
		}
		_ = unix.Kill(-1, cmp.Or(unix.Signal(p.command.StopSignal), unix.SIGTERM))
		_ = unix.Kill(-1, unix.SIGCONT) // the stopped too shall hear it
	}
}

// attend passes the command's output on and waits until none of its processes
// is left. What outlives the command itself is stopped, unless all were asked to
// end: then it has until Kill.
func (p *process) attend(conn *wire.Conn) wire.End {
	var output sync.WaitGroup
	output.Go(func() { copyOut(conn, wire.Stdout, p.stdout) })
	output.Go(func() { copyOut(conn, wire.Stderr, p.stderr) })
	ended := make(chan struct{})
	output.Go(func() { sendHeartbeats(conn, ended) })
	var end wire.End
	var killed string
	for {
		var status unix.WaitStatus
		var used unix.Rusage
		pid, err := unix.Wait4(-1, &status, 0, &used)
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if err != nil { // ECHILD: nobody is left
			break
		}
		end.CPU += time.Duration(used.Utime.Nano() + used.Stime.Nano())
		if pid == p.pid {
			end.Status, end.Stopped = uint32(status), p.asked.Load()
			if !end.Stopped {
				output.Go(func() { killed = p.stopLeftovers() })
			}
		}
	}
	close(ended)
	output.Wait()
	end.Killed, end.PeakBytes = killed, peakMemory()
	end.OutOfMemory = p.overLimit.Load() || outOfMemory()
	return end
}

// sendHeartbeats lets the worker tell a silent command from a machine that has halted.
func sendHeartbeats(conn *wire.Conn, ended <-chan struct{}) {
	for conn.Write(wire.Alive, nil) == nil {
		select {
		case <-ended:
			return
		case <-time.After(2 * time.Second):
		}
	}
}

func copyOut(conn *wire.Conn, kind wire.Kind, from *os.File) {
	buf := make([]byte, wire.MaxToWorker)
	for {
		n, err := from.Read(buf)
		if n > 0 {
			if conn.Write(kind, buf[:n]) != nil {
				return // obey notices too
			}
		}
		if err != nil {
			return
		}
	}
}

// outOfMemory reports whether the kernel has killed a process for want of
// memory.
func outOfMemory() bool {
	text, _ := os.ReadFile("/proc/vmstat")
	return counter(string(text), "oom_kill") > 0
}
