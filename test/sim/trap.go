package sim

import (
	"errors"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// A Trap reveals a planted fault that random faults rarely do. It sees what a shard has just
// decided, and may cause faults. It returns how long it then wants to rest.
type Trap func(m *Mutant, f *shard.Effects) time.Duration

// spring calls the trap, unless it rests or the world is about to settle.
func (m *Mutant) spring(f *shard.Effects) {
	if w := m.w; m.Trap != nil && w.now > max(m.rests, 20*time.Second) && w.now < w.cfg.Span-10*time.Second {
		m.rests = w.now + m.Trap(m, f)
	}
}

// hideAnnouncements is like wakeDuringRecall, but the schedulers cannot read the heartbeats that the worker sends
// after its pause. A shorter silence would not do: no run is taken from a worker until each lane has a gap.
func hideAnnouncements(m *Mutant, f *shard.Effects) time.Duration {
	const hidden = 15 * time.Second
	m.w.after(pausedForRecall, func() { m.w.stallReaders("members", hidden) })
	return wakeDuringRecall(m, f)
}

// stallReaders lets the fetches from a topic hang. Writes go on.
func (w *world) stallReaders(topic string, long time.Duration) {
	for _, p := range w.order {
		if p.topic == topic {
			p.unread = w.now + long
		}
	}
	w.recordFault("unread "+topic, long)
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

// pausedForRecall is long enough for a shard to find a worker silent, and to begin the recall of its runs.
const pausedForRecall = 8 * time.Second

// wakeDuringRecall pauses a worker until its shard is committing the recalls. The worker then announces its
// overdue runs in a heartbeat, finds no recall, and starts them.
func wakeDuringRecall(m *Mutant, _ *shard.Effects) time.Duration {
	w, k := m.w, m.w.workers[0]
	k.pause(pausedForRecall)
	k.eventsLost, w.recallStall = w.now+2*pausedForRecall, 5*time.Second
	w.after(3*pausedForRecall, func() { w.recallStall = 0 })
	return 4 * pausedForRecall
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

// repeatReturns loses the heartbeats of all workers until they return their runs. Kafka does not acknowledge
// those reports, so the workers repeat them after the runs have been dispatched again.
func repeatReturns(m *Mutant, _ *shard.Effects) time.Duration {
	const silent, repeats = 5 * time.Second, 15 * time.Second
	w := m.w
	for _, k := range w.workers {
		k.mute, k.acksLost = w.now+silent, w.now+repeats
	}
	w.recordFault("lost answers", repeats)
	return 2 * repeats
}

// interruptShard makes the owner of the first shard read it again, as after a failed commit.
// The other shards go on, so they have no reason to repeat their signals.
func interruptShard(m *Mutant, _ *shard.Effects) time.Duration {
	const within = 5 * time.Second
	w := m.w
	w.after(w.upTo(within), func() {
		for _, s := range w.schedulers {
			l := s.loops[0]
			if l != nil && l.term != nil && !l.term.busy {
				w.recordFault("take-over", lastRetry)
				l.retry(errUnknown)
			}
		}
	})
	return within
}

// skipBeforeTakeOver skips the next due time of each job, and then interrupts a shard.
func skipBeforeTakeOver(m *Mutant, f *shard.Effects) time.Duration {
	for _, name := range m.w.users.names {
		m.w.users.skip(name)
	}
	interruptShard(m, f)
	return 40 * time.Second
}

// pauseBeforeTakeOver pauses each job for a while, and then interrupts a shard.
func pauseBeforeTakeOver(m *Mutant, f *shard.Effects) time.Duration {
	w := m.w
	for _, name := range w.users.names {
		w.users.request(run.Request{Type: run.RequestPause, Job: name, Until: w.real(w.now + 20*time.Second)})
	}
	interruptShard(m, f)
	return w.cfg.Span
}

// interruptAfterCheckpoint interrupts a shard whose next owner will not replay the earlier events.
func interruptAfterCheckpoint(m *Mutant, f *shard.Effects) time.Duration {
	if !f.Checkpoint {
		return 0
	}
	return interruptShard(m, f)
}

// drainBusyWorker drains a worker that holds runs. Shards give it no further ones, even if it does not know of its drain.
func drainBusyWorker(m *Mutant, _ *shard.Effects) time.Duration {
	w, k := m.w, m.w.workers[0]
	if w.now <= recovery { // until then, the judge lets a worker take longer than the lead to hear of it
		return 0
	}
	w.users.request(run.Request{Type: run.RequestDrain, Job: run.WorkerKey(k.name), Cluster: k.cluster})
	w.recordFault(check.FaultDrain, w.end())
	return w.cfg.Span
}

// holdStagedJobs holds each job while the workers have its next runs.
func holdStagedJobs(m *Mutant, _ *shard.Effects) time.Duration {
	w := m.w
	if w.now <= recovery { // as in drainBusyWorker
		return 0
	}
	for _, name := range w.users.names {
		w.users.holdJob(name)
	}
	return w.cfg.Span
}

// delayEvents keeps the shards from reading that runs have ended, while heartbeats no longer list those.
func delayEvents(m *Mutant, _ *shard.Effects) time.Duration {
	const long = 20 * time.Second
	m.w.stallReaders("events", long)
	return 2 * long
}

// dieUnread is like dieAfterAnnouncing, but the schedulers read the announcements together with the last heartbeat.
func dieUnread(m *Mutant, f *shard.Effects) time.Duration {
	m.w.stallReaders("members", 8*time.Second)
	return dieAfterAnnouncing(m, f)
}

// freezeBeforeStart freezes a worker that has decided to start a command, until the attempt is lost.
func freezeBeforeStart(m *Mutant, _ *shard.Effects) time.Duration {
	m.w.freezeNext = 40 * time.Second
	return m.w.cfg.Span
}

// loseAnswers loses some requests and answers, so that transactions time out.
func loseAnswers(m *Mutant, _ *shard.Effects) time.Duration {
	const long = 10 * time.Second
	m.w.lossy = m.w.now + long
	m.w.recordFault("lossy", long)
	return 3 * long
}

// missRecalls keeps control from a worker. It still starts the runs that it holds, because no shard may
// take those from a worker whose heartbeats list them.
func missRecalls(m *Mutant, _ *shard.Effects) time.Duration {
	const long = 25 * time.Second
	m.w.deafen(long)
	return long + 10*time.Second
}

// stopSchedulers kills all schedulers for longer than any lead.
func stopSchedulers(m *Mutant, _ *shard.Effects) time.Duration {
	const off = 45 * time.Second
	w := m.w
	for _, s := range w.schedulers {
		w.after(0, func() { w.stopNode(s.node, "crash", off) })
	}
	return w.cfg.Span
}

// forgetOffsets lets the workers read their queues from the beginning.
func forgetOffsets(m *Mutant, _ *shard.Effects) time.Duration {
	m.w.forgetGroups()
	return m.w.cfg.Span
}

// loseHost kills a worker as a run is dispatched to it. Other workers get its partitions, and its shard changes hands.
func loseHost(m *Mutant, f *shard.Effects) time.Duration {
	w, k := m.w, m.w.workers[0]
	if k.bootID > 1 || !k.alive {
		return interruptShard(m, f)
	}
	for _, q := range f.Enqueue {
		if q.Run.Host == k.name {
			w.stopNode(k.node, "restart", 70*time.Second)
		}
	}
	return 0
}

// replaceHolder replaces the worker of a lock's holder whose command ends just before that worker would kill it.
// The judge does not learn when a worker that is cut off for good has killed a command.
func replaceHolder(m *Mutant, _ *shard.Effects) time.Duration {
	w := m.w
	for i, k := range w.workers {
		for _, p := range k.running {
			length, _ := w.behaviour(&p.r)
			left := p.started + length - w.now
			if left > claim.HeartbeatLost-4*time.Second {
				w.replace(i)
				return 30 * time.Second
			}
		}
	}
	return 0
}
