package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// machine describes the machine and how busy it was.
func machine() string {
	text, _ := os.ReadFile("/proc/loadavg")
	load, _, _ := strings.Cut(string(text), " ")
	return fmt.Sprintf("%s, %s/%s, %d cores, %s, load %s", time.Now().UTC().Format(time.RFC3339),
		runtime.GOOS, runtime.GOARCH, runtime.NumCPU(), runtime.Version(), load)
}

// peakResident returns the largest resident set that a process has had, in bytes.
func peakResident(pid int) (int64, error) { return memoryOf(pid, "VmHWM:") }

// resident returns the resident set of a process, in bytes.
func resident(pid int) (int64, error) { return memoryOf(pid, "VmRSS:") }

func memoryOf(pid int, field string) (int64, error) {
	kib, err := procField(pid, "status", field)
	return kib << 10, err
}

// writtenBy returns how many bytes a process has caused the kernel to write to disks.
func writtenBy(pid int) (int64, error) { return procField(pid, "io", "\nwrite_bytes:") }

// procField returns the number after a field's name in a file of /proc/PID.
func procField(pid int, file, field string) (n int64, err error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(text), field)
	_, err = fmt.Sscan(rest, &n)
	return n, err
}

// cpuOf returns the processor time of a process itself, and that of its whole tree, including
// the descendants that have ended.
func cpuOf(pid int) (own, tree time.Duration) {
	// The fields of /proc/PID/stat after the name. Times are in ticks of 10 ms.
	const parent, utime, stime, cutime, cstime, tick = 1, 11, 12, 13, 14, 10 * time.Millisecond
	used, children := map[int]time.Duration{}, map[int][]int{}
	files, _ := filepath.Glob("/proc/[0-9]*/stat") // the pattern is valid
	for _, file := range files {
		stat, err := os.ReadFile(file)
		if err != nil {
			continue // the process has ended
		}
		fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
		field := func(i int) int { n, _ := strconv.Atoi(fields[i]); return n }
		id, _ := strconv.Atoi(filepath.Base(filepath.Dir(file)))
		children[field(parent)] = append(children[field(parent)], id)
		used[id] = time.Duration(field(utime)+field(stime)+field(cutime)+field(cstime)) * tick
		if id == pid {
			own = time.Duration(field(utime)+field(stime)) * tick
		}
	}
	for queue := []int{pid}; len(queue) > 0; queue = append(queue[1:], children[queue[0]]...) {
		tree += used[queue[0]]
	}
	return own, tree
}

// childrenOf returns the children of a process.
func childrenOf(pid int) (children []int) {
	files, _ := filepath.Glob("/proc/[0-9]*/status") // the pattern is valid
	for _, file := range files {
		if status, _ := os.ReadFile(file); bytes.Contains(status, fmt.Appendf(nil, "\nPPid:\t%d\n", pid)) {
			id, _ := strconv.Atoi(filepath.Base(filepath.Dir(file)))
			children = append(children, id)
		}
	}
	return children
}

// ownCPU returns the processor time of this process, without and with the children that have ended.
func ownCPU() (own, tree time.Duration) {
	used := func(who int) time.Duration {
		var usage syscall.Rusage
		_ = syscall.Getrusage(who, &usage) // the arguments are valid
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	own = used(syscall.RUSAGE_SELF)
	return own, own + used(syscall.RUSAGE_CHILDREN)
}
