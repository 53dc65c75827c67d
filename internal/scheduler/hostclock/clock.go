package hostclock

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/wallclock"
)

const (
	// MaxDrift is how far the wall clock may move compared with the monotonic one between two readings.
	// Beyond it, the clock has jumped.
	MaxDrift = 2 * time.Second
	// recheckEvery is how often a shard that waits for the clock looks at it again.
	recheckEvery = 100 * time.Millisecond
	// Heartbeats report a jump of at least reportedJump, for jumpReportedFor.
	reportedJump    = time.Minute
	jumpReportedFor = 24 * time.Hour
)

// Clock contains what a scheduler knows about its own clock and that of the brokers.
//
// The watcher writes what it learns from heartbeats, and the consumers of the shards write the timestamps of
// transaction markers. The owners of shards read the time, and the heartbeater reads what it reports.
// Each reading of the time also updates the doubt, so all methods take the mutex.
type Clock struct {
	// Born is when the process started. Elapsed counts from it.
	Born time.Time
	name string
	log  *slog.Logger

	mu sync.Mutex
	// gate decides whether the time is in doubt, and doubt is its last answer.
	gate  wallclock.Gate
	doubt wallclock.Doubt
	// watch collects the jumps and suspends of which the shards must know.
	watch wallclock.Watch
	// brokers is the brokers' clock as this scheduler has read it, and reported as another scheduler has.
	brokers, reported member.BrokerClock
	// driftAtBrokers is the drift when brokers was read, and acceptedDrift that of the last call of Accept.
	driftAtBrokers, acceptedDrift time.Duration
	// jump is the latest jump that heartbeats report, or nil.
	jump *member.ClockJump
}

// New returns the clock of the scheduler with this name. It is called once, when the process is set up.
func New(name string, log *slog.Logger) *Clock { return &Clock{Born: time.Now(), name: name, log: log} }

// Elapsed returns the time since the process started, by the monotonic clock. All goroutines of the scheduler
// measure waits and ages with it, because setting the wall clock does not change it.
func (c *Clock) Elapsed() time.Duration { return time.Since(c.Born) }

// drift returns how far the wall clock was set between the start of the process and now. The other methods
// compare it with an earlier drift to find out whether the clock has jumped since.
func (c *Clock) drift(now time.Time) time.Duration {
	return now.Round(0).Sub(c.Born.Round(0)) - now.Sub(c.Born)
}

// Start tells the clock how long the host has been up, and when a scheduler last sent a heartbeat. The watcher calls it
// once, when it has read the recent heartbeats and before any shard is loaded. A host that has just booted
// may have a wrong time until NTP corrects it, and its shards must wait for that.
func (c *Clock) Start(lastAlive time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.gate.Start(c.Elapsed()+clock.Suspended(), clock.Uptime(), lastAlive)
	c.read()
}

// Now returns the time by which a shard may decide. Its owner calls it before a load and before each step.
//
// It waits while the time is in doubt. After a jump of the clock it also waits for the watcher, which either
// accepts the new time, or finds that other hosts outvote it and ends ctx.
func (c *Clock) Now(ctx context.Context) (time.Time, error) {
	for {
		now, usable := c.Check()
		if usable {
			return now.Round(0), nil // due times have no monotonic reading
		}
		if !clock.Sleep(ctx, recheckEvery) {
			return time.Time{}, ctx.Err()
		}
	}
}

// Check reads the time once, and reports whether a shard may decide by it. Now calls it until that is so. The
// watcher calls it each second, so that a scheduler without shards notices jumps and suspends too.
func (c *Clock) Check() (now time.Time, usable bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now = c.read()
	accepted := (c.drift(now) - c.acceptedDrift).Abs() < member.ClockTolerance
	return now, accepted && c.doubt.Left == 0
}

// read reads the host's clocks, updates c.doubt, and logs when the doubt begins or ends. Every method that needs
// the time or the doubt calls it, with the mutex held. A time that is in doubt is kept from the
// watch, so the shards never learn of a jump that is undone soon.
func (c *Clock) read() time.Time {
	now, suspended := time.Now(), clock.Suspended()
	wall, awake := now.Round(0), now.Sub(c.Born)
	was := c.doubt
	c.doubt = c.gate.Observe(wallclock.Reading{
		Wall: wall, Elapsed: awake + suspended,
		Brokers:        cmp.Or(c.reported.Time(awake), c.brokers.Time(awake)),
		Unsynchronised: c.gate.Booting() && clock.Unsynchronised(),
	})
	switch {
	case c.doubt.Left > 0 && was.Left == 0:
		c.log.Warn("jobs wait, because the clock of this host may be wrong. Check time synchronization (NTP)", "at_most", c.doubt.Left.Round(time.Second).String(), "after_boot", c.doubt.AfterBoot)
	case c.doubt.Left == 0 && was.Left > 0:
		c.log.Info("jobs no longer wait for the clock")
	}
	if c.doubt.Left == 0 {
		c.watch.ObserveSuspended(wall, suspended)
		c.watch.Observe(wall, awake+suspended)
	}
	return now
}

// Accept lets the shards use the wall clock as it is set at now. The watcher calls it whenever it has compared
// the clock with those of the other hosts, and they have not outvoted it.
func (c *Clock) Accept(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.acceptedDrift = c.drift(now)
}

// Evidence returns what this scheduler has seen of jumps, suspends and clocks that were ahead. The owner of a shard
// calls it before each step, and passes it to the core if it has changed.
func (c *Clock) Evidence() wallclock.Evidence {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.watch.Evidence
}

// ObserveAhead checks whether a heartbeat shows that its sender's clock was ahead of other hosts or of the brokers.
// That scheduler may have decided due times too early, and the shards must know. The watcher calls it for the
// last heartbeat of each member at the start, and then for each new heartbeat.
func (c *Clock) ObserveAhead(b *member.Heartbeat) {
	if !b.Outvoted && b.AheadOfBrokers() < member.ClockTolerance {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.watch.ObserveAhead(b.At, time.Now().Round(0))
}

// ObserveReported takes the brokers' time from the heartbeat of another scheduler. The watcher calls it for each
// new heartbeat. A virtual machine that was resumed needs this second source: its own reading of the
// brokers' clock has stopped with it, and it gets no new one while its shards wait and commit nothing.
func (c *Clock) ObserveReported(b *member.Heartbeat) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if b.ID != c.name && !b.BrokerTime.IsZero() {
		c.reported = member.BrokerClock{}
		c.reported.Observe(b.BrokerTime, c.Elapsed())
	}
}

// ObserveMarker takes the brokers' time from the timestamp of a transaction marker. The consumer of a shard calls it
// when it reads the marker of a transaction that its owner has just ended.
func (c *Clock) ObserveMarker(stamp time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.read()
	if c.doubt.Left > 0 {
		return // the brokers may share the clock that has jumped, as in `belfry up`, and must not confirm it
	}
	if c.jumpedSinceBrokers(now) {
		c.brokers, c.driftAtBrokers = member.BrokerClock{}, c.drift(now)
	}
	c.brokers.Observe(stamp, now.Sub(c.Born))
}

// jumpedSinceBrokers reports whether the wall clock has jumped since the brokers' clock was read. ObserveMarker and Describe
// then do not use that reading, because the brokers may share this clock, or this machine was suspended.
func (c *Clock) jumpedSinceBrokers(now time.Time) bool {
	return (c.drift(now) - c.driftAtBrokers).Abs() > MaxDrift
}

// BrokerTime returns what time it is on the brokers, or zero before the first marker was read. The watcher counts it
// as a vote each time that it compares the hosts' clocks.
func (c *Clock) BrokerTime() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.brokers.Time(c.Elapsed())
}

// NoteJump keeps a jump of the wall clock for the heartbeats, unless it is small. The watcher calls it when it sees a
// jump between two ticks, and at the start if the clock was set back while this scheduler was down.
func (c *Clock) NoteJump(from, to time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	jump := member.ClockJump{From: from.UTC(), To: to.UTC()}
	if jump.To.Sub(jump.From).Abs() >= reportedJump {
		c.jump = &jump
	}
}

// Describe adds a recent jump, the present doubt and the brokers' time to a heartbeat. The heartbeater calls it for
// each one. `belfry status` shows the first two, and other schedulers compare their clocks with the third.
func (c *Clock) Describe(b *member.Heartbeat) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.read()
	if c.jump != nil && now.Sub(c.jump.To) <= jumpReportedFor {
		b.ClockJump = c.jump
	}
	if c.doubt.Left > 0 {
		b.ClockDoubt = &member.ClockDoubt{Until: now.Add(c.doubt.Left).UTC(), AfterBoot: c.doubt.AfterBoot}
	}
	if !c.jumpedSinceBrokers(now) {
		b.BrokerTime = c.brokers.Time(now.Sub(c.Born))
	}
}
