package keeper

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	// mostList bounds the length of a list of children. Linux cannot have that many
	// processes.
	mostList = 64 << 20
	// mostRounds bounds how often a tree is read again because it grew meanwhile.
	mostRounds = 100
	// ticksPerSecond is the unit of times in /proc on every Linux.
	ticksPerSecond = 100
)

// killTrees kills the processes of roots, which are children of this one, and
// all their descendants. It does not wait for their deaths.
//
// It stops them first, parents before children. A stopped parent neither forks nor
// reaps, so the list becomes complete, and no other process gets one of its numbers.
func killTrees(roots []int) {
	tree := map[int]bool{}
	for range mostRounds {
		if !freeze(roots, tree) {
			break
		}
	}
	for pid := range tree {
		_ = syscall.Kill(pid, unix.SIGKILL)
	}
}

// freeze stops the processes of the trees that are not in tree yet, adds them, and
// reports whether there were any.
func freeze(roots []int, tree map[int]bool) (grown bool) {
	queue := append([]int(nil), roots...)
	for len(queue) > 0 {
		pid := queue[0]
		queue = queue[1:]
		if !tree[pid] {
			_ = syscall.Kill(pid, unix.SIGSTOP)
			tree[pid], grown = true, true
		}
		queue = append(queue, Children(pid)...)
	}
	return grown
}

// descendants returns the roots and all their descendants.
func descendants(roots []int) []int {
	all := append([]int(nil), roots...)
	for i := 0; i < len(all); i++ {
		all = append(all, Children(all[i])...)
	}
	return all
}

// programsOf returns the first names of the living processes among pids, with commas between them.
func programsOf(pids []int) string {
	const most = 5
	var names []string
	for _, pid := range pids {
		if name := programOf(pid); name != "" && lives(pid) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	if names = slices.Compact(names); len(names) > most {
		names = append(names[:most], "…")
	}
	return strings.Join(names, ", ")
}

// programOf returns the name of a process, or "" if it is gone.
func programOf(pid int) string {
	name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid))
	return strings.ToValidUTF8(strings.TrimSpace(string(name)), "?")
}

// Tree returns a process and all its descendants.
func Tree(pid int) []int { return descendants([]int{pid}) }

// signalAll sends a signal to processes. It also continues them, because a stopped process would not react.
func signalAll(pids []int, signal syscall.Signal) {
	for _, pid := range pids {
		_ = syscall.Kill(pid, signal)
		_ = syscall.Kill(pid, unix.SIGCONT)
	}
}

// leftSession reports whether a living process is in another session than the given one.
func leftSession(pid, session int) bool {
	now, err := unix.Getsid(pid)
	return err == nil && now != session
}

// cgroupOf returns the path of a process in the v2 tree, with a slash at its end.
func cgroupOf(pid int) string {
	list, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	_, path, _ := strings.Cut(string(list), "0::")
	return strings.TrimSpace(path) + "/"
}

// Children returns the children of all threads of a process, including zombies.
func Children(pid int) []int {
	dir := fmt.Sprintf("/proc/%d/task", pid)
	threads, err := os.ReadDir(dir)
	if err != nil {
		return nil // the process is gone
	}
	var children []int
	for _, t := range threads {
		list, err := os.ReadFile(dir + "/" + t.Name() + "/children")
		if err == nil {
			children = append(children, numbers(strings.Fields(string(list)))...)
		}
	}
	return children
}

// readOrphan reads a process from /proc, and returns false if it is gone.
func readOrphan(pid int) (*orphan, bool) {
	fields, err := Stat(pid)
	if err != nil {
		return nil, false
	}
	const group, session, born = 2, 3, 19
	if len(fields) <= born {
		return nil, false
	}
	o := &orphan{pid: pid, isDead: fields[0] == "Z"}
	var ok [2]bool
	o.group, ok[0] = number(fields[group])
	o.session, ok[1] = number(fields[session])
	o.born, err = strconv.ParseInt(fields[born], 10, 64)
	return o, ok[0] && ok[1] && err == nil
}

// environment returns the value of a variable in the environment with which a process
// was started. It is empty if the variable is missing or the environment may not be
// read.
func environment(pid int, name string) string {
	list, err := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid))
	if err != nil {
		return ""
	}
	for entry := range strings.SplitSeq(string(list), "\x00") {
		if value, ok := strings.CutPrefix(entry, name+"="); ok {
			return value
		}
	}
	return ""
}

// bootTicks returns the present time in the unit of start times in /proc.
func bootTicks() int64 {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &now); err != nil {
		return 0
	}
	return now.Nano() / (1_000_000_000 / ticksPerSecond)
}

func ownSession() int {
	session, err := unix.Getsid(0)
	if err != nil {
		return 0
	}
	return session
}

func number(text string) (int, bool) {
	n, err := strconv.Atoi(text)
	return n, err == nil && n >= 0
}

// numbers parses process numbers. It leaves out 0, which stands for a process outside
// this namespace and must never be signalled.
func numbers(texts []string) []int {
	var all []int
	for _, text := range texts {
		if n, ok := number(text); ok && n > 0 {
			all = append(all, n)
		}
	}
	return all
}
