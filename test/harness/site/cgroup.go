package site

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/belfry-cron/belfry/test/harness/platform"
)

// Cgroups is where the kernel shows its groups of processes.
const Cgroups = "/sys/fs/cgroup"

// Cgroup bounds what some processes use together, as a small host does. It needs root.
type Cgroup struct {
	Dir     string
	unified bool // cgroup v2
}

// NewCgroup returns a group of the controller cpu or memory. Its first bound makes it.
func NewCgroup(controller, name string) Cgroup {
	if _, err := os.Stat(Cgroups + "/cgroup.controllers"); err == nil {
		return Cgroup{filepath.Join(Cgroups, name), true}
	}
	return Cgroup{filepath.Join(Cgroups, controller, name), false}
}

// Throttle leaves the group so many percent of a processor; 0 lifts the bound.
func (g Cgroup) Throttle(percent float64) error {
	const period = 100_000 // microseconds
	return g.setLimit("cpu.cfs_quota_us", "cpu.max", cmp.Or(int(percent/100*period), -1))
}

// Throttled reports whether the group has ever had to wait for its share.
func (g Cgroup) Throttled() bool {
	stat, err := os.ReadFile(g.Dir + "/cpu.stat")
	return err == nil && regexp.MustCompile(`nr_throttled [1-9]`).Match(stat)
}

// LimitMemory leaves the group so many bytes.
func (g Cgroup) LimitMemory(n int) error { return g.setLimit("memory.limit_in_bytes", "memory.max", n) }

// OOMKilled reports whether the kernel has killed a process of the group for lack of memory.
func (g Cgroup) OOMKilled() bool {
	file := "memory.oom_control"
	if g.unified {
		file = "memory.events"
	}
	counts, err := os.ReadFile(filepath.Join(g.Dir, file))
	return err == nil && regexp.MustCompile(`oom_kill [1-9]`).Match(counts)
}

// setLimit writes a bound into the file of v1 or v2. -1 means none.
func (g Cgroup) setLimit(v1, v2 string, n int) error {
	file, value := v1, strconv.Itoa(n)
	if g.unified {
		file, value = v2, strings.Replace(value, "-1", "max", 1)
	}
	return errors.Join(os.MkdirAll(g.Dir, 0o755), os.WriteFile(filepath.Join(g.Dir, file), []byte(value), 0o644))
}

// Adopt moves a process and its descendants into the group.
func (g Cgroup) Adopt(pid int) error {
	if err := os.WriteFile(g.Dir+"/cgroup.procs", []byte(strconv.Itoa(pid)), 0o644); err != nil {
		return err
	}
	for _, child := range platform.Children(pid) {
		_ = g.Adopt(child) // it may have ended
	}
	return nil
}
