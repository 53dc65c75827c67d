package keeper

import (
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// maxDaemons bounds the processes that are noted for one command.
const maxDaemons = 64

// daemonsOf identifies the first of some processes.
func daemonsOf(pids []int) (daemons []Daemon) {
	for _, pid := range pids {
		o, ok := readOrphan(pid)
		if ok && len(daemons) < maxDaemons {
			daemons = append(daemons, Daemon{PID: pid, Born: o.born})
		}
	}
	return daemons
}

// Lives reports whether d is still running.
func (d Daemon) Lives() bool {
	o, ok := readOrphan(d.PID)
	return ok && o.born == d.Born && !o.isDead
}

func livingPIDs(daemons []Daemon) (pids []int) {
	for _, d := range daemons {
		if d.Lives() {
			pids = append(pids, d.PID)
		}
	}
	return pids
}

// Names returns the first names of the living daemons, as in "nginx, ssh-agent".
func Names(daemons []Daemon) string { return programsOf(livingPIDs(daemons)) }

// Stop sends SIGTERM to daemons and their descendants, and kills those that are left after the grace.
func Stop(daemons []Daemon, grace time.Duration) {
	trees := descendants(livingPIDs(daemons))
	all := slices.Concat(daemons, daemonsOf(trees))
	signalAll(trees, unix.SIGTERM)
	for limit := time.Now().Add(grace); time.Now().Before(limit) && slices.ContainsFunc(all, Daemon.Lives); {
		<-time.After(lookEvery)
	}
	killTrees(livingPIDs(all))
}

// LeftBy returns what a command that no keeper has started has left running: the members of its process group, and
// the processes that have a variable of its environment. It misses a daemon that hides or replaces its environment.
// A sleep in the group does not count.
func LeftBy(command int, started time.Time, variable, value string) []Daemon {
	// Numbers grow until they start again, so after a short command, few processes need a look.
	numbersGrew := time.Since(started) < time.Minute && lastPID() >= command
	var left []int
	for _, pid := range processes() {
		if numbersGrew && pid <= command {
			continue
		}
		group, _ := unix.Getpgid(pid)
		isMember := group == command && !OnlySleeps(pid)
		hasLeftGroup := group != command && value != "" && environment(pid, variable) == value
		if isMember || hasLeftGroup {
			left = append(left, pid)
		}
	}
	return daemonsOf(left)
}

// lastPID returns the number that the kernel has given out last, or 0.
func lastPID() int {
	load, _ := os.ReadFile("/proc/loadavg")
	_, last, _ := strings.CutLast(strings.TrimSpace(string(load)), " ")
	pid, _ := number(last)
	return pid
}
