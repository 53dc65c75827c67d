package testbed

import (
	"context"
	"errors"
	"net"
	"os"
	"strconv"
	"syscall"
	"time"

	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// Process is a process that can be attacked.
type Process struct {
	Name string
	// Host is nil if the process has no network of its own.
	Host *kafkatest.Host
	// Pid returns the ID of the latest process of that name.
	Pid func() int

	Kill, Terminate func() error
	Start           func(context.Context) error
}

// Gone reports whether the process has ended.
func (p *Process) Gone(context.Context) bool {
	_, err := os.Stat("/proc/" + strconv.Itoa(p.Pid()))
	return errors.Is(err, os.ErrNotExist)
}

// Attack says how a fault is caused and undone. Took is called while the fault lasts, and reports
// whether it had an effect.
type Attack struct {
	Do, Undo func(context.Context) error
	Took     func(context.Context) bool
}

// Kill sends SIGKILL, and later starts the process again.
func Kill(p *Process) Attack {
	return Attack{Do: func(context.Context) error { return p.Kill() }, Undo: p.Start, Took: p.Gone}
}

// Terminate sends SIGTERM, and later starts the process again.
func Terminate(p *Process) Attack {
	return Attack{Do: func(context.Context) error { return p.Terminate() }, Undo: p.Start, Took: p.Gone}
}

// Freeze stops the process. Its connections stay open.
func Freeze(p *Process) Attack {
	signal := func(s syscall.Signal) func(context.Context) error {
		return func(context.Context) error { return syscall.Kill(p.Pid(), s) }
	}
	return Attack{
		Do:   signal(syscall.SIGSTOP),
		Undo: signal(syscall.SIGCONT),
		Took: func(context.Context) bool { return site.Stopped(p.Pid()) },
	}
}

// Cut drops all packets from and to the host of the process.
func Cut(p *Process) Attack {
	return Attack{
		Do:   p.Host.Cut,
		Undo: p.Host.Join,
		Took: func(ctx context.Context) bool { return !Reachable(ctx, p.Host.Address) },
	}
}

// Reachable reports whether a host answers, if only that nobody listens there.
func Reachable(ctx context.Context, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address+":9")
	if err == nil {
		_ = conn.Close()
	}
	return err == nil || errors.Is(err, syscall.ECONNREFUSED)
}
