package keeper

import (
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// maxPending bounds the starts that a keeper has got and not answered. It holds their descriptors,
// which each fork copies and each exec closes.
const maxPending = 8 * maxStarting

// instance is the client's view of one keeper process.
type instance struct {
	mark    string
	conn    *connection
	host    *os.Process
	pending chan struct{} // holds an element for each of these starts
	// signalled is when the keeper last got SIGTERM.
	signalled atomic.Pointer[time.Time]

	mu      sync.Mutex
	over    bool // it has ended, and sends no more answers
	running map[uint64]*Process
	waiting map[uint64]chan error // those whose start was not answered yet
}

// hello waits until the keeper says that it is ready.
func (l *instance) hello() error {
	if err := l.conn.conn.SetReadDeadline(time.Now().Add(helloWithin)); err != nil {
		return fmt.Errorf("waiting for the keeper: %w", err)
	}
	kind, r, err := l.conn.read()
	if err != nil {
		return fmt.Errorf("waiting for the keeper: %w", err)
	}
	problem := r.text()
	switch err := r.finish(); {
	case err != nil:
		return err
	case kind != kindHello:
		return errGarbled
	case problem != "":
		return errors.New(problem)
	}
	if err := l.conn.conn.SetReadDeadline(time.Time{}); err != nil {
		return fmt.Errorf("waiting for the keeper: %w", err)
	}
	return nil
}

// errGone says that a keeper had died before it was asked.
var errGone = errors.New("the keeper is gone")

// start asks the keeper to start p, and waits for its answer. If the keeper dies before
// it answers, p counts as started and lost.
func (l *instance) start(p *Process, s Spec) error {
	tree := treeMark{keeper: l.mark, command: p.id}
	if s.Ending.KeepDaemons {
		tree.session = l.host.Pid
	}
	frame, files := s.encode(p.id, []string{tree.entry()})
	l.pending <- struct{}{}
	defer func() { <-l.pending }()
	answer := make(chan error, 1)
	if !l.expect(p, answer) {
		return errGone
	}
	if err := l.conn.write(frame, files...); err != nil && l.forget(p.id) {
		return sendError(err)
	}
	return <-answer
}

// sendError returns the error of a start whose frame could not be written.
func sendError(err error) error {
	switch {
	case errors.Is(err, errTooLong):
		return unix.E2BIG
	case errors.Is(err, unix.EPIPE), errors.Is(err, unix.ECONNRESET), errors.Is(err, net.ErrClosed):
		return errGone
	default:
		return err
	}
}

// encode returns the frame that asks for s with more variables, and the descriptors to send with it.
func (s *Spec) encode(id uint64, moreEnv []string) (frame []byte, files []int) {
	m := startMessage{
		id: id, file: s.File, dir: s.Dir, args: s.Args, credential: s.Credential, inCgroup: s.Cgroup != nil,
		groups: len(s.Groups), sealed: s.Sealed, ending: s.Ending,
		env: slices.Concat(s.Env, moreEnv),
	}
	for _, f := range s.Files {
		files = append(files, int(f.Fd()))
	}
	if s.Cgroup != nil {
		files = append(files, int(s.Cgroup.Fd()))
	}
	for _, g := range s.Groups {
		files = append(files, int(g.Fd()))
	}
	return m.encode(), files
}

// expect registers the channel for the answer about p. It returns false if the keeper
// has died.
func (l *instance) expect(p *Process, answer chan error) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.over {
		return false
	}
	l.running[p.id], l.waiting[p.id] = p, answer
	return true
}

// forget removes that channel, and returns false if the answer has come already.
func (l *instance) forget(id uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	waiting := l.waiting[id] != nil
	if waiting {
		delete(l.running, id)
		delete(l.waiting, id)
	}
	return waiting
}

// order sends the keeper an order about a command. If that fails, the keeper is dead.
func (l *instance) order(m orderMessage) { _ = l.conn.write(m.encode()) }

// inherit tells the keeper what to remove after the worker. If that fails, the keeper is dead.
func (l *instance) inherit(m inheritMessage) { _ = l.conn.write(m.encode()) }

// setDeathMessage tells the keeper the worker's death message. If that fails, the keeper is dead.
func (l *instance) setDeathMessage(message []byte) { _ = l.conn.write(deathMessage(message).encode()) }

// follow takes the keeper's answers until it has died.
func (l *instance) follow() {
	defer l.conn.close()
	for {
		kind, r, err := l.conn.read()
		if err != nil {
			return
		}
		switch kind {
		case kindStarted:
			m, err := decodeStarted(r)
			if err != nil {
				return
			}
			l.started(m)
		case kindEnded:
			m, err := decodeEnded(r)
			if err != nil {
				return
			}
			l.ended(m)
		case kindSignalled:
			l.signalled.Store(new(time.Now()))
		case kindStart, kindTerminate, kindKill, kindDeadline, kindHello, kindInherit, kindOnDeath:
			return
		default:
			return
		}
	}
}

func (l *instance) started(m startedMessage) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p, answer := l.running[m.id], l.waiting[m.id]
	if answer == nil {
		return
	}
	delete(l.waiting, m.id)
	if m.errno != 0 {
		delete(l.running, m.id)
		answer <- m.errno
		return
	}
	p.Pid, p.Started = m.pid, m.at
	answer <- nil
}

func (l *instance) ended(m endedMessage) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p := l.running[m.id]; p != nil {
		delete(l.running, m.id)
		p.ended <- m.end
	}
}

// endWithin bounds the wait for a keeper that was told to end.
const endWithin = 2 * killWithin

// await waits until the keeper's process has ended, at most endWithin. It ends only
// once every process below it is dead.
func (l *instance) await() error {
	over := make(chan struct{})
	go func() {
		_, _ = l.host.Wait()
		close(over)
	}()
	timer := time.NewTimer(endWithin)
	defer timer.Stop()
	select {
	case <-over:
		return nil
	case <-timer.C:
		return fmt.Errorf("keeper %d cannot exit: it is waiting for processes that survive SIGKILL", l.host.Pid)
	}
}

// lost returns the process groups of the commands that had not ended.
func (l *instance) lost() map[int]bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	groups := map[int]bool{}
	for _, p := range l.running {
		if p.Pid > 0 {
			groups[p.Pid] = true
		}
	}
	return groups
}

// runs reports whether the command with this number had not ended.
func (l *instance) runs(id uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.running[id] != nil
}

// lose ends every command that had not ended, because the keeper is dead.
func (l *instance) lose(why error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.over = true
	for id, p := range l.running {
		if answer := l.waiting[id]; answer != nil {
			p.Started = time.Now()
			answer <- nil
		}
		p.ended <- End{Err: why}
	}
	clear(l.running)
	clear(l.waiting)
}

const (
	// orphanEvery is how often reapOrphans looks for dead children, and orphanLooks how
	// many times it must find one dead.
	orphanEvery = time.Second
	orphanLooks = 5
)

// reapOrphans reaps the children for which nobody waits until stop is called. The first
// process of a container must do that: a process there that loses its parent, and is below
// no keeper, becomes its child.
//
// A keeper, a command that lingers and a helper for secrets are children for which this
// process waits itself. They do not stay dead for as long as orphanLooks takes.
func reapOrphans() (stop func()) {
	done := make(chan struct{})
	go func() {
		tick := time.NewTicker(orphanEvery)
		defer tick.Stop()
		looks := map[int]int{}
		for {
			select {
			case <-tick.C:
				looks = reapLeft(looks)
			case <-done:
				return
			}
		}
	}()
	return func() { close(done) }
}

// reapLeft reaps the children that were found dead often enough. before and the result
// count how many times in a row each child was found dead.
func reapLeft(before map[int]int) map[int]int {
	looks := map[int]int{}
	for _, pid := range Children(os.Getpid()) {
		var info unix.Siginfo
		err := unix.Waitid(unix.P_PID, pid, &info, unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil)
		if err != nil || info.Signo == 0 {
			continue // it lives
		}
		if looks[pid] = before[pid] + 1; looks[pid] >= orphanLooks {
			_, _ = syscall.Wait4(pid, nil, unix.WNOHANG, nil)
			delete(looks, pid)
		}
	}
	return looks
}
