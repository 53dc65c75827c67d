package keeper

import (
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/telemetry/cgroup"
)

// The kernel kills the process with the most memory, and adds a thousandth of all memory for each point of
// oom_score_adj. A command gets the points for Belfry's own size, so that it dies before Belfry, whose death would end all
// commands. With many more, small commands would die before another program that leaks.
const (
	minOOMPoints = 10
	maxOOMScore  = 1000
	// growthMargin allows for what Belfry grows by while a command runs.
	growthMargin = 1.25
)

// ownSizes are the sizes to which Belfry's own is rounded up. They are few, because the keeper must tell the scores that
// the worker has set from those that programs have chosen, and only has their values.
func ownSizes() []float64 {
	return []float64{128 << 20, 192 << 20, 256 << 20, 384 << 20, 512 << 20, 1 << 30, 2 << 30}
}

// roundedSize returns the one of ownSizes for a process with so many resident bytes.
func roundedSize(resident float64) float64 {
	sizes := ownSizes()
	i, _ := slices.BinarySearch(sizes, resident*growthMargin)
	return sizes[min(i, len(sizes)-1)]
}

// ownMemory is what the score of a command depends on.
type ownMemory struct {
	// size is the rounded size of this process, and total all memory that it may use, or 0.
	size, total float64
	score       int
}

// measured spares each start of a command the reading of the memory limits.
var measured struct { //nolint:gochecknoglobals // these are facts of the process
	sync.Mutex
	memory ownMemory
	at     time.Time
}

// measureMemory returns the ownMemory as of the last second. It follows a limit that
// changes while Belfry runs, as with "docker update". A daemon whose run began before that keeps its raised score.
func measureMemory() ownMemory {
	measured.Lock()
	defer measured.Unlock()
	if time.Since(measured.at) > time.Second {
		total, _ := cgroup.Memory("/")
		measured.memory = ownMemory{size: roundedSize(residentBytes()), total: total, score: oomScore("self")}
		measured.at = time.Now()
	}
	return measured.memory
}

// residentBytes returns the size of this process as the kernel counts it, which includes the pages of its program.
func residentBytes() float64 {
	text, _ := os.ReadFile("/proc/self/statm")
	var virtual, resident int
	_, _ = fmt.Sscan(string(text), &virtual, &resident) // without the file, the least size applies
	return float64(resident) * float64(os.Getpagesize())
}

// oomPointsFor returns the points of a command if Belfry has own bytes of total, which is 0 if that is unknown.
func oomPointsFor(own, total float64) int {
	if total == 0 {
		return minOOMPoints
	}
	return min(max(int(math.Ceil(maxOOMScore*own/total)), minOOMPoints), maxOOMScore)
}

// ordinaryOOMScore is the score that cron would give a command. It leaves out any protection that Belfry has.
func ordinaryOOMScore() int { return max(measureMemory().score, 0) }

// CommandOOMScore returns the oom_score_adj of a running command.
func CommandOOMScore() int {
	own := measureMemory()
	return raisedOOMScore(own.size, own.total)
}

func raisedOOMScore(own, total float64) int {
	return min(ordinaryOOMScore()+oomPointsFor(own, total), maxOOMScore)
}

// isFromBelfry reports whether a process has inherited its score from Belfry, or Belfry may have raised it.
func isFromBelfry(score int) bool {
	own := measureMemory()
	isRaised := func(size float64) bool { return score == raisedOOMScore(size, own.total) }
	return score == own.score || slices.ContainsFunc(ownSizes(), isRaised)
}

// RaiseOOMScore gives a running command and its descendants their score. Those of a command that lingers may
// outlive it unseen, so they get the ordinary one. Raising a score needs no privileges, but fails for a setuid program.
func RaiseOOMScore(pid int, lingers bool) {
	score := CommandOOMScore()
	if lingers {
		score = ordinaryOOMScore()
	}
	for _, member := range Tree(pid) {
		setOOMScore(member, score)
	}
}

// setOOMScore changes the score of a process, unless that has chosen its own, as with choom.
func setOOMScore(pid, score int) {
	now := oomScore(strconv.Itoa(pid))
	if now != score && isFromBelfry(now) {
		_ = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", pid), []byte(strconv.Itoa(score)), 0)
	}
}

func oomScore(process string) int {
	text, _ := os.ReadFile("/proc/" + process + "/oom_score_adj")
	score, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	return score
}
