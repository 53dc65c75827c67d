package sim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
)

// A Trap reveals a planted fault that random faults rarely do. It sees what a shard has just
// decided, and may cause faults. It returns how long it then wants to rest.
type Trap func(m *Mutant, f *shard.Effects) time.Duration

// withTrap returns a busy world without faults of its own.
func withTrap(seed uint64) Config {
	c := Small(seed)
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
	w.after(2*time.Second, func() { w.crossCut(5 * time.Second) })
	return 10 * time.Second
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

// claimAfterSilence silences a worker while runs gather on the queues. The shards stall when it
// comes back, and then read its new claims with a membership snapshot in which it is still silent.
func claimAfterSilence(m *Mutant, _ *shard.Effects) time.Duration {
	const silence, stall = 8 * time.Second, 7 * time.Second
	w, k, other := m.w, m.w.workers[0], m.w.workers[1]
	if !other.pauseClaims() {
		return 0
	}
	other.after(silence+stall, other.resumeClaims)
	k.mute = w.now + silence
	w.recordFault("mute", silence+stall)
	k.after(silence, func() {
		if c := k.claimers[0]; !c.busy {
			c.restart() // a scheduler has fenced its session
		}
	})
	for _, s := range w.schedulers {
		s.after(silence-time.Second, func() { s.stallShards(stall) })
	}
	return 20 * time.Second
}

// stallShards keeps the scheduler's idle shards from their next steps, as a slow commit would.
func (s *scheduler) stallShards(long time.Duration) {
	for _, p := range s.owned() {
		if t := s.loops[p].term; t != nil && !t.busy {
			t.busy = true
			s.after(long, func() {
				t.busy, t.wakeAt = false, 0
				t.scheduleStep()
			})
		}
	}
}

// claimAfterRecall lets runs lie on a worker's queue until one is recalled. The worker polls it
// just before, and is cut off. Its claim arrives in the last moments in which it may start the run.
func claimAfterRecall(m *Mutant, f *shard.Effects) time.Duration {
	w, k := m.w, m.w.workers[0]
	if !m.paused {
		if m.paused = w.now < w.cfg.Span-time.Minute && k.pauseClaims(); m.paused {
			w.recordFault("no claims", time.Minute)
		}
		return 0
	}
	if !slices.ContainsFunc(f.Control, func(c run.Control) bool { return c.Type == run.ControlRecall }) {
		return 0
	}
	m.paused, k.deaf, k.cut = false, w.now+5*time.Second, w.now+2*time.Second+w.upTo(100*time.Millisecond)
	w.recordFault("cut", 5*time.Second)
	k.resumeClaims()
	k.claimers[0].claim()
	k.handleControl(k.mono(), true) // the recall is decided, but not yet written
	return 10 * time.Second
}

// pauseClaims keeps the worker from claiming first attempts. It returns false if it is claiming now.
func (k *worker) pauseClaims() bool {
	if !k.alive || k.claimers == nil || k.claimers[0].busy {
		return false
	}
	k.claimers[0].busy = true
	return true
}

func (k *worker) resumeClaims() {
	k.claimers[0].busy = false
	k.claimers[0].wake()
}
