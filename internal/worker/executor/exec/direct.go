package exec

import (
	"context"
	"log/slog"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/belfry-cron/belfry/internal/worker/keeper"
)

// lookEvery is how often to check whether the rest of a tree that was asked to end is
// gone.
const lookEvery = 10 * time.Millisecond

// directHost is a host that starts commands from this process. With linger, a tree ends
// only if its command is stopped.
type directHost struct {
	starter *starter
	log     *slog.Logger
	linger  bool
}

func (d directHost) start(_ context.Context, s keeper.Spec, cgroup *leaf) (startedChild, error) {
	p, err := d.starter.start(&s, &os.ProcAttr{
		Dir: s.Dir, Env: s.Env, Files: s.Files[:],
		Sys: startAttributes(s.Credential, cgroup),
	})
	if err != nil {
		return startedChild{}, err
	}
	c := &directChild{
		host: p, tree: tree{group: p.Pid, cgroup: cgroup}, log: d.log, linger: d.linger, ending: s.Ending,
		killed: make(chan struct{}), ended: make(chan keeper.End, 1),
	}
	b := startedChild{child: c, pid: p.Pid, at: time.Now()}
	go c.attend()
	return b, nil
}

func (d directHost) close() error {
	d.starter.close()
	return nil
}

// directChild is a command whose parent is this process.
type directChild struct {
	host *os.Process
	tree tree
	log  *slog.Logger
	// linger says that processes in its group may outlive the command.
	linger bool
	ending keeper.Ending

	ended  chan keeper.End
	killed chan struct{} // closed by Kill
	once   sync.Once

	// mu excludes signals to the group while the command is reaped: afterwards another
	// group may get its number.
	mu       sync.Mutex
	stopping bool
	reaped   bool
}

// Ended implements child.
func (c *directChild) Ended() <-chan keeper.End { return c.ended }

// Terminate asks the tree to end, unless the command has ended already. A process that
// has ended and was not reaped yet also accepts signals; its end would then wrongly
// count as asked for.
func (c *directChild) Terminate() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.reaped || hasEnded(c.host) {
		return
	}
	c.stopping = true
	c.tree.terminate(c.ending.Signal())
}

// Kill kills the tree, including the command if it still runs.
func (c *directChild) Kill() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.reaped {
		c.tree.killGroup()
	}
	c.tree.killCgroup()
	c.once.Do(func() { close(c.killed) })
}

// attend waits until the command has ended, and ends the rest of its tree.
func (c *directChild) attend() {
	end := c.reap()
	switch {
	case end.Stopped:
		c.awaitRest()
	case !c.linger:
		end.Killed = c.stopLeftovers()
	}
	c.ended <- end
}

// stopLeftovers ends the rest of the process group of a command that has ended by itself. If that had to be
// stopped, it returns a text for End.Killed, which has no names here.
func (c *directChild) stopLeftovers() string {
	if c.groupEndsWithin(c.ending.Wait) {
		if groupRuns(c.tree.group) { // only sleeps are left
			c.tree.killGroup()
		}
		return ""
	}
	tree{group: c.tree.group}.terminate(syscall.SIGTERM)
	c.groupEndsWithin(c.ending.Grace)
	if groupRuns(c.tree.group) {
		c.tree.killGroup() // the group had members an instant ago, so no other group has its number
	}
	return "background processes"
}

// groupEndsWithin waits until nothing in the process group has work to do. It returns false after most, or at Kill.
func (c *directChild) groupEndsWithin(most time.Duration) bool {
	limit := time.Now().Add(most)
	for groupWorks(c.tree.group) {
		if time.Now().After(limit) {
			return false
		}
		select {
		case <-time.After(lookEvery):
		case <-c.killed:
			return false
		}
	}
	return true
}

// reap waits for the command.
func (c *directChild) reap() keeper.End {
	state, err := awaitEnd(c.host)
	c.mu.Lock()
	defer c.mu.Unlock()
	if state == nil {
		state, err = c.host.Wait()
	}
	c.reaped = true
	if err != nil {
		c.log.Error("cannot get the exit status of a command", "pid", c.host.Pid, "error", err)
		return keeper.End{Err: err}
	}
	end := keeper.End{Stopped: c.stopping, CPU: state.UserTime() + state.SystemTime(), PeakBytes: peakOf(state)}
	end.Status, _ = state.Sys().(syscall.WaitStatus)
	return end
}

// awaitRest waits until the tree of a command that was asked to end is gone, or is to
// be killed. A shell dies of SIGTERM at once, while the program that it runs may still
// clean up.
func (c *directChild) awaitRest() {
	look := time.NewTicker(lookEvery)
	defer look.Stop()
	for !c.tree.empty() {
		select {
		case <-look.C:
		case <-c.killed:
			// The group had members an instant ago, so no other group has its number.
			c.tree.killGroup()
			return
		}
	}
}
