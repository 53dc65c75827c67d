package keeper

import "strings"

// identify sets the command of an orphan, if it can tell. It is called with the lock of the orphans.
func (k *keeper) identify(o *orphan) {
	mark, isMarked := markOf(o.pid)
	cgroup := cgroupOf(o.pid)
	k.mu.Lock()
	defer k.mu.Unlock()
	o.owner = k.byPid[o.group]
	if o.owner != nil {
		return
	}
	if isMarked && mark.keeper == k.mark {
		o.owner = k.commands[mark.command]
		if o.owner == nil {
			o.released = mark.spares(o.pid) // a daemon of an earlier command has started it
			o.over = !o.released
		}
		return
	}
	for _, c := range k.commands {
		isInCgroup := c.ending.Cgroup != "" && strings.Contains(cgroup, c.ending.Cgroup+"/")
		if isInCgroup || c.saw(o.pid) {
			o.owner = c
			return
		}
	}
}

// adoptStrays decides about the strays when c has ended, or with nil when the keeper ends. keepsDaemons says that
// the daemons of c live on.
//
// nginx is a stray without cgroups, because it overwrites its environment. Killing it for another run's timeout
// would cost more than letting a process of that run live. So a stray daemon is killed only if none of the
// commands that may have started it has let its daemons live. The youngest of them names it.
func (k *keeper) adoptStrays(c *command, keepsDaemons bool) {
	give := func(o *orphan) { o.owner = c }
	for _, s := range k.orphans.strays() {
		isDaemon := !s.over && leftSession(s.pid, k.session)
		other := k.youngestThatMayOwn(&s, isDaemon)
		isCandidate := c != nil && c.mayOwn(&s, isDaemon)
		switch {
		case !isDaemon:
			if s.over || other == nil {
				k.orphans.change(s.pid, give)
			}
		case isCandidate && keepsDaemons && (other == nil || other.began <= c.began):
			k.orphans.change(s.pid, give)
		case isCandidate && keepsDaemons:
			k.orphans.change(s.pid, func(o *orphan) { o.spared = true })
		case other != nil:
		case isCandidate && !s.spared:
			k.orphans.change(s.pid, give)
		default:
			k.orphans.change(s.pid, release)
		}
	}
}

// youngestThatMayOwn returns the running command that began last before a stray was born, or nil.
func (k *keeper) youngestThatMayOwn(s *orphan, isDaemon bool) (youngest *command) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, c := range k.commands {
		isYounger := youngest == nil || c.began > youngest.began
		if !c.over && isYounger && c.mayOwn(s, isDaemon) {
			youngest = c
		}
	}
	return youngest
}

// mayOwn reports whether c may have started a stray. If c has a cgroup, identify has recognised its daemons by that.
func (c *command) mayOwn(s *orphan, isDaemon bool) bool {
	wouldBeKnown := isDaemon && c.ending.Cgroup != ""
	return c.began <= s.born && !wouldBeKnown
}
