package member

import (
	"cmp"
	"time"
)

const (
	// ClockTolerance is how far the clock of a scheduler may differ from most others.
	ClockTolerance = 10 * time.Second
	// witnessFor is how long after its latest heartbeat a member's clock counts.
	witnessFor = 3 * time.Second
	// steadyWithin is how much the delays of two heartbeats may differ if both came promptly.
	steadyWithin = 250 * time.Millisecond
	// asideFor is how long a scheduler stays aside after it was last outvoted, unless most
	// clocks agree with it. Then a wrong clock is better than no scheduler.
	asideFor = time.Minute
	// behindFor is how long a clock may be behind before the brokers outvote it. It only delays runs, of which those of
	// that time are staged already, and NTP corrects the clock of a host that has just booted.
	behindFor = 15 * time.Second
	// maxWitnesses bounds the members whose clocks are compared.
	maxWitnesses = 1000
)

// Clocks tells a scheduler whether its clock is so wrong that it should leave its shards to others.
// With a clock an hour ahead it would run the due times of that hour at once, which nobody
// can undo.
//
// Each host name has one vote. A scheduler is outvoted if most hosts, among them that of another
// scheduler, are more than ClockTolerance ahead of it, or behind it. If the hosts do not decide, as when
// there are two, it is outvoted by a scheduler that agrees with the brokers. So forged heartbeats can only delay runs.
// Times called now are readings of the monotonic clock.
type Clocks struct {
	name, host string
	witnesses  map[string]witness // by member
	until      time.Duration      // the scheduler stays aside
	off        time.Duration
	// outvoted says that new heartbeats have told off, not only the log. Then the scheduler also stays
	// aside while no heartbeat at all was heard: the others may be back with Kafka.
	outvoted bool
	heard    time.Duration
	// sided is when the brokers have last not been against this clock.
	sided time.Duration
}

// witness is the latest heartbeat of another scheduler, or of a worker on another host.
type witness struct {
	host        string
	role        Role
	life, seq   int64
	at, brokers time.Time
	heard       time.Duration
	// steady says that it came as long after the last one as it was sent. Heartbeats that were
	// held up come in a burst.
	steady bool
}

// NewClocks returns the Clocks of a scheduler that has just read the log. If the latest heartbeats
// outvote it, either they are old or its clock is wrong: it stays aside until new ones can tell.
func NewClocks(name, host string, members []Member, wall time.Time, now time.Duration) *Clocks {
	c := &Clocks{name: name, host: host, witnesses: map[string]witness{}, sided: now}
	for i := range members {
		if m := &members[i]; m.Status == StatusLive && c.counts(&m.Heartbeat) {
			c.witnesses[m.ID] = witness{host: m.Host, role: m.Role, at: m.At, brokers: m.BrokerTime, heard: now, steady: true}
		}
	}
	if c.off, _ = c.vote(wall, time.Time{}, now); c.off != 0 {
		c.until = now + witnessFor
	}
	clear(c.witnesses)
	return c
}

func (c *Clocks) counts(b *Heartbeat) bool {
	_, known := c.witnesses[b.ID]
	room := len(c.witnesses) < maxWitnesses/2 || b.Role == RoleScheduler && len(c.witnesses) < maxWitnesses
	otherScheduler := b.Role == RoleScheduler && b.ID != c.name
	other := b.Host != c.host || otherScheduler
	fits := known || room
	return b.Host != "" && other && fits && !b.Outvoted
}

// Observe takes a heartbeat that has just arrived.
func (c *Clocks) Observe(b *Heartbeat, now time.Duration) {
	if now-c.heard > witnessFor {
		c.until = max(c.until, now+witnessFor)
	}
	c.heard = now
	last := c.witnesses[b.ID]
	waited := now - last.heard
	if !c.counts(b) || b.Incarnation == last.life && b.Seq <= last.seq || waited <= steadyWithin {
		return
	}
	c.witnesses[b.ID] = witness{
		host: b.Host, role: b.Role, life: b.Incarnation, seq: b.Seq, at: b.At, brokers: b.BrokerTime, heard: now,
		steady: b.At.Sub(last.at.Add(waited)).Abs() < steadyWithin,
	}
}

// Aside returns how far wall is ahead of the other clocks if the scheduler is to own no shards,
// and otherwise 0. brokers is their time, or zero if this scheduler does not know it.
func (c *Clocks) Aside(wall, brokers time.Time, now time.Duration) time.Duration {
	switch off, agreed := c.vote(wall, brokers, now); {
	case off != 0:
		c.off, c.until, c.outvoted = off, now+asideFor, true
	case agreed, now >= c.until && (!c.outvoted || now-c.heard <= witnessFor):
		c.off = 0
	}
	return c.off
}

// vote returns the difference to a scheduler by which wall is outvoted, or whether most clocks
// agree with it.
func (c *Clocks) vote(wall, brokers time.Time, now time.Duration) (off time.Duration, agreed bool) {
	off, agreed = c.askHosts(wall, now)
	if off == 0 && !agreed {
		off = c.askBrokers(wall, brokers, now)
	}
	return off, agreed
}

// askBrokers returns the difference to a scheduler whose clock agrees with the brokers, if wall does not.
func (c *Clocks) askBrokers(wall, brokers time.Time, now time.Duration) (off time.Duration) {
	agree := func(a, b time.Time) bool { return a.Sub(b).Abs() < ClockTolerance }
	for _, w := range c.witnesses {
		since := now - w.heard
		theirs := w.at.Add(since)
		right := cmp.Or(brokers, w.brokers.Add(since)) // a scheduler without shards has no reading of its own
		if w.steady && w.role == RoleScheduler && agree(theirs, right) && !agree(wall, right) && !agree(wall, theirs) {
			off = wall.Sub(theirs)
		}
	}
	if off == 0 {
		c.sided = now
	}
	if off < 0 && now-c.sided < behindFor {
		return 0
	}
	return off
}

func (c *Clocks) askHosts(wall time.Time, now time.Duration) (off time.Duration, agreed bool) {
	const behind, right, ahead = 0, 1, 2
	sides := [3]map[string]bool{{}, {c.host: true}, {}}
	var toScheduler [3]time.Duration
	for id, w := range c.witnesses {
		if now-w.heard > witnessFor {
			delete(c.witnesses, id)
		} else if w.steady && w.host != c.host {
			off := wall.Sub(w.at.Add(now - w.heard))
			side := right + min(max(off/ClockTolerance, -1), 1)
			sides[side][w.host] = true
			if w.role == RoleScheduler && off.Abs() > toScheduler[side].Abs() {
				toScheduler[side] = off
			}
		}
	}
	half := (len(sides[behind]) + len(sides[right]) + len(sides[ahead])) / 2
	for _, side := range []int{behind, ahead} {
		if len(sides[side]) > half {
			return toScheduler[side], false
		}
	}
	return 0, len(sides[right]) > max(half, 1)
}
