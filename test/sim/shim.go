package sim

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// endWait is how long after the last contact a shim keeps the end of its command.
const endWait = time.Minute

// leave lets a command go on without its worker. Its shim ends it if no later process of
// the worker takes it over in time.
func (k *worker) leave(p *process) {
	if k.left == nil {
		k.left = map[run.Key]*process{}
	}
	k.left[p.r.Key()] = p
	contact := k.born + k.lastHeartbeat
	k.w.at(max(k.w.now, contact+claim.HeartbeatLost), func() {
		if k.left[p.r.Key()] == p && p.end == nil {
			k.w.trace(k.name, p.r.Job, p.r.ID, "fence %d is abandoned", p.r.Fence)
			p.over = true
			delete(k.left, p.r.Key())
		}
	})
	k.w.at(max(k.w.now, contact+endWait), func() { k.expire(p) })
}

// expire ends the shim of p, unless a process of the worker is there that may take the end.
func (k *worker) expire(p *process) {
	switch {
	case k.left[p.r.Key()] != p:
	case k.alive:
		k.w.after(time.Second, func() { k.expire(p) })
	default:
		delete(k.left, p.r.Key())
	}
}

// keeps reports whether the command of p outlives its worker.
func keeps(p *process) bool { return p.r.OnWorkerExit == job.ExitKeep && p.started > 0 }

// adopt takes over the commands that earlier processes of this worker have left, and then
// calls next.
func (k *worker) adopt(next func()) {
	keys := slices.SortedFunc(maps.Keys(k.left), func(a, b run.Key) int {
		return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Fence, b.Fence))
	})
	if len(keys) == 0 {
		next()
		return
	}
	p := k.left[keys[0]]
	k.announce(p, k.st.Adopt(p.r, k.author(), k.now()), func() { k.adopt(next) })
}

// announce writes the event that takes p over, as often as it takes.
func (k *worker) announce(p *process, ev run.Event, next func()) {
	k.report(ev, p.r.Shard, func(err error) {
		if err != nil {
			k.after(reportRetry, func() { k.announce(p, ev, next) })
			return
		}
		key := p.r.Key()
		if k.draining {
			return
		}
		if k.left[key] != p { // its shim did not wait so long
			k.after(0, func() { k.step(claim.Exited{Key: key, Outcome: run.Outcome{State: run.StateLost, ExitCode: -1}}) })
			next()
			return
		}
		delete(k.left, key)
		k.running[key], p.bootID = p, k.bootID
		k.w.adopted++
		if p.end != nil {
			k.after(time.Microsecond, func() { k.reportExit(p, *p.end) })
		}
		next()
	})
}
