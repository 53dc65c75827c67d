package cgroup

import (
	"path/filepath"
	"strings"
)

// Memory returns how many bytes this process and its commands may use, and how many of them are free. Both are 0 if
// the system does not say. root is "/" except in tests.
//
// The limit of any group above this process counts. Under cgroup v2, a worker that limits commands is in a group below
// that of its service.
func Memory(root string) (total, free float64) {
	const kib = 1024
	meminfo, mount := filepath.Join(root, "proc/meminfo"), filepath.Join(root, "sys/fs/cgroup")
	total, free = namedNumber(meminfo, "MemTotal:")*kib, namedNumber(meminfo, "MemAvailable:")*kib
	for group := Own(root); strings.HasPrefix(group.memory, mount); group.memory = filepath.Dir(group.memory) {
		if limit := group.MemoryLimit(); limit > 0 {
			total, free = min(total, limit), min(free, limit-group.MemoryUsed())
		}
	}
	return total, max(free, 0)
}
