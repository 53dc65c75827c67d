package exec

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/belfry-cron/belfry/internal/worker/keeper"
)

// leaf is the cgroup of one command at a time. Its files stay open, since it
// is used again.
type leaf struct {
	path string
	dir  *os.File
	// events says whether a process lives in it, cpu what all that ever ran
	// in it used of the processors, and peak, nil unless the memory controller
	// counts it, the most memory that they held at once. The kernel begins to
	// count again when peak is written to, since Linux 6.12.
	events, cpu, peak *os.File
	// memory counts the kills for want of memory; nil without the memory controller.
	memory *os.File
	// used is what cpu last said, before what it said of earlier commands.
	used, before time.Duration
	// spoilt says that no other command may have it. Linux 6.18 kills also what is
	// started later in a cgroup that was killed once.
	spoilt bool
	// limits are the settings that its last command had.
	limits []setting
}

func newLeaf(path string) (*leaf, error) {
	if err := os.Mkdir(path, 0o755); err != nil {
		return nil, fmt.Errorf("making a cgroup: %w", err)
	}
	l := &leaf{path: path}
	var errs [3]error
	l.dir, errs[0] = os.Open(path)
	l.events, errs[1] = openUnpolled(filepath.Join(path, "cgroup.events"))
	l.cpu, errs[2] = openUnpolled(filepath.Join(path, "cpu.stat"))
	if err := errors.Join(errs[:]...); err != nil {
		return nil, errors.Join(fmt.Errorf("opening a cgroup: %w", err), l.remove())
	}
	var err error
	if l.peak, err = os.OpenFile(filepath.Join(path, "memory.peak"), os.O_RDWR, 0); err != nil {
		l.peak, _ = os.Open(filepath.Join(path, "memory.peak")) // before Linux 6.12
	}
	l.memory, _ = openUnpolled(filepath.Join(path, "memory.events"))
	return l, nil
}

// file is the cgroup's open directory; nil of none.
func (l *leaf) file() *os.File {
	if l == nil {
		return nil
	}
	return l.dir
}

// pathEnd returns the last two parts of the cgroup's path, which are the same in every cgroup namespace; "" of none.
func (l *leaf) pathEnd() string {
	if l == nil {
		return ""
	}
	return "/" + filepath.Base(filepath.Dir(l.path)) + "/" + filepath.Base(l.path)
}

// moveOut moves the processes of the cgroup to that of this process. It repeats that for those that fork meanwhile.
func (l *leaf) moveOut() error {
	if l == nil || l.empty() {
		return nil
	}
	target := filepath.Dir(filepath.Dir(l.path))
	if _, err := os.Stat(filepath.Join(target, selfGroup)); err == nil {
		target = filepath.Join(target, selfGroup)
	}
	return retry(func() error {
		var errs []error
		for _, pid := range l.pids() {
			errs = append(errs, write(target, "cgroup.procs", strconv.Itoa(pid)))
		}
		if l.empty() {
			return nil
		}
		return errors.Join(append(errs, errors.New("processes are left in the cgroup"))...)
	})
}

// kill ends every process in the cgroup and below, also such as are just
// being forked, and waits, within bounds, until they are dead.
func (l *leaf) kill() {
	if l.empty() {
		return
	}
	l.spoilt = true
	_ = os.WriteFile(filepath.Join(l.path, "cgroup.kill"), []byte("1"), 0)
	_ = retry(func() error {
		if !l.empty() {
			return errors.New("still dying")
		}
		return nil
	})
}

// empty reports whether no living process is in the cgroup or below.
func (l *leaf) empty() bool {
	events, err := contents(l.events)
	return err != nil || bytes.Contains(events, []byte("populated 0"))
}

// pids are the processes in the cgroup itself.
func (l *leaf) pids() []int {
	list, err := os.ReadFile(filepath.Join(l.path, "cgroup.procs"))
	if err != nil {
		return nil
	}
	var pids []int
	for field := range strings.FieldsSeq(string(list)) {
		// 0 stands for a process that cannot be named here; never signal it.
		if pid, err := strconv.Atoi(field); err == nil && pid > 0 {
			pids = append(pids, pid)
		}
	}
	return pids
}

// cpuTime is what all of the command that ran in the cgroup used of the
// processors.
func (l *leaf) cpuTime() (time.Duration, bool) {
	stat, err := contents(l.cpu)
	if err != nil {
		return 0, false
	}
	line, _, _ := strings.Cut(string(stat), "\n")
	usec, err := strconv.ParseInt(strings.TrimPrefix(line, "usage_usec "), 10, 64)
	if err != nil {
		return 0, false
	}
	l.used = time.Duration(usec) * time.Microsecond
	return l.used - l.before, true
}

// peakMemory is the most that the cgroup held at once, in bytes, where the
// memory controller counts it.
func (l *leaf) peakMemory() (int64, bool) {
	if l.peak == nil {
		return 0, false
	}
	text, err := contents(l.peak)
	if err != nil {
		return 0, false
	}
	n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	return n, err == nil
}

// outOfMemory reports whether the kernel has killed a process in the cgroup or below for
// want of memory, under its own limit or that of the worker or the host. The count cannot
// be reset.
func (l *leaf) outOfMemory() bool {
	if l == nil || l.memory == nil {
		return false
	}
	events, err := contents(l.memory)
	return err == nil && oomKillsIn(events) > 0
}

// reset makes the cgroup ready for the next command, now that nobody is in
// it. It reports false if it cannot be used again: somebody was killed in it,
// the command made cgroups in it, or memory of its own is left and would count
// as the next command's. (A directory has two links, and one more for each below
// it.)
func (l *leaf) reset() bool {
	if l.spoilt || l.outOfMemory() || l.peak != nil && !l.forgetMemory() {
		return false
	}
	l.before = l.used
	info, err := l.dir.Stat()
	if err != nil {
		return false
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && stat.Nlink == 2
}

// mostLeft is how much memory an earlier command may leave in a cgroup, in bytes:
// what the kernel keeps of small files that it read.
const mostLeft = 1 << 20

// forgetMemory has the kernel count the peak of memory again. It reports false if it
// cannot, or if too much is still in use.
func (l *leaf) forgetMemory() bool {
	text, err := os.ReadFile(filepath.Join(l.path, "memory.current"))
	if err != nil {
		return false
	}
	left, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	if err != nil || left > mostLeft {
		return false
	}
	_, err = l.peak.WriteAt([]byte("reset"), 0)
	return err == nil
}

// limit replaces the limits of the last command.
func (l *leaf) limit(limits []setting) error {
	if l == nil || slices.Equal(l.limits, limits) {
		return nil
	}
	var all []setting
	for _, old := range l.limits {
		if !slices.ContainsFunc(limits, func(s setting) bool { return s.file == old.file }) {
			all = append(all, setting{old.file, unlimited(old.file), old.optional})
		}
	}
	l.limits = limits
	err := writeAll(l.path, append(all, limits...))
	l.spoilt = l.spoilt || err != nil
	return err
}

// restore sets the limits again, in case the controllers were off. That removes their files
// and forgets their counts, so peak is not opened again: it would miss the earlier memory.
func (l *leaf) restore() error {
	if l == nil {
		return nil
	}
	_ = enable(filepath.Dir(l.path)) // writeAll fails if a limit lacks its controller
	if l.memory != nil {
		_ = l.memory.Close() // only read from
	}
	l.memory, _ = openUnpolled(filepath.Join(l.path, "memory.events"))
	return writeAll(l.path, l.limits)
}

// vacant reports whether the cgroup is still there, and nobody in it.
func (l *leaf) vacant() bool {
	events, err := contents(l.events)
	return err == nil && bytes.Contains(events, []byte("populated 0"))
}

// remove gives the cgroup back.
func (l *leaf) remove() error {
	for _, f := range []*os.File{l.dir, l.events, l.cpu, l.peak, l.memory} {
		if f != nil {
			_ = f.Close() // only read from
		}
	}
	return keeper.RemoveCgroup(l.path)
}

// contents reads a small file of the kernel's from its beginning. ReadAt would ask a second time,
// only to hear that the file has ended.
func contents(f *os.File) ([]byte, error) {
	buf := make([]byte, 1<<10)
	n, err := syscall.Pread(int(f.Fd()), buf, 0)
	if err != nil {
		return nil, fmt.Errorf("reading of a cgroup: %w", err)
	}
	return buf[:n], nil
}
