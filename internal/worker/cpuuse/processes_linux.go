package cpuuse

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/worker/keeper"
)

// The indexes of the fields of /proc/PID/stat in the result of keeper.Stat.
const (
	statState, statParent, statGroup     = 0, 1, 2
	statUser, statSystem                 = 11, 12
	statChildrenUser, statChildrenSystem = 13, 14
	statThreads, statResident            = 17, 21
)

// tick is the unit of the times in /proc, which is the same on all architectures that Go supports.
const tick = 10 * time.Millisecond

// readProcesses returns all processes. Of those in skip, it only returns the ID.
func readProcesses(_ context.Context, skip map[int]bool) (all []process) {
	for _, pid := range numbersIn("/proc") {
		if skip[pid] {
			all = append(all, process{pid: pid})
			continue
		}
		stat, err := keeper.Stat(pid)
		if err != nil || len(stat) <= statResident { // it has ended
			continue
		}
		number := func(field int) int {
			n, _ := strconv.Atoi(stat[field]) // the kernel writes numbers
			return n
		}
		p := process{pid: pid, parent: number(statParent), group: number(statGroup), resident: number(statResident) * os.Getpagesize()}
		p.own = time.Duration(number(statUser)+number(statSystem)) * tick
		p.children = time.Duration(number(statChildrenUser)+number(statChildrenSystem)) * tick
		p.isParent = isParent(pid)
		switch {
		case number(statThreads) > 1:
			p.runnable = runnableThreads(pid)
		case stat[statState] == "R":
			p.runnable = []int{pid}
		}
		all = append(all, p)
	}
	return all
}

// isParent reports whether a process waits for other runs. It looks at the name first, because reading the command line
// of a process that hangs on a network share can hang too.
func isParent(pid int) bool {
	name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid)) // both files are missing if it has ended
	if !isBelfry(strings.TrimSpace(string(name))) {
		return false
	}
	line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	return waitsForRuns(strings.Split(string(line), "\x00"))
}

// maxThreads bounds the threads of one process whose state is read. The CPU time of the others still counts.
const maxThreads = 256

func runnableThreads(pid int) (runnable []int) {
	threads := numbersIn(fmt.Sprintf("/proc/%d/task", pid))
	for _, thread := range threads[:min(len(threads), maxThreads)] {
		stat, err := keeper.Stat(thread) // /proc has a hidden folder for each thread
		if err == nil && len(stat) > statState && stat[statState] == "R" {
			runnable = append(runnable, thread)
		}
	}
	return runnable
}

// numbersIn returns the names in a folder that are numbers, or none if it cannot be read.
func numbersIn(folder string) (numbers []int) {
	entries, _ := os.ReadDir(folder)
	for _, e := range entries {
		if n, err := strconv.Atoi(e.Name()); err == nil {
			numbers = append(numbers, n)
		}
	}
	return numbers
}
