package keeper

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sys/unix"
)

const (
	// helloWithin is how long a keeper may take until it is ready, and how long a
	// command waits for a keeper.
	helloWithin = 10 * time.Second
	// firstTries is how often Start tries to start a keeper.
	firstTries = 3
	// firstWait and mostWait bound the wait before a keeper that died is replaced.
	// The wait starts again at firstWait if that keeper had lived longer than
	// mostWait.
	firstWait = 100 * time.Millisecond
	mostWait  = 30 * time.Second
)

// errNoKeeper is the error of a command that waited too long for a keeper.
var errNoKeeper = errors.New("the worker's process supervisor (keeper) died and has not restarted yet. See the worker's log")

// Client starts commands through a keeper. It is safe for concurrent use.
type Client struct {
	o       Options
	metrics *metrics
	last    atomic.Uint64 // the number of the latest command
	ended   chan error    // closed when the client has ended
	closing chan struct{}
	once    sync.Once

	mu sync.Mutex
	// current is the present keeper, nil while there is none. changed is closed when current
	// changes.
	current   *instance
	changed   chan struct{}
	inherited inheritMessage
	onDeath   []byte
}

// Start starts a keeper. Before that it kills the processes that an earlier keeper of the
// same name left running.
func Start(o Options) (*Client, error) {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Registry == nil {
		o.Registry = prometheus.NewRegistry()
	}
	o.Name = url.PathEscape(o.Name)
	if err := Seal(); err != nil {
		return nil, err
	}
	if n := sweepName(o.Name); n > 0 {
		o.Log.Warn("killed processes that an earlier worker of this name had left running", "processes", n)
	}
	l, err := launch(o)
	for tries := 1; err != nil && tries < firstTries; tries++ {
		l, err = launch(o)
	}
	if err != nil {
		return nil, fmt.Errorf("starting a keeper: %w", err)
	}
	c := &Client{
		o: o, metrics: newMetrics(o.Registry), current: l,
		ended: make(chan error, 1), closing: make(chan struct{}), changed: make(chan struct{}),
	}
	go c.supervise(l)
	return c, nil
}

// Command starts a command. If the kernel refuses to start it, the error is a
// syscall.Errno.
func (c *Client) Command(ctx context.Context, s Spec) (*Process, error) {
	wait, stop := context.WithTimeoutCause(ctx, helloWithin, errNoKeeper)
	defer stop()
	var l *instance
	for {
		var err error
		if l, err = c.await(wait, l); err != nil {
			return nil, err
		}
		p := &Process{id: c.last.Add(1), order: l.order, ended: make(chan End, 1)}
		if err = l.start(p, s); !errors.Is(err, errGone) {
			return p, err
		}
	}
}

// await waits until there is a keeper other than gone.
func (c *Client) await(ctx context.Context, gone *instance) (*instance, error) {
	for {
		c.mu.Lock()
		l, changed := c.current, c.changed
		c.mu.Unlock()
		switch {
		case c.isClosing():
			return nil, ErrClosed
		case l != nil && l != gone:
			return l, nil
		}
		select {
		case <-changed:
		case <-c.closing:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// Inherit names what the keeper removes if this worker is killed: its cgroups, on each of which
// it must hold a lock (flock), and all folders whose paths begin with one of folderPrefixes.
func (c *Client) Inherit(cgroups, folderPrefixes []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inherited = inheritMessage{cgroups, folderPrefixes}
	if c.current != nil {
		c.current.inherit(c.inherited)
	}
}

// SetDeathMessage replaces the worker's death message, which the keeper passes to its DeathHandler. An empty one revokes
// it, and so does Close. Other processes of this user cannot read it.
func (c *Client) SetDeathMessage(message []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.onDeath = message
	if c.current != nil {
		c.current.setDeathMessage(message)
	}
}

func (c *Client) set(l *instance) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.current = l
	if l != nil {
		l.inherit(c.inherited)
		l.setDeathMessage(c.onDeath)
	}
	close(c.changed)
	c.changed = make(chan struct{})
}

// Close ends the keeper, and with it whatever it still has running.
func (c *Client) Close() error {
	c.once.Do(func() {
		close(c.closing)
		c.SetDeathMessage(nil)
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.current != nil {
			c.current.conn.close()
		}
	})
	return <-c.ended
}

func (c *Client) isClosing() bool {
	select {
	case <-c.closing:
		return true
	default:
		return false
	}
}

// supervise follows one keeper after the other.
func (c *Client) supervise(l *instance) {
	defer close(c.ended)
	if os.Getpid() == 1 {
		defer reapOrphans()()
	}
	for wait := firstWait; l != nil; {
		born := time.Now()
		l.follow()
		c.set(nil)
		err := l.await()
		if c.isClosing() {
			l.lose(ErrClosed)
			c.ended <- err
			return
		}
		c.metrics.deaths.Inc()
		swept := l.sweep()
		c.o.Log.Error("the process supervisor (keeper) died. Its commands are killed and their runs are marked as lost",
			"commands", len(l.lost()), "left_running", swept, "error", err)
		l.lose(ErrLost)
		if time.Since(born) > mostWait {
			wait = firstWait
		}
		l, wait = c.restart(wait)
	}
}

// restart starts another keeper, after a wait; nil if the client closes. It
// returns the wait before the next.
func (c *Client) restart(wait time.Duration) (*instance, time.Duration) {
	for {
		timer := time.NewTimer(wait)
		select {
		case <-timer.C:
		case <-c.closing:
			timer.Stop()
			return nil, wait
		}
		wait = min(2*wait, mostWait)
		l, err := launch(c.o)
		if err == nil {
			c.set(l)
			if c.isClosing() {
				l.conn.close() // Close did not see it
			}
			return l, wait
		}
		c.o.Log.Error("cannot start the process supervisor (keeper). Commands wait until it starts", "error", err, "again_in", wait)
	}
}

// newMark tells the processes of one keeper from those of all others.
func newMark(name string) string { return name + "." + rand.Text()[:12] }

// launch starts a keeper's process and waits until it is ready.
func launch(o Options) (*instance, error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("making a socket: %w", err)
	}
	theirs := os.NewFile(uintptr(fds[1]), "keeper")
	own, err := newConnection(os.NewFile(uintptr(fds[0]), "keeper"))
	if err != nil {
		return nil, errors.Join(err, theirs.Close())
	}
	mark := newMark(o.Name)
	p, err := startKeeper(o.Argv, mark, theirs)
	if err := errors.Join(err, theirs.Close()); err != nil {
		own.close()
		return nil, err
	}
	l := &instance{
		mark: mark, conn: own, host: p, pending: make(chan struct{}, maxPending),
		running: map[uint64]*Process{}, waiting: map[uint64]chan error{},
	}
	if err := l.hello(); err != nil {
		own.close()
		_ = p.Kill() // it may be stuck before it sees its end
		return nil, errors.Join(err, l.await())
	}
	return l, nil
}

// startKeeper runs this program again, whatever became of its file. The
// session of its own keeps the terminal's signals from it and its commands;
// its environment only says which certificates to trust, for the death message.
func startKeeper(argv []string, mark string, socket *os.File) (*os.Process, error) {
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err != nil {
		return nil, fmt.Errorf("starting a process: %w", err)
	}
	env := slices.DeleteFunc(os.Environ(), func(v string) bool {
		return !strings.HasPrefix(v, "SSL_CERT_FILE=") && !strings.HasPrefix(v, "SSL_CERT_DIR=")
	})
	p, err := os.StartProcess("/proc/self/exe", append(append([]string(nil), argv...), mark), &os.ProcAttr{
		Env:   env,
		Files: []*os.File{null, null, os.Stderr, socket},
		Sys:   &syscall.SysProcAttr{Setsid: true},
	})
	if err := errors.Join(err, null.Close()); err != nil {
		return nil, fmt.Errorf("starting a process: %w", err)
	}
	return p, nil
}

// Signalled returns when the keeper last got SIGTERM, or zero. It has a session of its own, so the
// sender means all processes, as when a host or a unit shuts down.
func (c *Client) Signalled() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current == nil || c.current.signalled.Load() == nil {
		return time.Time{}
	}
	return *c.current.signalled.Load()
}
