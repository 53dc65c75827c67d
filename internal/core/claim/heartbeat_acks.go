package claim

import "time"

// HeartbeatAcks holds the latest acknowledged heartbeat of a worker in each lane. State has one, and the shell
// keeps another for the goroutines that cannot ask State. It is not safe for concurrent use.
type HeartbeatAcks struct{ lanes []acked }

// acked is the latest acknowledged heartbeat of a lane.
type acked struct {
	sent   mark // when it was sent
	number int64
}

// NewHeartbeatAcks returns a HeartbeatAcks for that many lanes, or for one if lanes is 0. It is called when a
// worker starts.
func NewHeartbeatAcks(lanes int) HeartbeatAcks { return HeartbeatAcks{make([]acked, max(lanes, 1))} }

// Acked records that a lane has acknowledged the heartbeat with that number, which was sent at sent. It is
// called for every acknowledgement. One that is out of order, or for an unknown lane, changes nothing.
func (c *HeartbeatAcks) Acked(lane int, number int64, sent time.Duration) {
	if lane < 0 || lane >= len(c.lanes) {
		return
	}
	l := &c.lanes[lane]
	l.sent.note(sent)
	l.number = max(l.number, number)
}

// Since returns when the latest heartbeat was sent that any lane has acknowledged, or false if there is none
// yet. The worker's silence is measured from that instant.
func (c *HeartbeatAcks) Since() (time.Duration, bool) {
	var latest mark
	for _, l := range c.lanes {
		if l.sent.set {
			latest.note(l.sent.at)
		}
	}
	return latest.at, latest.set
}

// Number returns the highest number of a heartbeat that any lane has acknowledged. After each acknowledgement,
// the starts that heartbeats up to this one have announced count as announced.
func (c *HeartbeatAcks) Number() int64 {
	var highest int64
	for _, l := range c.lanes {
		highest = max(highest, l.number)
	}
	return highest
}

// Ages returns for each lane how long ago its latest acknowledged heartbeat was sent, or -1 if it has none.
// The shell reads it for the metrics.
func (c *HeartbeatAcks) Ages(now time.Duration) []time.Duration {
	ages := make([]time.Duration, 0, len(c.lanes))
	for _, l := range c.lanes {
		if !l.sent.set {
			ages = append(ages, -1)
			continue
		}
		ages = append(ages, now-l.sent.at)
	}
	return ages
}
