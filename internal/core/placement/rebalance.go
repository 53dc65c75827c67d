package placement

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Workers claim all runs that are placed for them, and each shares only its own slots fairly. So
// after membership snapshots, the shard recalls runs that wait on a full worker and dispatches
// them to another one
//
//   - that has free slots. It gets a share of the backlog, so that its slots stay busy.
//   - that has started much later due times of the same job. It gets a share of the earlier ones.
//   - that has turned over all its slots while the holder started nothing.
//
// A run keeps its NotBefore, and with it its place among the runs of its new worker.
const (
	// MoveAfter is how long a run waits on a worker before it moves to a free slot. It doubles with
	// each further move, up to maxMoveAfter: the slot may lack the memory for the run.
	MoveAfter, maxMoveAfter = time.Second, 8 * time.Second
	// overtakeAfter is the least wait before a run moves to a worker that is full too. It also
	// doubles, so that a run does not chase the worker that started something last.
	overtakeAfter = 5 * time.Second
	// maxRebalanced bounds the runs that one snapshot moves.
	maxRebalanced = 2000
)

// rebalancing is what a Placer knows about backlogs.
type rebalancing struct {
	// moved has the overdue runs that were moved.
	moved map[run.ID]move
	// fronts says for each job with overdue runs which worker has come furthest with it.
	fronts map[frontKey]front
	// backlogs are as the last Rebalance has left them.
	backlogs map[Target]*backlog
}

// move says how often a run was moved, and for which worker it is being recalled.
type move struct {
	count int
	to    string
}

type frontKey struct {
	job   string
	queue run.Queue
}

type front struct {
	worker    string
	notBefore time.Time
}

// backlog is the overdue runs of one Target while they are rebalanced.
type backlog struct {
	// workers can take the runs. free are those with free slots, and fastest is the one with the
	// shortest turnover, or nil.
	workers, free []*room
	fastest       *room
	// waiting counts the runs that are on each worker or on their way to it.
	waiting map[string]int
	// kept is how many more runs each holder keeps before the next one moves.
	kept map[string]float64
}

// NoteStart keeps the front of a job with a backlog up to date. Runs of backfills do not count.
func (p *Placer) NoteStart(name string, queue run.Queue, worker string, notBefore time.Time) {
	key := frontKey{name, queue}
	f, overdue := p.fronts[key]
	advances := worker == f.worker || notBefore.After(f.notBefore)
	if overdue && advances {
		p.fronts[key] = front{worker, notBefore}
	}
}

// IsMoving reports whether Rebalance has chosen the next worker of a run.
func (p *Placer) IsMoving(id run.ID) bool { return p.moved[id].to != "" }

// HasOtherWorker reports whether Rebalance could move r at all.
func (p *Placer) HasOtherWorker(r *Run) bool {
	return slices.ContainsFunc(p.roomsFor(r.Target), func(to *room) bool { return to.worker != r.Holder })
}

// HasFreeSlotsForBacklog reports whether runs that the last Rebalance has left on a full worker could take
// free slots of another one now.
func (p *Placer) HasFreeSlotsForBacklog() bool {
	for t, b := range p.backlogs {
		if p.Capacity(t).Free == 0 {
			continue
		}
		for name, waiting := range b.waiting {
			w := p.workers[name]
			if waiting > 0 && w != nil && slotsFor(&w.Heartbeat, t).Free == 0 {
				return true
			}
		}
	}
	return false
}

// Rebalance returns the runs that would start sooner on another worker. Place puts them there. overdue are
// all runs that are due, sorted by job and planned start. Call it at most once for each membership snapshot.
func (p *Placer) Rebalance(overdue []Run, now time.Time) (moving []*Run) {
	was := p.rebalancing
	backlogs := map[Target]*backlog{}
	p.rebalancing = rebalancing{map[run.ID]move{}, map[frontKey]front{}, backlogs}
	for i := range overdue {
		r := &overdue[i]
		if m, ok := was.moved[r.ID]; ok {
			p.moved[r.ID] = m
		}
		if backlogs[r.Target] == nil {
			backlogs[r.Target] = p.newBacklog(r.Target)
		}
		at := cmp.Or(p.moved[r.ID].to, r.Holder, r.Placed)
		backlogs[r.Target].waiting[at]++
		if f := was.fronts[r.frontKey()]; f.worker == at && r.NotBefore.Before(f.notBefore) && !r.Backfill {
			delete(was.fronts, r.frontKey()) // the worker will start this run next
		}
	}
	for i := range overdue {
		r := &overdue[i]
		b := backlogs[r.Target]
		_, hasOlder := p.fronts[r.frontKey()]
		if !hasOlder {
			p.fronts[r.frontKey()] = was.fronts[r.frontKey()]
		}
		to := p.betterWorker(r, b, !hasOlder, now)
		if to == nil || len(moving) == maxRebalanced {
			continue
		}
		b.waiting[r.Holder]--
		b.waiting[to.worker]++
		p.moved[r.ID] = move{p.moved[r.ID].count + 1, to.worker}
		moving = append(moving, r)
	}
	return moving
}

func (r *Run) frontKey() frontKey { return frontKey{r.Job, r.Target.Queue} }

func (p *Placer) newBacklog(t Target) *backlog {
	b := &backlog{waiting: map[string]int{}, kept: map[string]float64{}}
	b.workers = p.appendFitting(nil, t, func(r *room) bool { return !p.stuck[r.worker] })
	for _, r := range b.workers {
		faster := b.fastest == nil || r.Turnover < b.fastest.Turnover
		if r.Free > 0 {
			b.free = append(b.free, r)
		} else if r.Turnover > 0 && faster {
			b.fastest = r
		}
	}
	return b
}

// betterWorker returns the worker to which r should move, or nil. oldest says that no earlier run
// of its job is overdue.
func (p *Placer) betterWorker(r *Run, b *backlog, oldest bool, now time.Time) *room {
	if !r.Movable {
		return nil
	}
	holder := slotsFor(&p.workers[r.Holder].Heartbeat, r.Target)
	// With a slow Kafka, a slot here comes free sooner than the run gets elsewhere.
	last := p.claimed[r.Holder]
	transfer := min(last.at.Sub(last.staged), maxMoveAfter)
	waited := now.Sub(instant.Latest(r.NotBefore, r.Staged.Add(transfer)))
	moves := min(p.moved[r.ID].count, maxMoves)
	if holder.FreeFor(r.Job) > 0 || waited < max(transfer, min(MoveAfter<<moves, maxMoveAfter)) {
		return nil
	}
	unfit := p.unfit[r.ID]
	if to := b.freeWorker(r.Job, r.Holder, holder.Total, unfit); to != nil {
		return to
	}
	leads := func(to *room, by time.Duration) bool {
		least := max(overtakeAfter, time.Duration(to.Turnover)*time.Millisecond)
		return to.worker != r.Holder && !unfit[to.worker] && by > least && waited>>moves > least
	}
	if to := b.fastest; to != nil && oldest && leads(to, time.Duration(holder.LastStart)*time.Millisecond) {
		return to
	}
	f := p.fronts[r.frontKey()]
	if !f.notBefore.After(r.NotBefore) || r.Backfill {
		return nil
	}
	to := named(b.workers, f.worker)
	if to == nil || !leads(to, f.notBefore.Sub(r.NotBefore)) {
		return nil
	}
	moveNow := oldest || b.splits(r.Holder, holder.Total, to.Total)
	if !moveNow {
		return nil
	}
	return to
}

// freeWorker returns the worker with free slots that takes the next run of a job from a holder with so many
// slots, or nil. Runs move until each free slot has one, and as many as a slot of the holder.
func (b *backlog) freeWorker(job, holder string, slots int, unfit map[string]bool) *room {
	var best *room
	free := 0
	for _, r := range b.free {
		if unfit[r.worker] || r.Limits(job) {
			continue
		}
		free += r.Free
		if best == nil || b.waiting[r.worker]*best.Free < b.waiting[best.worker]*r.Free {
			best = r
		}
	}
	if best == nil || b.waiting[best.worker] < best.Free {
		return best
	}
	if (b.waiting[best.worker]+1)*slots < b.waiting[holder]*best.Free && b.splits(holder, slots, free) {
		return best
	}
	return nil
}

// splits reports whether the next run of a holder moves, so that its backlog is split in the ratio of
// its own slots to the others. Both sides get early and late runs of each job.
func (b *backlog) splits(holder string, own, others int) bool {
	if b.kept[holder] >= 1 {
		b.kept[holder]--
		return false
	}
	b.kept[holder] += float64(own) / float64(max(others, 1))
	return true
}

// slotsFor returns the slots of a worker that the runs of t take.
func slotsFor(w *member.Heartbeat, t Target) member.Slots {
	slots := w.Runs
	if t.Queue == run.QueueRetries {
		slots = w.Retries
	}
	switch {
	case w.HasCallSlots(t.Kind):
		return slots.With(w.Calls)
	case t.Class == job.ClassHeavy:
		return slots.With(w.Heavy)
	}
	return slots
}
