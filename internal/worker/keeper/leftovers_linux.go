package keeper

import (
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// stopLeftovers is called when a command has ended by itself. It lets its background processes end, and sends
// SIGTERM to those that do not. It returns their names. The caller kills what is left after that.
func (k *keeper) stopLeftovers(c *command) string {
	rest := descendants(k.awaitLeftovers(c, c.ending.Wait, c.hurried))
	if len(rest) == 0 {
		return ""
	}
	rest = slices.DeleteFunc(rest, func(pid int) bool { return !k.isLeftover(c, pid) })
	names := programsOf(rest)
	c.see(rest)
	signalAll(rest, unix.SIGTERM)
	k.awaitLeftovers(c, c.ending.Grace, nil)
	return names
}

// awaitLeftovers waits until c has no leftovers, the time is over, or cut has a value. It returns those that are orphans.
// It looks again and again, because a daemon may leave the session after its command has ended.
func (k *keeper) awaitLeftovers(c *command, most time.Duration, cut <-chan struct{}) []int {
	limit := time.NewTimer(most)
	defer limit.Stop()
	look := time.NewTicker(lookEvery)
	defer look.Stop()
	failsForLeftovers := c.ending.Wait > 0 // with linger: false, the run only names them, and so a sleep too
	for isOver := false; ; {
		changed := k.orphans.changed()
		k.adoptStrays(c, c.ending.KeepDaemons)
		rest := slices.DeleteFunc(k.orphans.of(c), func(pid int) bool {
			isIdle := failsForLeftovers && !leftSession(pid, k.session) && OnlySleeps(pid)
			return isIdle || k.orphans.isOver(pid) || !k.isLeftover(c, pid)
		})
		if len(rest) == 0 || isOver {
			return rest
		}
		select {
		case <-changed:
		case <-look.C:
		case <-limit.C:
			isOver = true
		case <-cut:
			isOver = true
		case <-c.killed:
			isOver = true
		}
	}
}

// isLeftover reports whether a process of c would lose work if it were stopped, and may not live on.
func (k *keeper) isLeftover(c *command, pid int) bool {
	if !leftSession(pid, k.session) {
		return true
	}
	return !c.ending.KeepDaemons && !startsOnDemand(programOf(pid))
}

// OnlySleeps reports whether a process is a sleep without children. One remains when a script kills its watchdog.
// It has no work to lose, so it is killed without a wait.
func OnlySleeps(pid int) bool { return programOf(pid) == "sleep" && len(Children(pid)) == 0 }

// startsOnDemand reports whether a daemon is a helper that its clients start again when they need it. Otherwise
// each backup with a lock that calls gpg would fail.
func startsOnDemand(program string) bool {
	return slices.Contains([]string{"gpg-agent", "dirmngr", "keyboxd", "scdaemon", "ssh", "ssh-agent", "dbus-daemon", "dbus-launch"}, program)
}

// releaseDaemons takes the daemons of c out of its tree if they may live on, and returns them.
func (k *keeper) releaseDaemons(c *command) []int {
	if !c.ending.KeepDaemons || !c.endedByItself() {
		return nil
	}
	daemons := slices.DeleteFunc(k.orphans.of(c), func(pid int) bool { return !leftSession(pid, k.session) })
	for _, pid := range daemons {
		k.orphans.change(pid, release)
	}
	return daemons
}

// release lets a daemon live on. Its session is read again, so that its later orphans are recognised.
func release(o *orphan) {
	o.owner, o.released = nil, true
	if now, ok := readOrphan(o.pid); ok {
		o.group, o.session = now.group, now.session
	}
	for _, pid := range Tree(o.pid) {
		setOOMScore(pid, CommandOOMScore(0), ordinaryOOMScore())
	}
}
