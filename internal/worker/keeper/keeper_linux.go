package keeper

import (
	"fmt"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// maxCommands bounds the commands of a keeper at a time.
	maxCommands = 16 << 10
	// maxStarting bounds the commands that are being started at once. It is less than
	// leastThreads, so that slow starts do not hold up other work.
	maxStarting = leastThreads - 2
	// killWithin bounds the wait for killed processes to die: one that is writing to a
	// disk dies late.
	killWithin = 5 * time.Second
	// lookEvery is how often the keeper looks for deaths that no signal reports: those of
	// descendants whose parents live.
	lookEvery = 20 * time.Millisecond
)

// keeper is the state of a keeper process.
type keeper struct {
	mark     string
	session  int
	line     *connection
	answers  *replies
	orphans  *orphans
	starting chan struct{} // holds an element for each start under way

	mu       sync.Mutex
	closing  bool // no command is started any more
	commands map[uint64]*command
	byPid    map[int]*command

	inherited inheritMessage
	onDeath   []byte
}

func newKeeper(mark string, l *connection) (*keeper, error) {
	if err := Seal(); err != nil {
		return nil, err
	}
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return nil, fmt.Errorf("becoming the parent of orphans: %w", err)
	}
	pidfd, err := unix.PidfdOpen(os.Getpid(), 0)
	if err != nil {
		return nil, fmt.Errorf("process descriptors need Linux 5.4: %w", err)
	}
	if err := unix.Close(pidfd); err != nil {
		return nil, fmt.Errorf("closing a process descriptor: %w", err)
	}
	k := &keeper{
		mark: mark, session: ownSession(), line: l, answers: newReplies(l), starting: make(chan struct{}, maxStarting),
		commands: map[uint64]*command{}, byPid: map[int]*command{},
	}
	if k.orphans, err = newOrphans(k.identify); err != nil {
		return nil, err
	}
	go k.orphans.watch()
	return k, nil
}

// serve delivers the worker's orders until the socket closes.
func (k *keeper) serve() error {
	for {
		kind, r, err := k.line.read()
		if err != nil {
			return err
		}
		switch kind {
		case kindStart:
			m, err := decodeStart(r)
			if err != nil {
				return err
			}
			files, err := k.line.take(m.fileCount())
			if err != nil {
				return err
			}
			k.answers.asked()
			go k.run(m, files)
		case kindTerminate, kindKill:
			c := k.command(r.number())
			if err := r.finish(); err != nil {
				return err
			}
			// A command that is missing has ended, and its last answer is on its way.
			if c != nil && kind == kindTerminate {
				go k.terminate(c)
			} else if c != nil {
				go k.kill(c)
			}
		case kindDeadline:
			c, in := k.command(r.number()), time.Duration(r.number())
			if err := r.finish(); err != nil {
				return err
			}
			k.setDeadline(c, in)
		case kindInherit:
			k.inherited = inheritMessage{r.texts(), r.texts()}
			if err := r.finish(); err != nil {
				return err
			}
		case kindOnDeath:
			k.onDeath = []byte(r.text())
			if err := r.finish(); err != nil {
				return err
			}
			if err := lockMemory(); err != nil {
				return err
			}
		case kindHello, kindStarted, kindEnded, kindSignalled:
			return errGarbled
		default:
			return errGarbled
		}
	}
}

func (k *keeper) command(id uint64) *command {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.commands[id]
}

// run starts one command, waits until nothing of its tree is left, and answers the
// worker.
func (k *keeper) run(m startMessage, files []int) {
	c, err := k.start(m, files)
	if err != nil {
		k.answers.started(startedMessage{id: m.id, errno: errnoOf(err)}.encode())
		return
	}
	k.answers.started(startedMessage{id: m.id, pid: c.pid, at: c.at}.encode())
	end := k.attend(c)
	k.answers.ended(endedMessage{id: m.id, end: end}.encode())
}

// start makes the process of a command, and closes files.
func (k *keeper) start(m startMessage, files []int) (*command, error) {
	defer func() {
		for _, fd := range files {
			_ = unix.Close(fd)
		}
	}()
	c := &command{
		id: m.id, began: bootTicks(), ending: m.ending,
		killed: make(chan struct{}), hurried: make(chan struct{}, 1), seen: map[int]bool{},
	}
	if !k.add(c) {
		return nil, unix.EAGAIN
	}
	k.starting <- struct{}{}
	defer func() { <-k.starting }()
	if k.isClosing() {
		return nil, unix.ESHUTDOWN
	}
	if err := c.fork(m, files); err != nil {
		k.remove(c)
		return nil, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.byPid[c.pid] = c
	return c, nil
}

func (k *keeper) isClosing() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.closing
}

// add adds a command, and returns false if there is no room for it.
func (k *keeper) add(c *command) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.closing || len(k.commands) >= maxCommands {
		return false
	}
	k.commands[c.id] = c
	return true
}

func (k *keeper) remove(c *command) {
	k.mu.Lock()
	defer k.mu.Unlock()
	delete(k.commands, c.id)
	if k.byPid[c.pid] == c {
		delete(k.byPid, c.pid)
	}
}

// attend waits until a command has ended, and ends the rest of its tree.
func (k *keeper) attend(c *command) End {
	c.awaitEnd()
	var killed string
	var daemons []int
	if !k.orphans.none() && c.endedByItself() {
		k.setOver(c)
		killed = k.stopLeftovers(c)
		daemons = k.releaseDaemons(c)
	}
	end := c.reap()
	if end.Stopped {
		k.awaitRest(c)
	}
	end.Killed, end.Daemons, end.Released = killed, programsOf(daemons), daemonsOf(daemons)
	k.setOver(c)
	end.Left = k.endTree(c)
	end.CPU += k.orphans.forget(c)
	k.remove(c)
	return end
}

func (k *keeper) setOver(c *command) {
	k.mu.Lock()
	defer k.mu.Unlock()
	c.over = true
}

// awaitRest waits until the tree of a command that was asked to end is gone, or is to
// be killed. A shell dies of SIGTERM at once, while the program that it runs may still
// clean up.
func (k *keeper) awaitRest(c *command) {
	look := time.NewTicker(lookEvery)
	defer look.Stop()
	for {
		changed := k.orphans.changed()
		if len(k.orphans.of(c)) == 0 {
			return
		}
		select {
		case <-c.killed:
			return
		case <-changed:
		case <-look.C:
		}
	}
}

// endTree kills the rest of a command's tree, and waits at most killWithin until it is
// dead. It returns how many processes are not.
func (k *keeper) endTree(c *command) (left int) {
	if k.orphans.none() {
		return 0
	}
	limit := time.NewTimer(killWithin)
	defer limit.Stop()
	look := time.NewTicker(lookEvery)
	defer look.Stop()
	for {
		changed := k.orphans.changed()
		k.adoptStrays(c, false)
		rest := k.orphans.of(c)
		if len(rest) == 0 {
			return 0
		}
		killTrees(rest)
		select {
		case <-changed:
		case <-look.C:
		case <-limit.C:
			return len(rest)
		}
	}
}

// terminate asks a command's tree to end, unless its process has ended already. A
// process that has ended and was not reaped yet also accepts signals; its end would
// then wrongly count as asked for.
func (k *keeper) terminate(c *command) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.reaped || hasEnded(c.pidfd) {
		select {
		case c.hurried <- struct{}{}:
		default:
		}
		return
	}
	c.stopping = true
	members := descendants(append(k.orphans.of(c), c.pid))
	c.see(members)
	outsideGroup := slices.DeleteFunc(members, func(pid int) bool {
		group, err := syscall.Getpgid(pid)
		return err != nil || group == c.pid
	})
	signalAll(append([]int{-c.pid}, outsideGroup...), c.ending.Signal())
}

// kill kills a command's tree. Processes that are found to belong to it later are
// killed by endTree.
func (k *keeper) kill(c *command) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.kill()
	if !c.reaped {
		killTrees(append(k.orphans.of(c), c.pid))
	}
}

// setDeadline kills c after a time, instead of at its earlier deadline. c may be nil.
func (k *keeper) setDeadline(c *command, in time.Duration) {
	switch {
	case c == nil:
	case c.deadline == nil:
		c.deadline = time.AfterFunc(in, func() { k.kill(c) })
	default:
		c.deadline.Reset(in)
	}
}

// endAll kills every process below the keeper but the daemons that live on, and returns when none is left.
func (k *keeper) endAll() {
	k.mu.Lock()
	k.closing = true
	k.mu.Unlock()
	k.adoptStrays(nil, false)
	const most = time.Second
	for wait := time.Millisecond; ; wait = min(2*wait, most) {
		changed := k.orphans.changed()
		idle := len(k.starting) == 0 // from now on, too
		below := slices.DeleteFunc(Children(os.Getpid()), k.orphans.livesOn)
		if idle && len(below) == 0 {
			return
		}
		killTrees(below)
		select {
		case <-changed:
		case <-time.After(wait):
		}
	}
}
