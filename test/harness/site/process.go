package site

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/belfry-cron/belfry/test/harness/platform"
)

// Site runs belfry as processes on this host.
type Site struct {
	Bin string
	Env []string
	Dir string
	// Binaries contains programs for some members, by name, such as an earlier
	// release. All others use Bin.
	Binaries map[string]string
	// Wrappers contains, by member, the words before its command line: programs that set
	// up its surroundings and then become the member.
	Wrappers map[string][]string
	// Nice is the niceness of members and their commands. Values below zero
	// need root and give them priority over all other processes.
	Nice int

	once   sync.Once
	starts chan func()

	mu   sync.Mutex
	all  []*Process
	pids map[int]string
}

// Process is a running member.
type Process struct {
	Name string

	cmd  *exec.Cmd
	done chan struct{}
}

// Run runs belfry and returns its output.
func (s *Site) Run(ctx context.Context, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, s.Bin, args...)
	cmd.Env = s.Env
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil {
		return out.String(), fmt.Errorf("belfry %s: %w\n%s%s", strings.Join(args, " "), err, out.String(), errs.String())
	}
	return out.String(), nil
}

// Start starts a member and appends its output to NAME.log. The kernel ends the
// member together with this program.
func (s *Site) Start(name string, args ...string) (*Process, error) {
	return s.launch(name, append(slices.Clone(args), "--name", name))
}

// StartProgram starts a program of Binaries in the same way, with just these arguments.
func (s *Site) StartProgram(name string, args ...string) (*Process, error) {
	return s.launch(name, args)
}

// Up starts `belfry up` in the same way, with its output in up.log.
func (s *Site) Up(args ...string) (*Process, error) {
	return s.launch("up", append([]string{"up"}, args...))
}

// Try starts `belfry try` in the same way, with its output in try.log.
func (s *Site) Try(args ...string) (*Process, error) {
	return s.launch("try", append([]string{"try"}, args...))
}

func (s *Site) launch(name string, args []string) (*Process, error) {
	logs, err := os.OpenFile(filepath.Join(s.Dir, name+".log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	defer func() { _ = logs.Close() }() // the process has its own descriptor
	args = append([]string{cmp.Or(s.Binaries[name], s.Bin)}, args...)
	if s.Nice != 0 {
		args = append([]string{"nice", "-n", strconv.Itoa(s.Nice)}, args...)
	}
	args = slices.Concat(s.Wrappers[name], args)
	cmd := exec.Command(args[0], args[1:]...)
	// Commands write into folders of the current user, which may be root.
	cmd.Env, cmd.Stdout, cmd.Stderr = append(slices.Clone(s.Env), "BELFRY_ALLOW_ROOT=true"), logs, logs
	cmd.SysProcAttr = platform.DieWithParent(&syscall.SysProcAttr{Setpgid: true})
	if err := s.onThread(cmd.Start); err != nil {
		return nil, fmt.Errorf("starting %s: %w", name, err)
	}
	p := &Process{Name: name, cmd: cmd, done: make(chan struct{})}
	go func() {
		defer close(p.done)
		_ = cmd.Wait() // the log shows how it ended
	}()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pids == nil {
		s.pids = map[int]string{}
	}
	s.pids[cmd.Process.Pid] = name
	s.all = append(s.all, p)
	return p, nil
}

// onThread calls f on a thread that lives as long as the program. The kernel
// ends a process when the thread that started it ends.
func (s *Site) onThread(f func() error) error {
	s.once.Do(func() {
		s.starts = make(chan func())
		go func() {
			runtime.LockOSThread()
			for start := range s.starts {
				start()
			}
		}()
	})
	err := make(chan error)
	s.starts <- func() { err <- f() }
	return <-err
}

// Names returns the member of each process ID, including those that have ended.
func (s *Site) Names() map[int]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.pids)
}

// Stop kills all processes.
func (s *Site) Stop() {
	s.mu.Lock()
	all := s.all
	s.all = nil
	s.mu.Unlock()
	for _, p := range all {
		p.Kill()
	}
}

// Pid is the process ID.
func (p *Process) Pid() int { return p.cmd.Process.Pid }

// Alive reports whether the process is running.
func (p *Process) Alive() bool {
	select {
	case <-p.done:
		return false
	default:
		return true
	}
}

// ExitCode waits for the end of the process and returns its exit code, or -1
// after a signal.
func (p *Process) ExitCode() int {
	<-p.done
	return p.cmd.ProcessState.ExitCode()
}

// Kill kills the process with SIGKILL and waits for its end.
func (p *Process) Kill() {
	_ = p.cmd.Process.Kill() // an error means that it has ended
	<-p.done
}

// Freeze stops the process with SIGSTOP.
func (p *Process) Freeze() error { return p.cmd.Process.Signal(syscall.SIGSTOP) }

// Thaw ends a Freeze.
func (p *Process) Thaw() error { return p.cmd.Process.Signal(syscall.SIGCONT) }

// Frozen reports whether the process is stopped according to the kernel.
func (p *Process) Frozen() bool { return Stopped(p.cmd.Process.Pid) }

// Stopped reports whether a process is stopped according to the kernel.
func Stopped(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return false
	}
	_, rest, _ := bytes.Cut(stat, []byte(") "))
	return bytes.HasPrefix(rest, []byte("T"))
}

// Leave stops the process with SIGTERM. If it has not ended after limit, Leave
// kills it and returns an error.
func (p *Process) Leave(limit time.Duration) error {
	if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil && p.Alive() {
		return err
	}
	select {
	case <-p.done:
		return nil
	case <-time.After(limit):
		p.Kill()
		return fmt.Errorf("%s had not left after %s", p.Name, limit)
	}
}
