package status

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/worker/incarnation"
)

// Acks records which heartbeats Kafka has acknowledged. The heartbeater's produce callbacks write it. The
// goroutines of runs, the claimers and /readyz read it, because they cannot wait for the loop, whose
// claim.State has the same facts. All instants are by Self.Mono.
type Acks struct {
	self *incarnation.Self

	mu sync.Mutex
	// byLane has when the latest heartbeat was sent that each lane has acknowledged, and latest the latest of those.
	byLane map[int]time.Duration
	latest atomic.Int64
	// silenceEnded is when an acknowledgement last ended a silence of more than claim.HeartbeatStale.
	silenceEnded atomic.Int64
}

// Acked records that a lane has acknowledged the heartbeat that was sent at sent. It first
// notes whether this ends a silence, because the new heartbeat would hide that.
func (a *Acks) Acked(lane int, sent time.Duration) {
	if a.Age() > claim.HeartbeatStale {
		a.silenceEnded.Store(int64(a.self.Mono()))
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.byLane[lane] = max(a.byLane[lane], sent)
	a.latest.Store(max(a.latest.Load(), int64(sent)))
}

// LastSent returns when the latest heartbeat was sent that some lane has acknowledged, or 0 if none has.
func (a *Acks) LastSent() time.Duration { return time.Duration(a.latest.Load()) }

// Age returns how long ago the latest acknowledged heartbeat was sent. Shards may have heard nothing newer, so
// running commands use it to tell how long they may go on.
func (a *Acks) Age() time.Duration { return a.self.Mono() - a.LastSent() }

// LaneAge returns the same as Age for one lane. If that has acknowledged nothing, it is the age of the
// process. The heartbeater reads it for the metrics before each heartbeat.
func (a *Acks) LaneAge(lane int) (age time.Duration, acknowledged bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	sent, acknowledged := a.byLane[lane]
	return a.self.Mono() - sent, acknowledged
}

// InTouchSince returns when the worker's last silence ended, or when it started if there was none. A claimer
// attaches it to each polled run: a staged run that became due before then needs its shard's confirmation.
func (a *Acks) InTouchSince() time.Time {
	return time.Now().Add(time.Duration(a.silenceEnded.Load()) - a.self.Mono())
}

// SilentSince reports whether shards may have taken this worker for lost at any time after since. An executor asks
// it through the Lease of an attempt that another worker can adopt, which may then no longer be ours.
func (a *Acks) SilentSince(since time.Duration) bool {
	return a.Age() > claim.HeartbeatStale || time.Duration(a.silenceEnded.Load()) > since
}

// Control records how far the control topic has been read, and whether its end must be looked up. The two
// goroutines of control.Follower write the progress, and the goroutines of runs read it just before a start.
// The loop pauses and resumes the look-ups.
type Control struct {
	lookUpNow chan struct{} // has a capacity of one
	paused    atomic.Bool

	mu sync.Mutex
	of claim.ControlProgress
	at atomic.Int64 // see ReadAsOf
}

// Paused reports whether the regular look-ups of the topic's end are paused, because the worker is idle.
func (c *Control) Paused() bool { return c.paused.Load() }

// LookUpNow returns a channel that has a value while the loop wants the topic's end looked up at once.
func (c *Control) LookUpNow() <-chan struct{} { return c.lookUpNow }

// SetNeeded pauses or resumes the regular look-ups of the topic's end. The loop calls it after everything that
// it handles, so that an idle worker does not keep asking Kafka.
func (c *Control) SetNeeded(needed bool) {
	switch {
	case !needed:
		c.paused.Store(true)
	case c.paused.Load():
		c.Refresh()
	}
}

// Refresh asks the follower to look up the topic's end at once, and regularly from then on. The loop calls it
// when runs are claimed or announced, because their start waits for that. It never blocks.
func (c *Control) Refresh() {
	c.paused.Store(false)
	select {
	case c.lookUpNow <- struct{}{}:
	default:
	}
}

// ReadAsOf returns the latest instant, by the monotonic clock, for which the worker has read everything that
// the control topic held. A run's goroutine checks it just before the command starts.
func (c *Control) ReadAsOf() time.Duration { return time.Duration(c.at.Load()) }

// Update calls change with the progress locked, and returns its results, which are those of
// claim.ControlProgress.Read. If a further end was reached, ReadAsOf moves on. The follower calls it after
// each fetch and each look-up.
func (c *Control) Update(change func(*claim.ControlProgress) (time.Duration, bool)) (asked time.Duration, reached bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	asked, reached = change(&c.of)
	c.at.Store(max(c.at.Load(), int64(asked))) // asked is 0 unless an end was reached
	return asked, reached
}

// Reset forgets all offsets. The follower calls it when Kafka no longer has its offset, and it must read the
// topic from the start.
func (c *Control) Reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.of = claim.ControlProgress{}
}
