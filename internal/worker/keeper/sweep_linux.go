package keeper

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// sweepEvery is the pause between two looks at all processes of the host.
const sweepEvery = 5 * time.Millisecond

// sweep kills the processes that the commands of a dead keeper left running, and
// returns how many there were.
func (l *instance) sweep() int {
	groups := l.lost()
	return sweep(func(pid int) bool {
		if mark, ok := markOf(pid); ok && mark.keeper == l.mark {
			return l.runs(mark.command) || !mark.spares(pid)
		}
		o, ok := readOrphan(pid)
		return ok && groups[o.group]
	})
}

// sweepName kills the processes that dead keepers of a name left running. Nothing says any more which
// commands had ended, so it spares all daemons that may outlive theirs.
func sweepName(name string) int {
	living := livingMarks()
	return sweep(func(pid int) bool {
		mark, ok := markOf(pid)
		return ok && nameOf(mark.keeper) == name && !living[mark.keeper] && !mark.spares(pid)
	})
}

// sweep kills the processes of the host for which meant returns true, and their
// descendants, until none is left or killWithin is over.
func sweep(meant func(pid int) bool) (killed int) {
	seen := map[int]bool{}
	for end := time.Now().Add(killWithin); time.Now().Before(end); {
		var found []int
		for _, pid := range processes() {
			if meant(pid) && lives(pid) {
				found = append(found, pid)
				seen[pid] = true
			}
		}
		if len(found) == 0 {
			break
		}
		killTrees(found)
		<-time.After(sweepEvery)
	}
	return len(seen)
}

// livingMarks returns the marks of the keepers that run. A keeper's mark is its last
// argument.
func livingMarks() map[string]bool {
	marks := map[string]bool{}
	for _, pid := range processes() {
		line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
		if err != nil {
			continue
		}
		args := bytes.Split(bytes.TrimSuffix(line, []byte{0}), []byte{0})
		marks[string(args[len(args)-1])] = true
	}
	return marks
}

// nameOf returns the name in a keeper's mark.
func nameOf(mark string) string {
	dot := strings.LastIndexByte(mark, '.')
	return mark[:max(dot, 0)]
}

// processes returns all processes that are visible here.
func processes() []int {
	dir, err := os.Open("/proc")
	if err != nil {
		return nil
	}
	defer func() { _ = dir.Close() }()
	names, err := dir.Readdirnames(-1)
	if err != nil {
		return nil
	}
	return numbers(names)
}

// lives reports whether a process runs and may be killed. A zombie does not count.
func lives(pid int) bool {
	fields, err := Stat(pid)
	return err == nil && len(fields) > 0 && fields[0] != "Z" && fields[0] != "X" && !errors.Is(syscall.Kill(pid, 0), unix.EPERM)
}
