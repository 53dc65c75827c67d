//go:build !linux

package cpuuse

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"time"
)

// readProcesses returns all processes, as ps lists them. It does not know their threads, or the time of children
// that have ended.
func readProcesses(ctx context.Context, _ map[int]bool) (all []process) {
	table, _ := exec.CommandContext(ctx, "/bin/ps", "-A", "-o", "pid=,ppid=,pgid=,state=,time=,args=").Output() // without it, nothing seems to compute
	for line := range strings.Lines(string(table)) {
		var p process
		var state string
		var minutes, seconds float64
		_, err := fmt.Sscanf(strings.TrimSpace(line), "%d %d %d %s %f:%f", &p.pid, &p.parent, &p.group, &state, &minutes, &seconds)
		if err != nil {
			continue
		}
		p.own = time.Duration((minutes*60 + seconds) * float64(time.Second))
		const columnsBeforeArgs = 5
		p.isParent = waitsForRuns(strings.Fields(line)[columnsBeforeArgs:])
		if strings.HasPrefix(state, "R") {
			p.runnable = []int{p.pid}
		}
		all = append(all, p)
	}
	return all
}
