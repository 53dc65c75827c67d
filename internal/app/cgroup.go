package app

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

// cgroup reads the limits and the usage of the process's own control group. It
// reads the files at each scrape. In a container, the group appears as the
// root.
type cgroup struct {
	// memory and cpu are the folders of the group. With cgroup v2 they are the
	// same. They are empty if there is no group.
	memory, cpu string
	v2          bool
}

// noLimit is the smallest value by which cgroup v1 expresses that there is no
// limit.
const noLimit = 1 << 60

// ownCgroup returns the process's group. root is "/" except in tests.
func ownCgroup(root string) cgroup {
	text, err := os.ReadFile(filepath.Join(root, "proc/self/cgroup"))
	if err != nil {
		return cgroup{}
	}
	mount := filepath.Join(root, "sys/fs/cgroup")
	var c cgroup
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
					return cgroup{memory: dir, cpu: dir, v2: true}
				}
			}
		}
	}
	return c
}

// folder returns the group's folder. In a container it is the mount itself.
func folder(mount, path, file string) string {
	for _, dir := range []string{filepath.Join(mount, path), mount} {
		if _, err := os.Stat(filepath.Join(dir, file)); err == nil {
			return dir
		}
	}
	return ""
}

// registerMetrics registers the metrics of the group. A limit of 0 means that there is
// none.
func (c cgroup) registerMetrics(k *metric.Factory) {
	k.GaugeFunc(metric.Saturation, "belfry_cgroup_memory_limit_bytes",
		"Memory limit of the process's control group, or 0.", c.memoryLimit)
	k.GaugeFunc(metric.Saturation, "belfry_cgroup_memory_used_bytes",
		"Memory that the process's control group uses, without inactive cached files.", c.memoryUsed)
	k.GaugeFunc(metric.Saturation, "belfry_cgroup_cpu_limit_cores",
		"Processor limit of the process's control group, or 0.", c.cpuLimit)
	k.CounterFunc(metric.Saturation, "belfry_cgroup_cpu_throttled_seconds_total",
		"Time for which the processor limit stopped the process's control group.", c.throttled)
}

func (c cgroup) memoryLimit() float64 {
	limit := number(c.memory, c.name("memory.max", "memory.limit_in_bytes"), 0)
	if limit >= noLimit {
		return 0
	}
	return limit
}

// memoryUsed leaves out the cached files that the kernel would drop first. They stay until the limit is reached.
func (c cgroup) memoryUsed() float64 {
	if c.memory == "" {
		return 0
	}
	all := number(c.memory, c.name("memory.current", "memory.usage_in_bytes"), 0)
	cached := namedNumber(filepath.Join(c.memory, "memory.stat"), c.name("inactive_file", "total_inactive_file"))
	return max(all-cached, 0)
}

func (c cgroup) cpuLimit() float64 {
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

// throttled returns a value from cpu.stat, which is in µs or ns.
func (c cgroup) throttled() float64 {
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

func (c cgroup) name(v2, v1 string) string {
	if c.v2 {
		return v2
	}
	return v1
}

// number returns a field of a file, counted from 0. It returns 0 if the field
// is missing or says max.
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
