package claim

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
)

// A worker cannot tell from its own clocks whether its machine was paused, because they may have stopped too.
// But the lanes show it: between two of its heartbeats, there are several seconds of the heartbeats of others.
// A shard only takes runs from a worker after such a gap (member.IsGap).

const (
	// maxLaneRead bounds the records of one ReadLane. If there are more, the lane proves nothing.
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

// gaps looks for gaps between the worker's heartbeats, in each lane.
type gaps []laneGaps

type laneGaps struct {
	// own has the acknowledged heartbeats, oldest first. It begins with the last one before the latest look-up
	// of control. A shard that has taken runs during an earlier gap had committed their recalls before that look-up.
	own []ownHeartbeat
	// anchored says that own does begin with such a heartbeat.
	anchored bool
	// proved is the index in own up to which there is no gap.
	proved int
	// asked is the end of the latest ReadLane, and reading says that it has no answer yet.
	asked   int64
	reading bool
}

type ownHeartbeat struct {
	offset, number int64
	ackedAt        time.Duration
}

// acked notes a heartbeat that a lane has acknowledged.
func (g gaps) acked(in HeartbeatAcked, now Now) {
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

// controlRead forgets the heartbeats that a look-up of control at that time has made irrelevant.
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

// provedUpTo returns the number of the latest heartbeat up to which some lane has no gap since the latest look-up of control.
func (g gaps) provedUpTo() (number int64) {
	for i := range g {
		if l := &g[i]; l.anchored {
			number = max(number, l.own[l.proved].number)
		}
	}
	return number
}

// requestReads asks for the records between the heartbeats that may have a gap. It asks once for each new heartbeat.
func (g gaps) requestReads(out *effects) {
	for i := range g {
		l := &g[i]
		if l.reading || !l.anchored {
			continue
		}
		from, to := l.own[l.proved].offset, l.own[len(l.own)-1].offset
		if to > max(from, l.asked) && to-from <= maxLaneRead {
			l.asked, l.reading = to, true
			out.add(ReadLane{Lane: i, From: from + 1, To: to})
		}
	}
}

// read takes the answer to a ReadLane.
func (g gaps) read(in LaneRead) {
	g[in.Lane].reading = false
	g[in.Lane].prove(in.Records)
}

// prove moves proved on, as far as the offsets and these records show that there is no gap.
func (l *laneGaps) prove(records []LaneRecord) {
	for l.proved+1 < len(l.own) && withoutGap(l.own[l.proved].offset, l.own[l.proved+1].offset, records) {
		l.proved++
	}
}

// withoutGap reports whether the records between two offsets are known to span only a short time. The worker's own
// heartbeats are told by their offsets, because a process that has replaced it would use the same key.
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
