//go:build linux

package main

import (
	"errors"
	"os"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/worker/executor/microvm/wire"
)

const (
	cgroupRoot = "/sys/fs/cgroup"
	cgroup     = cgroupRoot + "/run"

	// The memory is measured every measureMillis, and at once when it may exceed its limit by memorySlack.
	measureMillis = 100
	memorySlack   = 4 << 20
)

// bound has a command with limits begin in a cgroup. The result is nil without a limit on memory.
func bound(c *wire.Command, attr *syscall.SysProcAttr) (m *memoryLimit, err error) {
	if c.Pids == 0 && c.MemoryBytes == 0 {
		return nil, nil
	}
	if err := errors.Join(unix.Mount("cgroup", cgroupRoot, "cgroup2", 0, ""), os.Mkdir(cgroup, 0o755)); err != nil {
		return nil, err
	}
	if c.Pids > 0 {
		if err := errors.Join(enable("pids"), set("pids.max", int64(c.Pids))); err != nil {
			return nil, err
		}
	}
	if c.MemoryBytes > 0 {
		if err := errors.Join(enable("memory"), set("memory.high", c.MemoryBytes+memorySlack)); err != nil {
			return nil, err
		}
		m = &memoryLimit{bytes: c.MemoryBytes}
		if m.events, err = unix.Open(cgroup+"/memory.events", unix.O_CLOEXEC, 0); err != nil {
			return nil, err
		}
	}
	attr.UseCgroupFD = true
	attr.CgroupFD, err = unix.Open(cgroup, unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	return m, err
}

// peakMemory returns the peak of the command's cgroup in bytes, or 0 if that does not count memory.
func peakMemory() int64 {
	text, _ := os.ReadFile(cgroup + "/memory.peak")
	peak, _ := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	return peak
}

func enable(controller string) error {
	return os.WriteFile(cgroupRoot+"/cgroup.subtree_control", []byte("+"+controller), 0)
}

func set(file string, value int64) error {
	return os.WriteFile(cgroup+"/"+file, strconv.AppendInt(nil, value, 10), 0)
}

// memoryLimit bounds the memory of the command's processes. memory.max cannot, because it also counts
// the written files, which have a share of their own. So memory.high stalls the processes and
// wakes the init, which either kills them or makes room for their files.
type memoryLimit struct {
	bytes  int64
	events int // a descriptor of memory.events
}

// enforce returns when it has killed the command.
func (m *memoryLimit) enforce(p *process) {
	const confirmations = 3 // a file that comes and goes during one measurement looks like shared memory
	buf := make([]byte, 256)
	for over := 0; over < confirmations; {
		_, _ = unix.Pread(m.events, buf, 0) // or Poll would return at once
		processes, total := measure()
		if processes > m.bytes {
			over++
			continue
		}
		over = 0
		_ = set("memory.high", max(total-processes, 0)+m.bytes+memorySlack)
		_, _ = unix.Poll([]unix.PollFd{{Fd: int32(m.events), Events: unix.POLLPRI}}, measureMillis)
	}
	p.overLimit.Store(true)
	_ = unix.Kill(-1, unix.SIGKILL)
}

// measure returns the bytes of the command's processes, and those of its cgroup with files and caches.
func measure() (processes, total int64) {
	current, _ := os.ReadFile(cgroup + "/memory.current")
	total, _ = strconv.ParseInt(strings.TrimSpace(string(current)), 10, 64)
	files := writtenBytes()
	raw, _ := os.ReadFile(cgroup + "/memory.stat")
	stat := string(raw)
	shared := max(counter(stat, "shmem")-max(files, writtenBytes()), 0)
	return counter(stat, "anon") + counter(stat, "kernel_stack") + counter(stat, "pagetables") + shared, total
}

// writtenBytes returns the size of the files that were written to the root file system.
func writtenBytes() int64 {
	var fs unix.Statfs_t
	_ = unix.Statfs("/", &fs)
	return int64((fs.Blocks - fs.Bfree) * uint64(fs.Bsize))
}

// counter returns the number after a name in the lines of a file of the kernel, or 0.
func counter(text, name string) (n int64) {
	for line := range strings.Lines(text) {
		if value, ok := strings.CutPrefix(line, name+" "); ok {
			n, _ = strconv.ParseInt(strings.TrimSpace(value), 10, 64)
		}
	}
	return n
}
