package shim

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// contactEvery is how often a worker tells its shims of its contact with Kafka.
const contactEvery = time.Second

// shimFile is the descriptor of the first worker's socket in a shim.
const shimFile = 3

// Session is a worker's connection to a shim.
type Session struct {
	// Memo is that of the Spec.
	Memo []byte

	shim *connection
	mu   sync.Mutex // guards line.out
}

// Start starts a shim, which executes the command of s. argv are the arguments with which
// this program calls Main.
func Start(argv []string, s Spec) (*Session, error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("making a socket: %w", err)
	}
	ours, theirs := os.NewFile(uintptr(fds[0]), "shim"), os.NewFile(uintptr(fds[1]), "shim")
	conn, err := net.FileConn(ours)
	if err := errors.Join(err, ours.Close()); err != nil {
		return nil, errors.Join(err, theirs.Close())
	}
	p, err := launch(argv, theirs)
	if err := errors.Join(err, theirs.Close()); err != nil {
		return nil, errors.Join(fmt.Errorf("starting a shim: %w", err), conn.Close())
	}
	go func() { _, _ = p.Wait() }()
	session := &Session{Memo: s.Memo, shim: newConnection(conn)}
	return session, session.send(order{Spec: &s})
}

// launch runs this program as a shim. A session of its own keeps the terminal's signals
// from it.
func launch(argv []string, socket *os.File) (*os.Process, error) {
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	defer func() { _ = null.Close() }()
	stderr := os.Stderr
	if info, err := stderr.Stat(); err != nil || info.Mode()&(os.ModeCharDevice|os.ModeNamedPipe) != 0 {
		stderr = null // the reader of a terminal or a pipe would wait for the shim, which outlives the worker
	}
	return os.StartProcess("/proc/self/exe", argv, &os.ProcAttr{
		Files: []*os.File{null, null, stderr, socket},
		Sys:   &syscall.SysProcAttr{Setsid: true},
	})
}

// Exists reports whether a worker has a shim, without connecting to it.
func Exists(o Owner) (bool, error) {
	names, err := listening(o)
	return len(names) > 0, err
}

// Find connects to the shims that earlier processes of a worker have left.
func Find(o Owner) ([]*Session, error) {
	names, err := listening(o)
	if err != nil {
		return nil, err
	}
	var found []*Session
	for _, name := range names {
		conn, err := net.Dial("unix", name)
		if err != nil {
			continue // it has ended
		}
		s := &Session{shim: newConnection(conn)}
		var first report
		if err := errors.Join(sameUser(conn), conn.SetReadDeadline(time.Now().Add(contactEvery)), s.shim.in.Decode(&first),
			conn.SetReadDeadline(time.Time{})); err != nil || first.Memo == nil {
			_ = conn.Close()
			continue
		}
		s.Memo = first.Memo
		found = append(found, s)
	}
	return found, nil
}

func (s *Session) send(o order) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.shim.out.Encode(o)
}

// Attend follows the command to its end and passes its output to take, which calls taken
// once the chunk is in Kafka. contact returns how long ago Kafka last answered this worker.
// When ctx is cancelled, the command is ended. If the cause is ErrLeft, or a later process of
// the worker attends the command, it goes on without this one.
func (s *Session) Attend(ctx context.Context, contact func() time.Duration, take func(chunk run.Output, taken func())) (run.Outcome, error) {
	ended := make(chan struct{})
	defer close(ended)
	go s.keepAlive(ctx, ended, contact)
	for {
		var r report
		if err := s.shim.in.Decode(&r); err != nil {
			if errors.Is(context.Cause(ctx), ErrLeft) {
				return run.Outcome{}, ErrLeft
			}
			return run.Outcome{}, fmt.Errorf("the command's supervisor process (shim) exited: %w", err)
		}
		switch {
		case r.Replaced:
			_ = s.shim.conn.Close()
			return run.Outcome{}, ErrLeft
		case r.End != nil:
			return *r.End, nil
		case r.Chunk != nil:
			next := r.Chunk.Seq + 1
			take(*r.Chunk, func() { _ = s.send(order{Taken: next}) })
		}
	}
}

// keepAlive tells the shim of this worker's contact with Kafka until the command has ended, and
// when it is to end. A message that cannot be sent needs no answer: Attend notices that the
// shim has gone.
func (s *Session) keepAlive(ctx context.Context, ended <-chan struct{}, contact func() time.Duration) {
	tick := time.NewTicker(contactEvery)
	defer tick.Stop()
	stopped := ctx.Done()
	for {
		age := max(contact(), 1) // gob leaves out a zero
		_ = s.send(order{Contact: &age})
		select {
		case <-ended:
			return
		case <-tick.C:
		case <-stopped:
			stopped = nil
			if why := context.Cause(ctx); errors.Is(why, ErrLeft) {
				_ = s.shim.conn.Close()
			} else {
				_ = s.send(order{End: why.Error()})
			}
		}
	}
}

// Settle says that Kafka knows how the command ended. The shim ends then.
func (s *Session) Settle() {
	_ = s.send(order{Settled: true})
	_ = s.shim.conn.Close()
}
