package cgroup

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// Group is the control group of this process. Its methods read the files anew each time, because limits can change
// while the process runs. In a container, the group appears as the root.
type Group struct {
	// memory and cpu are the folders of the group. With cgroup v2 they are the
	// same. They are empty if there is no group.
	memory, cpu string
	v2          bool
}

// noLimit is the smallest value by which cgroup v1 expresses that there is no
// limit.
const noLimit = 1 << 60

// Own finds the control group of this process, under cgroup v1 or v2. If there is none, all values of the result are 0.
// root is "/" except in tests.
func Own(root string) Group {
	text, err := os.ReadFile(filepath.Join(root, "proc/self/cgroup"))
	if err != nil {
		return Group{}
	}
	mount := filepath.Join(root, "sys/fs/cgroup")
	var c Group
	for line := range strings.Lines(string(text)) {
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(parts) != 3 {
			continue
		}
		for controller := range strings.SplitSeq(parts[1], ",") {
			switch controller {
			case "memory":
				c.memory = folder(filepath.Join(mount, "memory"), parts[2], "memory.usage_in_bytes")
			case "cpu":
				c.cpu = folder(filepath.Join(mount, "cpu"), parts[2], "cpu.cfs_quota_us")
			case "":
				if dir := folder(mount, parts[2], "memory.current"); dir != "" {
					return Group{memory: dir, cpu: dir, v2: true}
				}
			}
		}
	}
	return c
}

// folder returns the folder of a control group that has the given file, or "". That is path below the mount, except in
// a container, where the group is the mount itself.
func folder(mount, path, file string) string {
	for _, dir := range []string{filepath.Join(mount, path), mount} {
		if _, err := os.Stat(filepath.Join(dir, file)); err == nil {
			return dir
		}
	}
	return ""
}

// MemoryLimit returns how many bytes the group may use, or 0 if it has no limit.
func (c Group) MemoryLimit() float64 {
	limit := number(c.memory, c.name("memory.max", "memory.limit_in_bytes"), 0)
	if limit >= noLimit {
		return 0
	}
	return limit
}

// MemoryUsed returns how many bytes the group uses. It leaves out the cached files that the kernel would drop first,
// because those stay until the limit is reached, and every group would look full.
func (c Group) MemoryUsed() float64 {
	if c.memory == "" {
		return 0
	}
	all := number(c.memory, c.name("memory.current", "memory.usage_in_bytes"), 0)
	cached := namedNumber(filepath.Join(c.memory, "memory.stat"), c.name("inactive_file", "total_inactive_file"))
	return max(all-cached, 0)
}

// CPULimit returns how many processors the group may use, such as 0.5, or 0 if it has no limit.
func (c Group) CPULimit() float64 {
	var quota, period float64
	if c.v2 {
		quota, period = number(c.cpu, "cpu.max", 0), number(c.cpu, "cpu.max", 1)
	} else {
		quota, period = number(c.cpu, "cpu.cfs_quota_us", 0), number(c.cpu, "cpu.cfs_period_us", 0)
	}
	if quota <= 0 || period <= 0 {
		return 0
	}
	return quota / period
}

// Throttled returns for how many seconds in all the kernel has paused the group because it had reached its processor
// limit.
func (c Group) Throttled() float64 {
	text, err := os.ReadFile(filepath.Join(c.cpu, "cpu.stat"))
	if c.cpu == "" || err != nil {
		return 0
	}
	units := map[string]time.Duration{"throttled_usec": time.Microsecond, "throttled_time": time.Nanosecond}
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		n, err := strconv.ParseFloat(value, 64)
		if unit := units[name]; unit > 0 && err == nil {
			return n * unit.Seconds()
		}
	}
	return 0
}

// name chooses between the names that a file or a key has under cgroup v2 and v1, by the version of this group.
func (c Group) name(v2, v1 string) string {
	if c.v2 {
		return v2
	}
	return v1
}

// number returns the number in a field of a control group's file, such as the period in cpu.max. Fields count from 0.
// It returns 0 if the file or the field is missing, or says "max" for no limit.
func number(dir, file string, field int) float64 {
	if dir == "" {
		return 0
	}
	text, err := os.ReadFile(filepath.Join(dir, file))
	if err != nil {
		return 0
	}
	fields := strings.Fields(string(text))
	if field >= len(fields) {
		return 0
	}
	n, err := strconv.ParseFloat(fields[field], 64)
	if err != nil {
		return 0
	}
	return n
}
