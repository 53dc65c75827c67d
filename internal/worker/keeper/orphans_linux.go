package keeper

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// orphan is a process below the keeper that lost its parent. No other process can get
// its number until the keeper reaps it.
type orphan struct {
	pid, group, session int
	born                int64 // in ticks of the boot clock
	// isDead says that it was a zombie when it was read.
	isDead bool
	// owner is the command that it belongs to; nil if that is unknown or, as over says,
	// has ended.
	owner *command
	over  bool
	// givenUp says that it was killed and did not die in time.
	givenUp bool
	// released says that it is a daemon which outlives its command and the keeper.
	released bool
	// spared says that it is a stray daemon, and that a command which may have started it has let its daemons live.
	spared bool
}

// isKnown reports whether the keeper knows what becomes of o.
func (o *orphan) isKnown() bool { return o.owner != nil || o.over || o.released }

// orphans are the children of the keeper's first thread.
type orphans struct {
	// identify finds the command of an orphan: see keeper.identify.
	identify func(*orphan)

	mu    sync.Mutex
	list  *os.File // the kernel's list of them
	known map[int]*orphan
	cpu   map[*command]time.Duration // processor time of each command's reaped orphans
	next  chan struct{}              // closed when an orphan is reaped
}

func newOrphans(identify func(*orphan)) (*orphans, error) {
	list, err := os.Open(fmt.Sprintf("/proc/self/task/%d/children", os.Getpid()))
	if err != nil {
		return nil, fmt.Errorf("lists of children need a kernel with CONFIG_PROC_CHILDREN: %w", err)
	}
	return &orphans{
		identify: identify, list: list,
		known: map[int]*orphan{}, cpu: map[*command]time.Duration{}, next: make(chan struct{}),
	}, nil
}

// none reports whether there are no orphans, which is the usual case.
func (s *orphans) none() bool {
	var one [1]byte
	n, err := s.list.ReadAt(one[:], 0)
	return n == 0 && errors.Is(err, io.EOF)
}

// changed returns a channel that is closed when the next orphan is reaped.
func (s *orphans) changed() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.next
}

// of returns the orphans that belong to c.
func (s *orphans) of(c *command) []int {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.look()
	var pids []int
	for _, o := range s.known {
		if o.owner == c {
			pids = append(pids, o.pid)
		}
	}
	return pids
}

// strays returns the orphans whose command is unknown or has ended.
func (s *orphans) strays() []orphan {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.look()
	var strays []orphan
	for _, o := range s.known {
		if o.owner == nil && !o.givenUp && !o.released {
			strays = append(strays, *o)
		}
	}
	return strays
}

// change calls apply for the orphan with this number, unless that was reaped.
func (s *orphans) change(pid int, apply func(*orphan)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if o := s.known[pid]; o != nil {
		apply(o)
	}
}

// isOver reports whether an orphan stems from a command that has ended. Another command may have adopted it, only
// to kill it.
func (s *orphans) isOver(pid int) (over bool) {
	s.change(pid, func(o *orphan) { over = o.over })
	return over
}

// livesOn reports whether a child of the keeper is a daemon that the keeper must not kill.
func (s *orphans) livesOn(pid int) (lives bool) {
	s.change(pid, func(o *orphan) { lives = o.released || o.spared })
	return lives
}

// forget gives up the remaining orphans of c, and returns the processor time of those
// that were reaped.
func (s *orphans) forget(c *command) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	cpu := s.cpu[c]
	delete(s.cpu, c)
	for _, o := range s.known {
		if o.owner == c {
			o.owner, o.over, o.givenUp = nil, true, true
		}
	}
	return cpu
}

// look reads the kernel's list, and finds the commands of new orphans.
func (s *orphans) look() []int {
	pids := s.pids()
	fresh := false
	for _, pid := range pids {
		// The command of a stray is looked for again: during an exec a process has no
		// environment.
		before := s.known[pid]
		if before != nil && before.isKnown() {
			continue
		}
		o, ok := readOrphan(pid)
		if !ok {
			continue
		}
		o.spared = before != nil && before.spared
		s.identify(o)
		s.known[pid] = o
		fresh = true
	}
	if fresh {
		s.relate()
	}
	return pids
}

// relate assigns strays to the command of another orphan in their group or session.
func (s *orphans) relate() {
	kin := map[int]*orphan{}
	for _, o := range s.known {
		if o.isKnown() {
			kin[o.pid], kin[o.group], kin[o.session] = o, o, o
		}
	}
	delete(kin, ownSession()) // the groups of all commands begin in it
	for _, o := range s.known {
		if o.isKnown() {
			continue
		}
		for _, number := range []int{o.group, o.session} {
			if k := kin[number]; k != nil {
				o.owner, o.over, o.released = k.owner, k.over, k.released
			}
		}
	}
}

// watch reaps orphans as they die. The end of every command sends the same signal, so while there
// are no orphans, watch listens for it only once in lookEvery.
func (s *orphans) watch() {
	deaths := make(chan os.Signal, 1) // one says that there may be many
	for {
		signal.Notify(deaths, unix.SIGCHLD)
		s.reap()
		<-deaths
		if s.none() {
			signal.Stop(deaths)
			<-time.After(lookEvery)
		}
	}
}

// reap reaps every orphan that has died.
func (s *orphans) reap() {
	if s.none() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	reapedAny := false
	for _, pid := range s.look() {
		var usage syscall.Rusage
		reaped, err := syscall.Wait4(pid, nil, unix.WNOHANG, &usage)
		if reaped != pid && !errors.Is(err, unix.ECHILD) {
			continue
		}
		if o := s.known[pid]; o != nil && o.owner != nil {
			s.cpu[o.owner] += cpuOf(&usage)
		}
		delete(s.known, pid)
		reapedAny = true
	}
	if reapedAny {
		close(s.next)
		s.next = make(chan struct{})
	}
}

// pids reads the kernel's list.
func (s *orphans) pids() []int {
	text, err := io.ReadAll(io.NewSectionReader(s.list, 0, mostList))
	if err != nil {
		return nil
	}
	return numbers(strings.Fields(string(text)))
}
