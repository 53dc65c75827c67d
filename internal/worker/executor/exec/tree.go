package exec

import "syscall"

// tree is a command with the processes that it started: a process group, whose number
// is that of the command, and its cgroup, if there are cgroups.
//
// The group's number is safe to use until the command is reaped, and afterwards while
// the group has members.
type tree struct {
	group  int
	cgroup *leaf
}

// terminate asks every process of the tree to end. It also continues stopped processes,
// which would not react otherwise.
func (t tree) terminate(signal syscall.Signal) {
	t.signalGroup(signal)
	t.signalGroup(syscall.SIGCONT)
	if t.cgroup == nil {
		return
	}
	for _, pid := range t.cgroup.pids() {
		if group, err := syscall.Getpgid(pid); err != nil || group == t.group {
			continue
		}
		_ = syscall.Kill(pid, signal)
		_ = syscall.Kill(pid, syscall.SIGCONT)
	}
}

// signalGroup sends s to the process group. It ignores errors: the group may be gone or
// belong to another user.
func (t tree) signalGroup(s syscall.Signal) { _ = syscall.Kill(-t.group, s) }

// killGroup kills the process group.
func (t tree) killGroup() { t.signalGroup(syscall.SIGKILL) }

func (t tree) killCgroup() {
	if t.cgroup != nil {
		t.cgroup.kill()
	}
}

// empty reports whether nothing of the tree runs, once the command itself
// was reaped.
func (t tree) empty() bool {
	if t.cgroup != nil {
		return t.cgroup.empty()
	}
	return !groupRuns(t.group)
}
