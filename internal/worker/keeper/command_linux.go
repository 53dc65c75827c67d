package keeper

import (
	"errors"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// command is one command of a keeper.
type command struct {
	id     uint64
	pid    int
	pidfd  *os.File
	at     time.Time
	began  int64 // in ticks of the boot clock, not after its process was born
	ending Ending
	// over says that its process has ended and the rest of its tree is being killed.
	// The keeper's lock guards it.
	over bool

	killed   chan struct{} // closed when its tree is to be killed
	killOnce sync.Once
	hurried  chan struct{} // gets a value if it is asked to end after its process has ended
	deadline *time.Timer   // nil if it has none; only serve uses it

	// mu excludes signals to its process and group while it is reaped: afterwards other
	// processes may get these numbers.
	mu               sync.Mutex
	stopping, reaped bool

	// seen holds the descendants that it had when it was asked to end.
	seeing sync.Mutex
	seen   map[int]bool
}

// fork makes the command's process, in a group of its own. The kernel kills that
// process if the keeper dies.
func (c *command) fork(m startMessage, files []int) error {
	pidfd := -1
	attr := &syscall.ProcAttr{
		Dir: m.dir, Env: m.env,
		Files: []uintptr{uintptr(files[0]), uintptr(files[1]), uintptr(files[2])},
		Sys: &syscall.SysProcAttr{
			Setpgid: true, Pdeathsig: unix.SIGKILL, Credential: m.credential, PidFD: &pidfd,
		},
	}
	if m.inCgroup {
		attr.Sys.UseCgroupFD, attr.Sys.CgroupFD = true, files[3]
	}
	var pid int
	if err := confine(files[len(files)-m.groups:], m.sealed, func() (err error) {
		pid, err = syscall.ForkExec(m.file, m.args, attr)
		return err
	}); err != nil {
		return err
	}
	c.at, c.pid = time.Now(), pid
	_ = unix.SetNonblock(pidfd, true) // else waiting for it would block a thread
	c.pidfd = os.NewFile(uintptr(pidfd), "process")
	return nil
}

// awaitEnd waits until the command's process has ended. It does not reap it, so that no
// other process can get its number or its group's.
func (c *command) awaitEnd() {
	raw, err := c.pidfd.SyscallConn()
	if err == nil {
		err = raw.Read(func(fd uintptr) bool { return ended(fd, unix.WNOHANG) })
	}
	if err != nil {
		ended(c.pidfd.Fd(), 0)
	}
}

// ended reports whether the process of a descriptor has ended.
func ended(pidfd uintptr, options int) bool {
	var info unix.Siginfo
	for {
		err := unix.Waitid(unix.P_PIDFD, int(pidfd), &info, unix.WEXITED|unix.WNOWAIT|options, nil)
		if !errors.Is(err, unix.EINTR) {
			return err != nil || info.Signo != 0
		}
	}
}

func hasEnded(pidfd *os.File) bool {
	raw, err := pidfd.SyscallConn()
	over := true
	if err == nil {
		err = raw.Control(func(fd uintptr) { over = ended(fd, unix.WNOHANG) })
	}
	return err != nil || over
}

// reap reaps the command's process and returns how it ended. Before that it kills the
// rest of the process group, unless the tree was asked to end.
func (c *command) reap() End {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.stopping {
		_ = syscall.Kill(-c.pid, unix.SIGKILL)
	}
	var status syscall.WaitStatus
	var usage syscall.Rusage
	for {
		_, err := syscall.Wait4(c.pid, &status, 0, &usage)
		if !errors.Is(err, unix.EINTR) {
			break
		}
	}
	c.reaped = true
	_ = c.pidfd.Close()
	return End{Status: status, Stopped: c.stopping, CPU: cpuOf(&usage), PeakBytes: peakOf(&usage)}
}

// endedByItself is called when the command's process has ended. It reports whether nobody had asked for that.
func (c *command) endedByItself() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	select {
	case <-c.killed:
		return false
	default:
		return !c.stopping
	}
}

func (c *command) kill() { c.killOnce.Do(func() { close(c.killed) }) }

func (c *command) see(pids []int) {
	c.seeing.Lock()
	defer c.seeing.Unlock()
	for _, pid := range pids {
		c.seen[pid] = true
	}
}

func (c *command) saw(pid int) bool {
	c.seeing.Lock()
	defer c.seeing.Unlock()
	return c.seen[pid]
}

func cpuOf(usage *syscall.Rusage) time.Duration {
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// peakOf returns the largest resident set, in bytes, of an ended process and of the
// children that it waited for, or 0 if the kernel's figure does not tell.
//
// At exec that figure starts from the peak of the process that forked, which is this
// one. Only a figure clearly above our own peak is the command's.
func peakOf(usage *syscall.Rusage) int64 {
	var own syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &own); err != nil {
		return 0
	}
	const slack = 1 << 10 // KiB; resident pages are counted loosely
	if usage.Maxrss <= own.Maxrss+own.Maxrss/4+slack {
		return 0
	}
	return int64(usage.Maxrss) << 10 //nolint:unconvert // it is an int32 on 32-bit ARM
}

func errnoOf(err error) syscall.Errno {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno
	}
	return unix.EIO
}
