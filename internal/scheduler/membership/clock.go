package membership

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/scheduler/hostclock"
	"github.com/belfry-cron/belfry/internal/scheduler/process"
)

// clockMonitor compares this host's clock with those of the other members and of the brokers, and reports jumps. It belongs to the watcher's
// goroutine. What the shards and the heartbeats need of that goes into hostclock.Clock.
type clockMonitor struct {
	p     *process.Process
	votes *member.Clocks
	skew  skew
	// ticked is the time of the last tick.
	ticked time.Time
}

// startClockMonitor judges this host's clock by the recent heartbeats in the view. Run calls it once, before any shard is loaded. If this
// scheduler's own last heartbeat is in the future, the clock was set back while it was down.
func startClockMonitor(p *process.Process, view *member.View) *clockMonitor {
	c := &clockMonitor{p: p, votes: member.NewClocks(p.Name, p.Options.Host, view.Members(), time.Now(), p.Clock.Elapsed())}
	p.Clock.Start(view.Schedulers())
	c.compare()
	now := time.Now()
	for _, m := range view.Members() {
		p.Clock.ObserveAhead(&m.Heartbeat)
		if m.ID == p.Name && m.At.After(now) {
			p.Clock.NoteJump(m.At, now)
		}
	}
	return c
}

// observe takes the times in a heartbeat, for the vote, the shards' clock and the gauge of skew. The watcher calls it for each new heartbeat.
func (c *clockMonitor) observe(b *member.Heartbeat) {
	c.votes.Observe(b, c.p.Clock.Elapsed())
	c.p.Clock.ObserveAhead(b)
	c.p.Clock.ObserveReported(b)
	c.skew.observe(b, time.Now())
}

// compare finds out whether the other hosts and the brokers outvote this host's clock, publishes that, and logs a change. The watcher calls
// it in each rebalance. An outvoted scheduler owns no shard. Otherwise the present time is accepted, which lets the shards go on after a jump.
func (c *clockMonitor) compare() (outvoted bool) {
	now := time.Now()
	off := c.votes.Aside(now, c.p.Clock.BrokerTime(), now.Sub(c.p.Clock.Born))
	was := c.p.Status.ClockOffset.Get()
	c.p.Status.ClockOffset.Set(off)
	switch {
	case off != 0 && was == 0:
		c.p.Log.Warn("this scheduler has stopped scheduling because its clock differs from those of most other hosts, or of Kafka and another scheduler. Check time synchronization (NTP)", "ahead", off.Round(time.Second).String())
	case off == 0 && was != 0:
		c.p.Log.Info("this scheduler's clock is accepted again")
	}
	if off == 0 {
		c.p.Clock.NoteVote(now, now.Sub(c.p.Clock.Born))
	}
	return off != 0
}

// tick warns if the wall clock was set since the last tick, and updates the gauge of skew. The watcher calls it each second. Due times that
// a jump skips are late or missed, and the warning tells the operator why.
func (c *clockMonitor) tick(now time.Time) {
	last := c.ticked
	c.ticked = now
	c.p.Clock.InDoubt()
	jump := now.Round(0).Sub(last.Round(0)) - now.Sub(last)
	if !last.IsZero() && jump.Abs() > hostclock.MaxDrift {
		c.p.Metrics.ClockJumps.Inc()
		c.p.Log.Warn("the clock of this host jumped. If nobody changed it, check time synchronization (NTP)", "by", jump)
		c.p.Clock.NoteJump(now.Add(-jump), now)
	}
	c.p.Metrics.Skew.Set(cmp.Or(c.p.Status.ClockOffset.Get(), c.skew.snapshot(c.p.Name)).Seconds())
}

const (
	// skewWindow is the number of membership snapshots in which the shortest delay of a
	// member's heartbeats is determined. Single heartbeats can be late without a wrong
	// clock.
	skewWindow = 10
	// maxSkews is the maximum number of compared members.
	maxSkews = 10_000
)

// skew compares the clocks of members by their heartbeats. The apparent age of a
// heartbeat on arrival is its travel time plus the difference between the clocks.
// Own heartbeats need the same time and have no difference. The result is only for
// people: no decision depends on it.
type skew struct {
	// least contains the least age of each member's heartbeats since the window
	// began, and past that of the previous window.
	least, past map[string]time.Duration
	snapshots   int
}

// observe keeps the age of a heartbeat that arrived at now, if it is its member's least in this window. It is called for each new heartbeat.
func (k *skew) observe(b *member.Heartbeat, now time.Time) {
	if k.least == nil {
		k.least = map[string]time.Duration{}
	}
	age := now.Sub(b.At)
	least, known := k.least[b.ID]
	lower := known && age < least
	first := !known && len(k.least) < maxSkews
	if lower || first {
		k.least[b.ID] = age
	}
}

// snapshot returns the largest difference between a member's clock and that of self. It is positive if the member's clock is behind. It
// is called in each tick, for the gauge, and begins a new window every skewWindow calls.
func (k *skew) snapshot(self string) time.Duration {
	k.snapshots++
	if k.snapshots >= skewWindow {
		k.past, k.least, k.snapshots = k.least, nil, 0
	}
	ages := k.past
	if ages == nil {
		ages = k.least
	}
	ours, ok := ages[self]
	if !ok {
		return 0
	}
	var most time.Duration
	for _, age := range ages {
		if offset := age - ours; offset.Abs() > most.Abs() {
			most = offset
		}
	}
	return most
}
