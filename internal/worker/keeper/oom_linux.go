package keeper

import (
	"fmt"
	"math"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/telemetry/cgroup"
)

// The kernel kills the process with the most memory, and adds a thousandth of all memory for each point of
// oom_score_adj. A command gets the points for ownSize, so that it dies before Belfry, whose death would end all
// commands. With many more, small commands would die before another program that leaks.
const (
	ownSize                    = 128 << 20
	minOOMPoints, maxOOMPoints = 10, 500
	maxOOMScore                = 1000
)

// measuredPoints spares each start of a command the reading of the memory limits.
var measuredPoints struct { //nolint:gochecknoglobals // the limits are those of the process
	sync.Mutex
	points int
	at     time.Time
}

// oomPoints follows a limit that changes while Belfry runs, as with "docker update". A daemon whose run began
// before such a change keeps its raised score, because setOOMScore recognises Belfry's score by its value.
func oomPoints() int {
	m := &measuredPoints
	m.Lock()
	defer m.Unlock()
	if time.Since(m.at) > time.Second {
		total, _ := cgroup.Memory("/")
		m.points, m.at = oomPointsFor(total), time.Now()
	}
	return m.points
}

// oomPointsFor returns the points of a command if there are so many bytes of memory, or 0 if that is unknown.
func oomPointsFor(memory float64) int {
	if memory == 0 {
		return minOOMPoints
	}
	return min(max(int(math.Ceil(maxOOMScore*ownSize/memory)), minOOMPoints), maxOOMPoints)
}

// ordinaryOOMScore is the score that cron would give a command. It leaves out any protection that Belfry has.
func ordinaryOOMScore() int { return max(oomScore("self"), 0) }

// CommandOOMScore returns the oom_score_adj of a running command.
func CommandOOMScore() int { return min(ordinaryOOMScore()+oomPoints(), maxOOMScore) }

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
	isFromBelfry := now == oomScore("self") || now == CommandOOMScore()
	if isFromBelfry && now != score {
		_ = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", pid), []byte(strconv.Itoa(score)), 0)
	}
}

func oomScore(process string) int {
	text, _ := os.ReadFile("/proc/" + process + "/oom_score_adj")
	score, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	return score
}
