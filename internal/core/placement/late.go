package placement

import (
	"maps"
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

const (
	// lateAfter is how long after its time a run may stay on its queue before it counts as late. If its
	// worker claims others, the run stays for patientFor: queues move on in their order, and dispatching
	// the same runs again does not help a worker that has much to do.
	lateAfter  = 3 * time.Second
	patientFor = 15 * time.Second
	// maxMoves bounds how often patientFor doubles for a run that was moved in vain. The longest is two hours.
	maxMoves = 9
	// absentSnapshots is after how many membership snapshots without a worker a late run is taken off its queue.
	absentSnapshots = 10
	// refreshAfter dispatches a run again before its record leaves the topic, which keeps it for seven days.
	refreshAfter = 24 * time.Hour
)

// Run is a dispatched run that has not started.
type Run struct {
	ID     run.ID
	Job    string
	Target Target
	// NotBefore is its planned start, and Staged the time when it was put on its queue.
	NotBefore, Staged time.Time
	// Placed is the worker for which it was put there, and Holder the one that has claimed it.
	Placed, Holder string
	// Movable says that a live worker holds it, and that it is not recalled.
	Movable  bool
	Backfill bool
}

// LateAt returns when a run that is still on its queue counts as late.
func LateAt(notBefore, staged time.Time) time.Time {
	return instant.Latest(notBefore, staged).Add(lateAfter)
}

// lateRuns is what a Placer knows about runs that stay on their queues.
type lateRuns struct {
	// stuck says which workers left a run on its queue.
	stuck map[string]bool
	// moves counts how often each run was taken off a queue because it lay there.
	moves map[run.ID]int
	// claimed has the latest claim of each worker.
	claimed map[string]lastClaim
	// absent counts the membership snapshots in a row in which a target had a late run and no worker.
	// absentBefore is absent as of the last snapshot.
	absent, absentBefore map[Target]int
}

// lastClaim says when a worker claimed a run, and when that run was put on its queue.
type lastClaim struct{ at, staged time.Time }

func newLateRuns() lateRuns {
	return lateRuns{stuck: map[string]bool{}, moves: map[run.ID]int{}, claimed: map[string]lastClaim{}}
}

func (l *lateRuns) observe(workers member.Workers) {
	maps.DeleteFunc(l.claimed, func(id string, _ lastClaim) bool { return workers[id] == nil })
	maps.DeleteFunc(l.stuck, func(id string, _ bool) bool { return workers[id] == nil })
	l.absentBefore, l.absent = l.absent, map[Target]int{}
}

// NotePolled notes that a worker has taken a run from its queue, on which it was put at staged.
func (p *Placer) NotePolled(worker string, staged, now time.Time) {
	p.claimed[worker] = lastClaim{now, staged}
}

// NoteClaimed notes that a worker is able to claim runs.
func (p *Placer) NoteClaimed(worker string) { delete(p.stuck, worker) }

// LeftQueue forgets how often a run was moved between queues.
func (p *Placer) LeftQueue(id run.ID) { delete(p.moves, id) }

// WasMoved reports whether a run was taken off a queue because nobody claimed it.
func (p *Placer) WasMoved(id run.ID) bool { return p.moves[id] > 0 }

// MoveLate decides whether a late run leaves its queue. It returns the reason for the recall, or "" if the
// run stays. Call it for each late run after each membership snapshot.
func (p *Placer) MoveLate(r *Run, now time.Time) (reason string) {
	rooms := p.roomsFor(r.Target)
	if len(rooms) == 0 {
		p.absent[r.Target] = p.absentBefore[r.Target] + 1
	}
	if p.absent[r.Target] >= absentSnapshots {
		return run.ReasonNoWorker
	}
	if now.Sub(r.Staged) >= refreshAfter && !r.Staged.IsZero() {
		return run.ReasonUnclaimed
	}

	with := r.Placed
	patience := patientFor << min(p.moves[r.ID], maxMoves)
	patient := now.Before(LateAt(r.NotBefore, r.Staged).Add(patience))
	busy := with == "" || now.Sub(p.claimed[with].at) < lateAfter
	if busy && patient {
		return ""
	}
	for _, to := range rooms {
		last := p.claimed[to.worker]
		sameQueue := with == "" || with == to.worker
		approaches := now.Sub(last.at) < patientFor && !last.staged.After(r.Staged)
		if sameQueue && approaches {
			continue // the run would go to the end of the same queue
		}
		// Without patience, the record may be gone from the topic. Then even the same worker will do.
		promising := to.worker != with && !p.stuck[to.worker]
		if to.left == 0 || patient && !promising {
			continue
		}
		to.left--
		p.moves[r.ID]++
		if !sameQueue {
			p.stuck[with] = true
		}
		return run.ReasonUnclaimed
	}
	return ""
}
