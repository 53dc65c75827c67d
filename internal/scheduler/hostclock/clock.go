package hostclock

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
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
	Born       time.Time
	name, host string
	machine    Machine
	log        *slog.Logger
	// origin is when the monotonic clock began, according to the wall clock at the start.
	origin time.Time

	mu sync.Mutex
	// gate decides whether the time is in doubt, and doubt is its last answer.
	gate  wallclock.Gate
	doubt wallclock.Doubt
	// watch collects the jumps and suspends of which the shards must know.
	watch wallclock.Watch
	// brokers is the brokers' clock as this scheduler has read it, and reported as another scheduler has.
	brokers, reported member.BrokerClock
	// driftAtBrokers is the drift when brokers was read, and acceptedDrift that of the last call of NoteVote.
	driftAtBrokers, acceptedDrift time.Duration
	// jump is the latest jump that heartbeats report, or nil.
	jump *member.ClockJump
}

// New returns the clock of the scheduler with this name, on the host with that name. It is called once, when the process is set up.
func New(name, host string, m Machine, log *slog.Logger) *Clock {
	born := time.Now()
	m = m.withDefaults(born)
	wall, awake := m.Now()
	return &Clock{Born: born, name: name, host: host, machine: m, log: log, origin: wall.Add(-awake)}
}

// Elapsed returns the time since the process started, by the monotonic clock. All goroutines of the scheduler
// measure waits and ages with it, because setting the wall clock does not change it.
func (c *Clock) Elapsed() time.Duration {
	_, awake := c.machine.Now()
	return awake
}

// reading is one look at the host's clocks.
type reading struct {
	wallclock.Reading
	awake time.Duration
	// drift is how far the wall clock was set since the start of the process. The methods compare it with
	// an earlier drift to find out whether the clock has jumped since.
	drift time.Duration
}

// look reads the host's clocks, with the mutex held.
func (c *Clock) look() reading {
	wall, awake := c.machine.Now()
	return reading{
		Reading: wallclock.Reading{
			Wall: wall, Elapsed: awake + c.machine.Suspended(),
			Brokers:        cmp.Or(c.reported.Time(awake), c.brokers.Time(awake)),
			Unsynchronised: c.gate.Booting() && c.machine.Unsynchronised(),
		},
		awake: awake,
		drift: wall.Add(-awake).Sub(c.origin),
	}
}

// Start gives the clock the last heartbeat of each scheduler. The watcher calls it once, before any shard is loaded. A host that
// has just booted may have a wrong time until NTP corrects it, and an earlier process may have stopped while it waited for its clock.
func (c *Clock) Start(schedulers []member.Member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var lastAlive time.Time
	for i := range schedulers {
		lastAlive = instant.Latest(lastAlive, schedulers[i].At)
	}
	r := c.look()
	c.gate.Start(r.Elapsed, c.machine.Uptime(), lastAlive)
	if last := c.waitingPredecessor(schedulers); last != nil {
		c.resume(r, last)
	}
	c.read()
}

// waitingPredecessor returns the newest heartbeat in which a process that this one replaces has waited for its clock, or nil.
// The name and the host of a pod change with each start, so a scheduler that has left counts too.
func (c *Clock) waitingPredecessor(schedulers []member.Member) (last *member.Heartbeat) {
	for i := range schedulers {
		m := &schedulers[i]
		sameHost := m.Host != "" && m.Host == c.host
		replaced := m.ID == c.name || sameHost || m.Status != member.StatusLive
		waited := m.ClockDoubt != nil && !m.ClockDoubt.Trusted.IsZero()
		newest := last == nil || m.At.After(last.At)
		if replaced && waited && newest {
			last = &m.Heartbeat
		}
	}
	return last
}

// resume continues the wait of an earlier process. If the jump lasts, the shards learn of it as if this process had seen it.
func (c *Clock) resume(r reading, last *member.Heartbeat) {
	withoutJump := c.gate.Resume(r.Reading, last)
	if withoutJump.IsZero() {
		return
	}
	c.watch = wallclock.Watch{}
	c.watch.ObserveSuspended(withoutJump, r.Elapsed-r.awake)
	c.watch.Observe(withoutJump, r.Elapsed)
}

// Now returns the time, and whether it is in doubt. A shard must not decide by such a time. Its owner calls Now before
// a load and before each step.
//
// After a jump of the clock, Now waits for the watcher. That either calls NoteVote, or finds that other hosts
// outvote the new time and ends ctx.
func (c *Clock) Now(ctx context.Context) (now time.Time, inDoubt bool, err error) {
	for {
		now, inDoubt, voted := c.check()
		if voted {
			return now, inDoubt, nil
		}
		if !clock.Sleep(ctx, recheckEvery) {
			return time.Time{}, false, ctx.Err()
		}
	}
}

// check reads the time once for Now. voted says that the watcher has compared it with the other hosts.
func (c *Clock) check() (now time.Time, inDoubt, voted bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.read()
	return r.Wall, c.doubt.Left > 0, (r.drift - c.acceptedDrift).Abs() < member.ClockTolerance
}

// InDoubt reads the time, and reports whether it is in doubt. The watcher calls it each second, so that a scheduler
// without shards notices jumps and suspends too.
func (c *Clock) InDoubt() bool {
	_, inDoubt, _ := c.check()
	return inDoubt
}

// read reads the host's clocks, updates c.doubt, and logs when the doubt begins or ends. Every method that needs
// the time or the doubt calls it, with the mutex held. A time that is in doubt is kept from the
// watch, so the shards never learn of a jump that is undone soon.
func (c *Clock) read() reading {
	r, was := c.look(), c.doubt
	c.doubt = c.gate.Observe(r.Reading)
	switch {
	case c.doubt.Left > 0 && was.Left == 0:
		c.log.Warn("jobs wait, because the clock of this host may be wrong. Check time synchronization (NTP). If the time is right, run belfry clock accept",
			"at_most", c.doubt.Left.Round(time.Second).String(), "after_boot", c.doubt.AfterBoot)
	case c.doubt.Left == 0 && was.Left > 0:
		c.log.Info("jobs no longer wait for the clock")
	}
	if c.doubt.Left == 0 {
		c.watch.ObserveSuspended(r.Wall, r.Elapsed-r.awake)
		c.watch.Observe(r.Wall, r.Elapsed)
	}
	return r
}

// NoteVote lets Now return the wall clock as it was set when it showed wall, at this value of Elapsed. The watcher calls it
// whenever it has compared the clock with those of the other hosts, and they have not outvoted it.
func (c *Clock) NoteVote(wall time.Time, elapsed time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.acceptedDrift = wall.Round(0).Add(-elapsed).Sub(c.origin)
}

// Confirm ends the doubt, because an operator has accepted a time that this clock has shown. The owner of a waiting
// shard calls it when it reads the request of `belfry clock accept`.
func (c *Clock) Confirm(shown time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.gate.Confirm(c.read().Reading, shown)
}

// Evidence returns what this scheduler has seen of jumps, suspends, waits and clocks that were ahead. The owner of a shard
// calls it before each step, and passes it to the core if it has changed.
func (c *Clock) Evidence() wallclock.Evidence {
	c.mu.Lock()
	defer c.mu.Unlock()
	seen := c.watch.Evidence
	seen.Waited = c.gate.Waited()
	return seen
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
	c.watch.ObserveAhead(b.At, c.look().Wall)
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
	r := c.read()
	if c.doubt.Left > 0 {
		return // the brokers may share the clock that has jumped, as in `belfry up`, and must not confirm it
	}
	if c.jumpedSinceBrokers(r) {
		c.brokers, c.driftAtBrokers = member.BrokerClock{}, r.drift
	}
	c.brokers.Observe(stamp, r.awake)
}

// jumpedSinceBrokers reports whether the wall clock has jumped since the brokers' clock was read. ObserveMarker and Describe
// then do not use that reading, because the brokers may share this clock, or this machine was suspended.
func (c *Clock) jumpedSinceBrokers(r reading) bool {
	return (r.drift - c.driftAtBrokers).Abs() > MaxDrift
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
	r := c.read()
	if c.jump != nil && r.Wall.Sub(c.jump.To) <= jumpReportedFor {
		b.ClockJump = c.jump
	}
	b.ClockDoubt = c.doubt.Report(r.Wall)
	if !c.jumpedSinceBrokers(r) {
		b.BrokerTime = c.brokers.Time(r.awake)
	}
}
