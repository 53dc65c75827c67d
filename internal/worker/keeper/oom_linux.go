package keeper

import (
	"cmp"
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
	// growthMargin and leastGrowth allow for what Belfry grows by before commands get a new score. A job that prints
	// several MiB takes `belfry up` from 85 to over 140 MiB within two seconds.
	growthMargin, leastGrowth = 1.25, 64 << 20
	// changeTakes is the time within which each running command has got a new score, which it asks for each second.
	changeTakes = 2500 * time.Millisecond
	// largeShare is the part of all memory from which a command may be the one that fills it.
	largeShare = 0.1
)

// ownSizes are the sizes to which Belfry's own is rounded up. They are few, because the keeper must tell the scores that
// the worker has set from those that programs have chosen, and only has their values.
func ownSizes() []float64 {
	return []float64{128 << 20, 192 << 20, 256 << 20, 384 << 20, 512 << 20, 1 << 30, 2 << 30}
}

// roundedSize returns the one of ownSizes for a process with so many resident bytes.
func roundedSize(resident float64) float64 {
	sizes := ownSizes()
	i, _ := slices.BinarySearch(sizes, max(resident*growthMargin, resident+leastGrowth))
	return sizes[min(i, len(sizes)-1)]
}

// ownMemory is what the score of a command depends on.
type ownMemory struct {
	// size is the rounded size of this process, and total all memory that it may use, or 0.
	size, total float64
	score       int
	// earlierSize is the size before changedAt.
	earlierSize float64
	changedAt   time.Time
}

// setSize is called with each measurement of the rounded size. It ignores a small drop, because a process near the border
// between two sizes would change all scores every few seconds.
func (m *ownMemory) setSize(size float64, now time.Time) {
	switch {
	case m.size == 0:
		m.size = size
	case size > m.size, size <= m.size/2:
		m.size, m.earlierSize, m.changedAt = size, m.size, now
	}
}

// sizeFor returns the size whose points a command of so many bytes gets. Commands do not all learn of a change at once,
// and the points outweigh their own sizes. So a large command gets the higher ones meanwhile, and a small one the lower ones.
func (m *ownMemory) sizeFor(command int64, now time.Time) float64 {
	switch {
	case now.Sub(m.changedAt) >= changeTakes:
		return m.size
	case float64(command) >= largeShare*m.total:
		return max(m.size, m.earlierSize)
	}
	return min(m.size, m.earlierSize)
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
		measured.at = time.Now()
		measured.memory.total, _ = cgroup.Memory("/")
		measured.memory.score = oomScore("self")
		measured.memory.setSize(roundedSize(residentBytes("self")), measured.at)
	}
	return measured.memory
}

// residentBytes returns the size of a process as the kernel counts it, which includes the pages of its program.
func residentBytes(process string) float64 {
	text, _ := os.ReadFile("/proc/" + process + "/statm")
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

// CommandOOMScore returns the oom_score_adj of a running command that has so many bytes, or 0 if they are unknown.
func CommandOOMScore(bytes int64) int {
	own := measureMemory()
	return raisedOOMScore(own.sizeFor(bytes, time.Now()), own.total)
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

// SetOOMScores gives a running command and its descendants a CommandOOMScore in place of the one that they had before.
// The processes of a command that lingers may outlive it unseen, so they get the ordinary score. Setting a score needs no
// privileges, but fails for a setuid program.
func SetOOMScores(pid, before, score int, lingers bool) {
	if lingers {
		score = ordinaryOOMScore()
	}
	if score > before { // or the kernel would kill the command's shell, before its large children have their points
		for _, member := range largestFirst(Tree(pid)) {
			setOOMScore(member, before, score)
		}
	}
	for _, member := range Tree(pid) { // parents come first, so no new child is left out
		setOOMScore(member, before, score)
	}
}

func largestFirst(pids []int) []int {
	sizes := map[int]float64{}
	for _, pid := range pids {
		sizes[pid] = residentBytes(strconv.Itoa(pid))
	}
	slices.SortFunc(pids, func(a, b int) int { return cmp.Compare(sizes[b], sizes[a]) })
	return pids
}

// setOOMScore changes the score of a process, unless that has chosen its own, as with choom. before is one that Belfry is
// known to have set, perhaps under another memory limit.
func setOOMScore(pid, before, score int) {
	now := oomScore(strconv.Itoa(pid))
	isOurs := now == before || isFromBelfry(now)
	if now != score && isOurs {
		_ = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", pid), []byte(strconv.Itoa(score)), 0)
	}
}

func oomScore(process string) int {
	text, _ := os.ReadFile("/proc/" + process + "/oom_score_adj")
	score, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	return score
}
