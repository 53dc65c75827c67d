package cgroup

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// shortBelow is the part of its memory that a host or a cgroup has left when it counts as short.
const shortBelow = 0.1

// MemoryPressure returns the percentage of the last 10 s in which all of the host's processes waited for memory. A
// worker holds new commands back while it is high. root is "/" except in tests.
//
// The kernel also counts a neighbour that reclaims pages at its own limit. So the result is 0 unless the host, or the
// cgroup of this process, is short of memory.
func MemoryPressure(root string) float64 {
	text, _ := os.ReadFile(filepath.Join(root, "proc/pressure/memory")) // without the file, there is no number either
	_, full, _ := strings.Cut(string(text), "full avg10=")
	value, _, _ := strings.Cut(full, " ")
	percent, _ := strconv.ParseFloat(value, 64) // 0 if it is not a number
	if percent == 0 {
		return 0
	}
	meminfo, own := filepath.Join(root, "proc/meminfo"), Own(root)
	hostIsShort := namedNumber(meminfo, "MemAvailable:") < shortBelow*namedNumber(meminfo, "MemTotal:")
	cgroupIsShort := own.MemoryLimit() > 0 && own.MemoryUsed() > (1-shortBelow)*own.MemoryLimit()
	if !hostIsShort && !cgroupIsShort {
		return 0
	}
	return percent
}

// namedNumber returns the number after name in a file that has a name and a number on each line, such as /proc/meminfo.
// It returns 0 if there is none.
func namedNumber(file, name string) float64 {
	text, _ := os.ReadFile(file)
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if len(fields) > 1 && fields[0] == name {
			n, _ := strconv.ParseFloat(fields[1], 64)
			return n
		}
	}
	return 0
}
