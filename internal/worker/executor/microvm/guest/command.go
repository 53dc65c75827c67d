//go:build linux

package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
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
	pid            int
	stdout, stderr *os.File
	asked          atomic.Bool // Terminate or Kill came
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
			return nil, fmt.Errorf("preparing the virtual machine: %w", err)
		}
	}
	if err := furnish(c.ScratchBytes); err != nil {
		return nil, fmt.Errorf("preparing the virtual machine: %w", err)
	}
	if c.OutputFile != "" {
		if err := createOutputFile(c.OutputFile); err != nil {
			return nil, fmt.Errorf("creating $BELFRY_OUTPUT: %w", err)
		}
	}
	who, err := findAccount(c.User, c.Group)
	if err != nil {
		return nil, err
	}
	attr := &syscall.ProcAttr{Env: c.Env, Sys: &syscall.SysProcAttr{Setsid: true, Credential: who.credential}}
	attr.Env = withAccount(attr.Env, who.name, who.home)
	attr.Dir = c.Dir
	if attr.Dir == "" || attr.Dir == "~" {
		attr.Dir = lookup.Home(who.home)
	}
	if attr.Dir, err = lookup.Directory(attr.Dir); err != nil {
		return nil, err
	}
	file, err := lookup.Program(c.Args, attr.Env, attr.Dir)
	if err != nil {
		return nil, err
	}
	if err := bound(c.Pids, attr.Sys); err != nil {
		return nil, fmt.Errorf("limiting the command's processes: %w", err)
	}
	return launch(c, file, attr)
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

// bound has the command begin in a cgroup with at most so many processes.
func bound(pids int, attr *syscall.SysProcAttr) error {
	if pids == 0 {
		return nil
	}
	const root = "/sys/fs/cgroup"
	const run = root + "/run"
	if err := unix.Mount("cgroup", root, "cgroup2", 0, ""); err != nil {
		return err
	}
	err := errors.Join(
		os.WriteFile(root+"/cgroup.subtree_control", []byte("+pids"), 0),
		os.Mkdir(run, 0o755),
		os.WriteFile(run+"/pids.max", []byte(strconv.Itoa(pids)), 0),
	)
	if err != nil {
		return err
	}
	attr.UseCgroupFD = true
	attr.CgroupFD, err = unix.Open(run, unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	return err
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
	attr.Files = []uintptr{stdin.Fd(), outEnd.Fd(), errEnd.Fd()}
	pid, err := syscall.ForkExec(file, c.Args, attr)
	for _, f := range []*os.File{stdin, outEnd, errEnd} {
		_ = f.Close()
	}
	if err != nil {
		return nil, lookup.Explain(file, c.User, err)
	}
	return &process{pid: pid, stdout: stdout, stderr: stderr}, nil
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
		_ = unix.Kill(-1, unix.SIGTERM)
		_ = unix.Kill(-1, unix.SIGCONT) // the stopped too shall hear it
	}
}

// attend passes the command's output on and waits until none of its processes
// is left. What outlives the command itself is killed, unless all were asked to
// end: then it has until Kill.
func (p *process) attend(conn *wire.Conn) wire.End {
	var output sync.WaitGroup
	output.Go(func() { copyOut(conn, wire.Stdout, p.stdout) })
	output.Go(func() { copyOut(conn, wire.Stderr, p.stderr) })
	var end wire.End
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
		end.PeakBytes = max(end.PeakBytes, used.Maxrss<<10)
		if pid == p.pid {
			end.Status, end.Stopped = uint32(status), p.asked.Load()
			if !end.Stopped {
				_ = unix.Kill(-1, unix.SIGKILL)
			}
		}
	}
	output.Wait()
	end.OutOfMemory = outOfMemory()
	return end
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
	text, err := os.ReadFile("/proc/vmstat")
	if err != nil {
		return false
	}
	for line := range bytes.Lines(text) {
		if count, ok := bytes.CutPrefix(line, []byte("oom_kill ")); ok {
			return string(bytes.TrimSpace(count)) != "0"
		}
	}
	return false
}
