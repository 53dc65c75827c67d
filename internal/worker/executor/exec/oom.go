package exec

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// oomKills counts the processes that the kernel has killed for lack of memory in the worker's own cgroup. It
// is for commands that have no memory cgroup of their own, and is safe for concurrent use.
type oomKills struct {
	file string // empty if the host has no such count

	mu     sync.Mutex
	count  int
	readAt time.Time
}

// newOOMKills finds the count of cgroup v1 or v2. In a container, the own cgroup is the top of the mount.
func newOOMKills() *oomKills {
	const mount = "/sys/fs/cgroup"
	own, _ := os.ReadFile("/proc/self/cgroup")
	var candidates []string
	for line := range strings.Lines(string(own)) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		switch controller, path, _ := strings.Cut(rest, ":"); controller {
		case "memory":
			candidates = append(candidates, filepath.Join(mount, "memory", path, "memory.oom_control"), filepath.Join(mount, "memory", "memory.oom_control"))
		case "":
			candidates = append(candidates, filepath.Join(mount, path, "memory.events"), filepath.Join(mount, "memory.events"))
		}
	}
	for _, file := range candidates {
		if _, err := os.Stat(file); err == nil {
			return &oomKills{file: file}
		}
	}
	return &oomKills{}
}

// within returns the count as it was at most age ago. Thousands of starts a second thus share one read.
func (k *oomKills) within(age time.Duration) int {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.file != "" && time.Since(k.readAt) >= age {
		text, _ := os.ReadFile(k.file)
		k.count, k.readAt = oomKillsIn(text), time.Now()
	}
	return k.count
}

// explains reports whether the kernel has killed a process since the count was before, and the command has died
// of SIGKILL. A shell exits with 137 if its last command has. Either fact alone proves nothing.
func (k *oomKills) explains(status syscall.WaitStatus, before int) bool {
	const killedInShell = 128 + int(syscall.SIGKILL)
	killed := status.Signal() == syscall.SIGKILL || status.ExitStatus() == killedInShell
	return killed && k.within(0) > before
}

// oomKillsIn reads memory.oom_control of v1 or memory.events of v2.
func oomKillsIn(text []byte) int {
	for line := range strings.Lines(string(text)) {
		if count, ok := strings.CutPrefix(strings.TrimSpace(line), "oom_kill "); ok {
			n, _ := strconv.Atoi(count)
			return n
		}
	}
	return 0
}
