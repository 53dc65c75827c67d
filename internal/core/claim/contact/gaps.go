package contact

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// A worker cannot tell from its own clocks whether its machine was paused, because they may have stopped too.
// But the lanes show it: between two of its heartbeats, there are several seconds of the heartbeats of others.
// A shard only takes runs from a worker after such a gap (member.IsGap).

const (
	// maxLaneRead bounds the records of one LaneRange. If there are more, the lane proves nothing.
	maxLaneRead = 100_000
	// maxOwnHeartbeats bounds the heartbeats that are remembered for each lane. That is enough for ControlLost.
	maxOwnHeartbeats = 400
)

// LaneRecord is a heartbeat in a lane.
type LaneRecord struct {
	Offset int64
	// Member is the record's key. At is its timestamp, by that member's clock.
	Member string
	At     time.Time
}

// LaneRange is the records of a lane from one offset to another, both included.
type LaneRange struct {
	Lane     int
	From, To int64
}

// gaps has an entry for each lane, and looks there for gaps between the worker's own heartbeats. A check uses
// it when the control topic does not answer.
type gaps []laneGaps

// laneGaps is how far one lane is known to have no gap.
type laneGaps struct {
	// own has the acknowledged heartbeats, oldest first. It begins with the last one before the latest look-up
	// of control. A shard that has taken runs during an earlier gap had committed their recalls before that look-up.
	own []ownHeartbeat
	// anchored says that own does begin with such a heartbeat.
	anchored bool
	// proved is the index in own up to which there is no gap.
	proved int
	// asked is the end of the latest LaneRange, and reading says that it has no answer yet.
	asked   int64
	reading bool
}

// ownHeartbeat is a heartbeat of this worker that a lane has acknowledged.
type ownHeartbeat struct {
	offset, number int64
	ackedAt        time.Duration
}

// acked records the offset of a heartbeat that a lane has acknowledged, for each HeartbeatAcked. If few
// records lie between it and the one before, that proves at once that there is no gap. The lane starts over if
// its offsets went back, or if it has maxOwnHeartbeats.
func (g gaps) acked(in Ack, now held.Now) {
	// A broker that takes a heartbeat for a duplicate may not know its offset.
	if in.Lane < 0 || in.Lane >= len(g) || in.Offset < 0 {
		return
	}
	l := &g[in.Lane]
	recreated := len(l.own) > 0 && in.Offset <= l.own[len(l.own)-1].offset
	if recreated || len(l.own) == maxOwnHeartbeats {
		*l = laneGaps{reading: l.reading}
	}
	l.own = append(l.own, ownHeartbeat{offset: in.Offset, number: in.Number, ackedAt: now.Mono})
	l.prove(nil)
}

// controlRead forgets the worker's heartbeats from before asked, except for the last one in each lane. It is
// called when the control topic has been read as of that time. Earlier gaps no longer matter, because the
// worker has read any recall that they caused.
func (g gaps) controlRead(asked time.Duration) {
	for i := range g {
		l := &g[i]
		for len(l.own) > 1 && l.own[1].ackedAt <= asked {
			l.own, l.proved = l.own[1:], max(l.proved-1, 0)
		}
		l.anchored = len(l.own) > 0 && l.own[0].ackedAt <= asked
		l.prove(nil)
	}
}

// provedUpTo returns the number of the latest heartbeat up to which some lane has had no gap since the control
// topic was last read, or 0. A check that falls back on the lanes passes when this reaches the heartbeat that
// it waits for.
func (g gaps) provedUpTo() (number int64) {
	for i := range g {
		if l := &g[i]; l.anchored {
			number = max(number, l.own[l.proved].number)
		}
	}
	return number
}

// startReads returns a range to read for each lane in which the offsets alone do not rule out a gap. It is called at
// the end of a step while a check falls back on the lanes. A lane has one read at a time, and at most one for
// each new heartbeat.
func (g gaps) startReads() (reads []LaneRange) {
	for i := range g {
		l := &g[i]
		if l.reading || !l.anchored {
			continue
		}
		from, to := l.own[l.proved].offset, l.own[len(l.own)-1].offset
		if to > max(from, l.asked) && to-from <= maxLaneRead {
			l.asked, l.reading = to, true
			reads = append(reads, LaneRange{Lane: i, From: from + 1, To: to})
		}
	}
	return reads
}

// prove finds out how far this worker's heartbeats in one partition of members follow each other without a pause
// in which a scheduler could have found it silent. It advances l.proved over each such pair, and stops at the
// first that may have a gap. It is called after every change of the lane. records are those of a
// LaneRead, or nil if only the offsets are known.
func (l *laneGaps) prove(records []LaneRecord) {
	for l.proved+1 < len(l.own) && withoutGap(l.own[l.proved].offset, l.own[l.proved+1].offset, records) {
		l.proved++
	}
}

// withoutGap reports whether the records between two of the worker's heartbeats, at the offsets after and
// before, are known to span only a short time. That is so if they are very few, or if records has all of them
// and member.IsGap finds no gap. The worker's heartbeats are identified by their offsets, because a process
// that has replaced it would use the same key.
func withoutGap(after, before int64, records []LaneRecord) bool {
	count := before - after - 1
	if count < member.FewestInGap {
		return true
	}
	byOffset := func(r LaneRecord, offset int64) int { return cmp.Compare(r.Offset, offset) }
	from, _ := slices.BinarySearchFunc(records, after+1, byOffset)
	to, _ := slices.BinarySearchFunc(records, before, byOffset)
	if int64(to-from) != count { // they were not read, or compaction has removed them
		return false
	}
	times := map[string][]int64{}
	for _, r := range records[from:to] {
		times[r.Member] = append(times[r.Member], r.At.UnixMilli())
	}
	for _, ofMember := range times {
		if member.IsGap(int(count), ofMember) {
			return false
		}
	}
	return true
}
