package sim

import (
	"errors"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
)

// A Trap reveals a planted fault that random faults rarely do. It sees what a shard has just
// decided, and may cause faults. It returns how long it then wants to rest.
type Trap func(m *Mutant, f *shard.Effects) time.Duration

// withTrap returns a busy world without faults of its own.
func withTrap(seed uint64) Config {
	c := WithMessages(seed)
	c.Workers, c.Clusters, c.Partitions, c.Lanes, c.Jobs, c.Slots, c.Survivors = 2, 1, 4, 3, 24, 16, 1
	c.FaultEvery, c.ChangeEvery, c.Clocks, c.Lead = 0, 0, 0, []time.Duration{5 * time.Second, 30 * time.Second}[seed%2]
	return c
}

// spring calls the trap, unless it rests or the world is about to settle.
func (m *Mutant) spring(f *shard.Effects) {
	if w := m.w; m.Trap != nil && w.now > max(m.rests, 20*time.Second) && w.now < w.cfg.Span-10*time.Second {
		m.rests = w.now + m.Trap(m, f)
	}
}

// hideWorker lets a worker miss a few heartbeats. Its next ones reach only a lane that a scheduler
// cannot read.
func hideWorker(m *Mutant, _ *shard.Effects) time.Duration {
	w := m.w
	for _, k := range w.workers {
		k.mute = w.now + 2*time.Second
	}
	w.recordFault("mute", 2*time.Second)
	w.after(2*time.Second, func() { w.crossCut(10 * time.Second) })
	return 15 * time.Second
}

// ErrLostAlive is the result of a world in which killBusyWorker finds a violation. The judge cannot
// find it, because in general a command may outlive its loss.
var ErrLostAlive = errors.New("a run was called lost while its command went on")

// killBusyWorker kills a worker whose commands go on. All of them end before a silent worker counts
// as gone, and it stays away for longer than that. So none may be called lost while it runs.
func killBusyWorker(m *Mutant, f *shard.Effects) time.Duration {
	k := m.w.workers[0]
	if k.alive && len(k.running) > 0 {
		m.w.stopNode(k.node, "crash", 35*time.Second)
	}
	for _, e := range f.Events {
		if p := k.running[run.Key{ID: e.Run, Fence: e.Fence}]; e.Type == run.EventLost && p != nil && p.started > 0 && !p.over {
			m.w.err = fmt.Errorf("%w: %s", ErrLostAlive, e.Run)
		}
	}
	return 0
}

// dieAfterAnnouncing lets a worker announce its starts only in heartbeats, and then kills it.
func dieAfterAnnouncing(m *Mutant, _ *shard.Effects) time.Duration {
	const announces = 6 * time.Second
	w, k := m.w, m.w.workers[0]
	w.cfg.Survivors = 0 // so that its keeper sends a last heartbeat
	k.eventsLost = w.now + announces
	w.after(announces, func() { w.stopNode(k.node, "crash", 10*time.Second) })
	return 30 * time.Second
}

// leaveOneLane cuts a worker off from events, control and the first lane. It goes on in another lane.
func leaveOneLane(m *Mutant, _ *shard.Effects) time.Duration {
	const long = 15 * time.Second
	w, k := m.w, m.w.workers[0]
	for _, broker := range w.partition("members", 0).replicas {
		k.cuts[broker] = w.now + long
	}
	k.deaf, k.eventsLost = w.now+long, w.now+long
	w.recordFault("cut from a lane", long)
	return 2 * long
}

// wakeDuringRecall pauses a worker until its shard is committing the recalls. The worker then announces its
// overdue runs in a heartbeat, finds no recall, and starts them.
func wakeDuringRecall(m *Mutant, _ *shard.Effects) time.Duration {
	const paused = 8 * time.Second
	w, k := m.w, m.w.workers[0]
	k.pause(paused)
	k.eventsLost, w.recallStall = w.now+2*paused, 5*time.Second
	return 4 * paused
}

// pauseBeforeCommit pauses a worker that has begun to send a message, until the attempt is lost and sent again.
func pauseBeforeCommit(m *Mutant, _ *shard.Effects) time.Duration {
	m.w.pauseSender = 40 * time.Second
	return time.Minute
}

// cutOffWorker cuts a worker off from Kafka for longer than its shard waits.
func cutOffWorker(m *Mutant, _ *shard.Effects) time.Duration {
	const long = 12 * time.Second
	m.w.workers[0].cut = m.w.now + long
	m.w.recordFault("cut", long)
	return 2 * long
}
