package sim

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// recovery is how long the effects of a fault can last: the session timeout of
// a group, and the time for runs that have accumulated.
const recovery = 90 * time.Second

// recordFault records a fault that begins now, for the judge.
func (w *world) recordFault(name string, lasts time.Duration) {
	w.faults = append(w.faults, check.Fault{
		Name: name, From: w.real(w.now), Until: w.real(w.now + lasts + recovery), Landed: true,
	})
}

// recordFence records that a worker has learned that it was fenced, and joins its group again. It learns
// that only with its next claim, which on a quiet queue can be minutes after the fault that caused it.
func (w *world) recordFence() {
	const rejoinTakes = time.Second
	w.faults = append(w.faults, check.Fault{Name: "fenced", From: w.real(w.now), Until: w.real(w.now + rejoinTakes), Landed: true})
}

// nextFault causes a fault and schedules the next one.
func (w *world) nextFault() {
	if w.now >= w.cfg.Span-10*time.Second {
		w.heal()
		return
	}
	w.fault()
	w.after(time.Second+w.upTo(2*w.cfg.FaultEvery), w.nextFault)
}

// heal ends all faults, so that all runs can end.
func (w *world) heal() {
	w.freezeNext = 0
	w.recordFault("heal", 0)
}

func (w *world) fault() {
	long := time.Second * time.Duration([]int64{1, 3, 6, 12, 20, 35, 50, 75}[w.rng.IntN(8)])
	long += w.upTo(long / 2)
	n := w.someNode()
	switch kind := w.rng.IntN(27); kind {
	case 0, 1:
		w.stopNode(n, "crash", w.upTo(long))
	case 2:
		w.stopNode(n, "restart", w.upTo(long))
	case 3, 4, 5:
		w.freeze(n, long)
	case 6:
		w.freezeNext = long
		w.trace("fault", "", "", "the next to start a run stands still for %s", long)
	case 7, 8:
		n.cut = max(n.cut, w.now+long)
		w.trace("fault", "", "", "%s is cut off for %s", n.name, long)
		w.recordFault("cut", long)
	case 9:
		w.slow = w.now + min(long, 30*time.Second)
		w.trace("fault", "", "", "disks are slow for %s", w.slow-w.now)
		w.recordFault("slow", w.slow-w.now)
	case 10, 11:
		w.lossy = w.now + min(long, 30*time.Second)
		w.trace("fault", "", "", "answers get lost for %s", w.lossy-w.now)
		w.recordFault("lossy", w.lossy-w.now)
	case 12:
		w.away = w.now + 2*long
		w.trace("fault", "", "", "Kafka is away for %s", 2*long)
		w.recordFault("away", 2*long)
	case 13, 14:
		w.jump(n)
	case 15:
		if w.rng.IntN(2) == 0 {
			w.deafen(long)
		} else {
			w.mute(long)
		}
	case 16:
		w.forgetGroups()
	case 17, 18, 19:
		w.brokerAway(w.rng.IntN(brokers), long)
	case 20:
		first := w.rng.IntN(brokers)
		w.brokerAway(first, long)
		w.brokerAway((first+1)%brokers, long+w.upTo(long))
	case 23:
		w.dieWithBroker(long)
	case 24:
		w.crossCut(long)
	case 21, 22:
		id := w.rng.IntN(brokers)
		n.cuts[id] = max(n.cuts[id], w.now+long)
		w.trace("fault", "", "", "%s does not reach broker %d for %s", n.name, id, long)
		w.recordFault("cut from a broker", long)
	default:
		g := w.groupOrder[w.rng.IntN(len(w.groupOrder))]
		g.resize(len(g.parts) + 1 + w.rng.IntN(2))
		w.trace("fault", "", "", "%s has %d partitions", g.topic, len(g.parts))
		w.recordFault("resize", 5*time.Second)
	}
}

// brokerAway kills or freezes a broker for a while.
func (w *world) brokerAway(id int, long time.Duration) {
	w.failBroker(id, long)
	w.trace("fault", "", "", "broker %d is away for %s", id, long)
	w.recordFault("broker", long)
}

// dieWithBroker kills a worker and a broker within seconds.
func (w *world) dieWithBroker(long time.Duration) {
	w.brokerAway(w.rng.IntN(brokers), 12*time.Second+long)
	k := w.workers[w.rng.IntN(len(w.workers))]
	w.after(w.upTo(8*time.Second), func() { w.stopNode(k.node, "crash", long) })
}

// crossCut lets a worker reach only one broker, which a scheduler cannot reach.
func (w *world) crossCut(long time.Duration) {
	k, s, id := w.workers[w.rng.IntN(len(w.workers))], w.schedulers[w.rng.IntN(len(w.schedulers))], w.rng.IntN(brokers)
	for i := range brokers {
		if i != id {
			k.cuts[i] = max(k.cuts[i], w.now+long)
		}
	}
	s.cuts[id] = max(s.cuts[id], w.now+long)
	w.trace("fault", "", "", "%s reaches broker %d alone, which %s does not, for %s", k.name, id, s.name, long)
	w.recordFault("cross cut", long)
}

// deafen stops control messages to a worker.
func (w *world) deafen(long time.Duration) {
	k := w.workers[w.rng.IntN(len(w.workers))]
	k.deaf = w.now + long
	w.trace("fault", "", "", "%s hears no control for %s", k.name, long)
	w.recordFault("deaf", long)
}

// mute stops the heartbeats of a worker.
func (w *world) mute(long time.Duration) {
	k := w.workers[w.rng.IntN(len(w.workers))]
	k.mute = w.now + long
	w.trace("fault", "", "", "no beat of %s arrives for %s", k.name, long)
	w.recordFault("mute", long)
}

// forgetGroups stops all workers of a cluster until their claims are old by any
// clock, and deletes the offsets of their groups. A real Kafka does this after
// days.
func (w *world) forgetGroups() {
	cluster := w.clusters()[w.rng.IntN(len(w.clusters()))]
	empty := claim.ConfirmAfter + 5*time.Second + 2*w.cfg.Clocks
	for _, k := range w.workers {
		if k.cluster == cluster {
			w.stopNode(k.node, "crash", empty)
		}
	}
	w.after(empty, func() {
		for _, q := range []run.Queue{run.QueueRuns, run.QueueRetries} {
			if g := w.group(cluster, q); len(g.sessions) == 0 {
				w.trace("fault", "", "", "the group of %s is forgotten", g.topic)
				g.forget()
			}
		}
		w.recordFault("forgotten", 0)
	})
}

// someNode returns a random living node.
func (w *world) someNode() *node {
	for {
		var n *node
		if i := w.rng.IntN(len(w.schedulers) + len(w.workers)); i < len(w.schedulers) {
			n = w.schedulers[i].node
		} else {
			n = w.workers[i-len(w.schedulers)].node
		}
		if n.alive {
			return n
		}
		if w.chance(0.05) {
			return n
		}
	}
}

func (w *world) freeze(n *node, long time.Duration) {
	n.frozen = max(n.frozen, w.now+long)
	w.trace("fault", "", "", "%s stands still for %s", n.name, long)
	w.recordFault("freeze", long)
}

// aboutToStart freezes a process between the decision to start a command and
// its start.
func (w *world) aboutToStart(n *node) {
	if w.freezeNext > 0 {
		w.freeze(n, w.freezeNext)
		w.freezeNext = 0
	}
}

// stopNode stops a process, with or without a last heartbeat, and starts it again
// later.
func (w *world) stopNode(n *node, how string, off time.Duration) {
	if !n.alive {
		return
	}
	w.trace("fault", "", "", "%s: %s, back after %s", n.name, how, off)
	w.recordFault(how, off)
	for _, s := range w.schedulers {
		if s.node != n {
			continue
		}
		if how == "crash" {
			s.crash()
		} else {
			s.leave()
		}
		w.after(off+1500*time.Millisecond, func() { w.restart(n, s.crash, s.start) })
	}
	for _, k := range w.workers {
		if k.node != n {
			continue
		}
		if how == "crash" {
			k.crash()
		} else if k.claimers != nil {
			k.drain()
		}
		w.after(off+1500*time.Millisecond, func() { w.restart(n, k.crash, k.start) })
	}
}

// restart starts a process that has ended, or ends it first.
func (w *world) restart(n *node, crash, start func()) {
	if n.alive {
		crash()
	}
	start()
}

// jump changes the clock of a host.
func (w *world) jump(n *node) {
	if w.cfg.Clocks == 0 {
		return
	}
	by := w.upTo(2*w.cfg.Clocks) - w.cfg.Clocks
	n.skew = max(-w.cfg.Clocks, min(w.cfg.Clocks, n.skew+by))
	w.trace("fault", "", "", "the clock of %s is off by %s", n.name, n.skew)
	w.recordFault("clock", 0)
	w.rereadClocks(n)
}

// rereadClocks lets the schedulers among the nodes notice a jump. Real ones read the clock at least once a second.
func (w *world) rereadClocks(nodes ...*node) {
	for _, s := range w.schedulers {
		if slices.Contains(nodes, s.node) {
			s.after(w.upTo(time.Second), func() {
				for _, p := range s.owned() {
					if t := s.loops[p].term; t != nil {
						t.wakeAt = 0
						t.scheduleStep()
					}
				}
			})
		}
	}
}
