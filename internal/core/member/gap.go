package member

import (
	"slices"
	"time"
)

// A worker that cannot read control starts a run if one lane has no gap between its heartbeats. So a shard
// takes a run from a worker only if every lane has one. A stalled lane drops heartbeats, so time alone does not tell.

const (
	// FewestInGap is the least number of records in a gap.
	FewestInGap = 8
	// longestWithoutGap is for how long another member may send heartbeats between two of a worker.
	longestWithoutGap = 3 * time.Second
)

// IsGap reports whether the records that follow a worker's heartbeat in a lane are a gap. times are those
// of one member's heartbeats among them, in milliseconds since 1970. More records never end a gap.
func IsGap(records int, times []int64) bool {
	if records < FewestInGap || len(times) == 0 {
		return false
	}
	return slices.Max(times)-slices.Min(times) > longestWithoutGap.Milliseconds()
}

// gapAfter reports whether the heartbeats of a scheduler behind the place at are a gap.
func (l *lane) gapAfter(at int64) bool {
	var buffer [WorkerGone]int64
	for _, p := range l.ticks {
		times := buffer[:0]
		for n := int64(1); n <= WorkerGone && p.latest(n) > at; n++ {
			times = append(times, p.times[(p.n-n)%WorkerGone])
		}
		if IsGap(len(times), times) {
			return true
		}
	}
	return false
}

// gapInEachLane reports whether there is a gap behind each of a worker's positions.
func (v *View) gapInEachLane(positions []position) bool {
	for i := range positions {
		if p := &positions[i]; !p.gone && !v.lane(i).gapAfter(p.at) {
			return false
		}
	}
	return true
}
