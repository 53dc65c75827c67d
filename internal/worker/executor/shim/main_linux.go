package shim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/exec"
	"github.com/belfry-cron/belfry/internal/worker/outputlog"
	"github.com/belfry-cron/belfry/internal/worker/secret"
)

const (
	// silentAfter is the silence after which a worker that is connected counts as frozen.
	silentAfter = 3 * contactEvery
	// endWait is how long after the last contact a shim without a worker keeps the end of the
	// command, unless Spec.Alone is longer. By then a shard has long given up a run that can move.
	endWait = time.Minute
	// lookEvery is how often a shim looks at the clock.
	lookEvery = 250 * time.Millisecond
)

// shim is the state of a shim process.
type shim struct {
	spec Spec

	mu sync.Mutex
	// chunks holds the output from number first on. changed is closed when chunks or end
	// change.
	chunks  []run.Output
	first   int
	end     *run.Outcome
	changed chan struct{}
	// attends is the line of the latest worker. heard is when it last spoke, zero if it has
	// gone. contact is when Kafka had last answered it.
	attends        *connection
	heard, contact time.Time
	connections    int // to workers, also those that do not attend the command yet

	stop    context.CancelCauseFunc // ends the command
	restore chan struct{}           // tells the executor that a later worker attends
	settled chan struct{}           // closed when Kafka knows the end
	once    sync.Once
}

// Main runs a shim until the command has ended and a worker has taken its end. It returns
// the exit code.
func Main(args []string, stderr io.Writer) int {
	if len(args) > 0 {
		_, _ = fmt.Fprintln(stderr, "belfry: the shim is an internal process that workers start. Do not run it by hand")
		return 2
	}
	// The terminal's signals and those for the worker are not for the command.
	signal.Notify(make(chan os.Signal, 1), unix.SIGTERM, unix.SIGINT, unix.SIGHUP, unix.SIGQUIT, unix.SIGPIPE)
	// The shim shares its standard error with the worker, whose reader may stall.
	format := func(w io.Writer) slog.Handler {
		return slog.NewTextHandler(w, &slog.HandlerOptions{Level: slog.LevelWarn})
	}
	queue := outputlog.New(stderr, format)
	defer func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		queue.Flush(ctx)
	}()
	if err := serveShim(slog.New(format(queue))); err != nil {
		_, _ = fmt.Fprintln(queue, "belfry: shim:", err)
		return 1
	}
	return 0
}

func serveShim(log *slog.Logger) error {
	conn, err := net.FileConn(os.NewFile(shimFile, "worker"))
	if err != nil {
		return fmt.Errorf("descriptor 3 is not the socket of a worker: %w", err)
	}
	l := newConnection(conn)
	var first order
	if err := l.in.Decode(&first); err != nil || first.Spec == nil {
		return errors.New("the worker exited before sending the command")
	}
	if len(first.Spec.Attempt.SecretValues) > 0 { // keep them out of core dumps, and from other processes of this user
		if err := unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0); err != nil {
			return fmt.Errorf("locking this process's memory: %w", err)
		}
	}
	s := &shim{
		spec: *first.Spec, changed: make(chan struct{}), restore: make(chan struct{}, 1), settled: make(chan struct{}),
		attends: l, heard: time.Now(), contact: time.Now(),
	}
	doors, err := net.Listen("unix", address(s.spec.Owner, s.spec.Name))
	if err != nil {
		return fmt.Errorf("waiting for later workers: %w", err)
	}
	defer func() { _ = doors.Close() }()
	ctx, stop := context.WithCancelCause(context.Background())
	s.stop = stop
	go s.serve(l)
	go s.accept(doors)
	go s.execute(ctx, log)
	s.watch()
	return nil
}

// accept connects later workers.
func (s *shim) accept(doors net.Listener) {
	for {
		conn, err := doors.Accept()
		if err != nil {
			return
		}
		if sameUser(conn) != nil {
			_ = conn.Close()
			continue
		}
		l := newConnection(conn)
		if l.out.Encode(report{Memo: s.spec.Memo}) == nil {
			go s.serve(l)
		}
	}
}

// serve serves one worker until it has gone.
func (s *shim) serve(l *connection) {
	gone := make(chan struct{})
	defer close(gone)
	s.mu.Lock()
	s.connections++
	s.mu.Unlock()
	defer s.leave(l)
	go s.report(l, gone)
	for {
		var o order
		if err := l.in.Decode(&o); err != nil {
			return
		}
		switch {
		case o.Taken > 0: // the output is in Kafka, even if a later worker has replaced this one
			s.drop(o.Taken)
		case closed(l.replaced): // what it says does not count any more
		case o.Contact != nil:
			s.noteContact(l, time.Now(), *o.Contact)
		case o.End != "":
			s.stop(errors.New(o.End))
		case o.Settled:
			s.once.Do(func() { close(s.settled) })
		}
	}
}

// report sends a worker the output that Kafka does not have yet, and then the end.
func (s *shim) report(l *connection, gone <-chan struct{}) {
	for next := 0; ; {
		s.mu.Lock()
		next = max(next, s.first)
		fresh, end, changed := s.chunks[next-s.first:], s.end, s.changed
		s.mu.Unlock()
		for i := range fresh {
			if l.out.Encode(report{Chunk: &fresh[i]}) != nil {
				return
			}
			next++
		}
		if end != nil {
			_ = l.out.Encode(report{End: end})
			return
		}
		select {
		case <-changed:
		case <-l.replaced:
			_ = l.out.Encode(report{Replaced: true})
			return
		case <-gone:
			return
		}
	}
}

// leave notes that a worker has gone.
func (s *shim) leave(l *connection) {
	_ = l.conn.Close()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.connections--
	if s.attends == l {
		s.heard = time.Time{}
	}
}

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// noteContact notes that a worker lives. The latest one that has connected replaces the others.
func (s *shim) noteContact(l *connection, now time.Time, contact time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if closed(l.replaced) { // a later worker came between the caller's check and the lock
		return
	}
	if s.attends != l {
		if s.attends != nil {
			close(s.attends.replaced)
		}
		s.attends = l
		select {
		case s.restore <- struct{}{}:
		default: // one is pending
		}
	}
	s.heard = now
	if at := now.Add(-contact); at.After(s.contact) {
		s.contact = at
	}
}

// drop forgets the chunks below a number.
func (s *shim) drop(taken int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := min(taken-s.first, len(s.chunks)); n > 0 {
		s.chunks, s.first = append([]run.Output(nil), s.chunks[n:]...), s.first+n
	}
}

// change changes what reports read, and wakes them.
func (s *shim) change(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
	close(s.changed)
	s.changed = make(chan struct{})
}

// execute runs the command.
func (s *shim) execute(ctx context.Context, log *slog.Logger) {
	e := exec.New(exec.Options{
		Name: s.spec.Owner.Worker + "+" + hashed(s.spec.Name), Keeper: s.spec.Keeper, Cgroup: true, Restore: s.restore, Log: log,
		Resources: s.spec.Resources, RequireLimits: s.spec.RequireLimits, DropRoot: s.spec.DropRoot, Sealed: s.spec.Sealed,
		MayBeStopping: func() bool { return true }, // a shim may hear of it after its command
	})
	stream := executor.NewStream(s.spec.Attempt.OutputLimits(), func(chunk run.Output) {
		s.change(func() { s.chunks = append(s.chunks, chunk) })
	})
	mask := secret.NewMask(s.spec.Attempt.SecretValues, stream.Output)
	end := e.Run(ctx, s.spec.Attempt, mask.Output)
	mask.Close()
	if end.Reason == run.ReasonWorkerLost { // nobody cancelled it
		end.State = run.StateLost
	}
	stream.Close(&end)
	if err := e.Close(); err != nil {
		log.Warn("cannot clean up completely during shutdown, so containers or other resources of jobs may be left behind", "error", err)
	}
	s.change(func() { s.end = &end })
}

// watch ends the command if no worker attends it for too long, and returns when the shim is
// not needed any more. After SIGTERM, it keeps a result only for endWait, so that it holds up no shutdown.
func (s *shim) watch() {
	terminated := make(chan os.Signal, 1)
	signal.Notify(terminated, unix.SIGTERM)
	keepEnd := max(endWait, s.spec.Alone)
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	for {
		select {
		case <-s.settled:
			return
		case <-terminated:
			keepEnd = endWait
		case now := <-tick.C:
			s.mu.Lock()
			silent, alone, over := now.Sub(s.heard), now.Sub(s.contact), s.end != nil && s.connections == 0
			s.mu.Unlock()
			if silent <= silentAfter {
				continue
			}
			if alone > s.spec.Alone {
				s.stop(errors.New(run.ReasonWorkerLost))
			}
			if over && alone > keepEnd {
				return
			}
		}
	}
}
