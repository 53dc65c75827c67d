package claim

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// freeFresh is how long a report of the cluster's free slots stays valid.
	freeFresh = 3 * time.Second
	// freeLag is how far that report may lag behind our own heartbeats.
	freeLag = 2500 * time.Millisecond
)

// Limit returns how many runs the claimer of a queue may poll now. 0 means none until something changes. Only
// that claimer may call it, before each poll, because the call also counts as a sign that the claimer works.
// Without such signs, heartbeats stop listing its partitions.
func (s *State) Limit(name run.Queue, now Now) int {
	q := s.queue(name)
	// A claimer whose transactions all fail keeps asking too.
	failedLately := q.failed.set && now.Mono-q.failed.at <= ClaimStuck/2
	if s.mayClaim(now) && !failedLately {
		q.claimerAlive.note(now.Mono)
	}
	return s.limit(q, now)
}

// CanPoll reports whether Limit would return more than 0, but does not count as a sign that the claimer works.
// The loop uses it to decide when to wake a claimer that waits.
func (s *State) CanPoll(name run.Queue, now Now) bool { return s.limit(s.queue(name), now) > 0 }

// limit computes the answer of Limit and CanPoll. It is 0 for a queue without slots, and while the worker is
// draining or out of touch, or holds too many bytes or unconfirmed runs. Otherwise it is as many runs as the
// worker may still hold, up to pollMost, whether or not slots are free. A queue is in the order of dispatch, so
// the run that deserves the next slot may be its last.
func (s *State) limit(q *queue, now Now) int {
	if !s.takesRuns() || q.slots == 0 || !s.mayClaim(now) {
		return 0
	}
	q.arrange(now)
	// Any polled run may belong to a dedicated queue, so the runs of those count too.
	var runs, bytes, unconfirmed int
	for _, part := range [...]*queue{q, &s.heavy, &s.calls} {
		runs, bytes, unconfirmed = runs+part.slotless(), bytes+part.bytes, unconfirmed+part.unconfirmed
	}
	if bytes >= s.cfg.AheadBytes || unconfirmed >= q.mostUnconfirmed() {
		return 0
	}
	return min(pollMost, max(0, s.cfg.Ahead-runs))
}

// Decide chooses for each polled run whether the worker claims, returns or drops it. The claimer calls it
// after each poll, and commits the resulting events in one transaction with the polled offsets.
//
// The runs to claim are held from now on, and heartbeats list them, but they cannot start yet. The shell must
// report the end of the transaction with Claimed or Unclaimed, before the next Decide for this queue.
func (s *State) Decide(name run.Queue, polled []Polled, now Now) Claim {
	q := s.queue(name)
	// If the outcome of the previous claim was never reported, it counts as failed, and a later report is ignored.
	s.forgetOpen(q, now)
	q.open = open{number: q.open.number + 1}
	s.failed.expire(now)
	q.prune(now)
	c := Claim{Queue: name, Number: q.open.number, Verdicts: make([]Verdict, 0, len(polled))}
	silent, known := s.silence(now)
	for i := range polled {
		p := &polled[i]
		target := s.queueFor(&p.Run, name)
		h := &held{
			run: p.Run, queue: target.name, stage: claiming, polledAt: now.Mono, wallAt: now.Wall, size: p.Size,
			hold: longestHold(&p.Run), stale: known && silent > HeartbeatStale,
		}
		verdict := s.decide(target, p, now)
		c.Verdicts = append(c.Verdicts, verdict)
		if verdict.Event == run.EventClaimed {
			h.unconfirmed = verdict.Confirm
			s.list(h) // before the commit, so that no heartbeat after it can lack the run
			target.insert(h, now)
			c.Verdicts[i].Number = h.number
			c.Claims++
			q.open.keys = append(q.open.keys, h.run.Key())
		}
		if verdict.Event == run.EventReturned {
			q.open.returned = append(q.open.returned, p.Run.Key())
		}
	}
	return c
}

// decide returns the verdict on one polled run, for Decide. A duplicate gets no event, and a recalled run is
// dropped. A run is returned if this worker is the wrong host for it, or lacks its executor, its labels or the
// capacity. Any other run is claimed, with a request for confirmation if it is old or its recall may have been
// missed.
func (s *State) decide(q *queue, p *Polled, now Now) Verdict {
	if s.find(p.Run.Key()) != nil || s.started.keys[p.Run.Key()] {
		return Verdict{}
	}
	if reason, asked := s.recalls.reasonFor(p.Run.Key()); asked {
		return Verdict{Event: run.EventDropped, Reason: reason}
	}
	if p.Run.Host != "" && p.Run.Host != s.cfg.Name { // the partition has a new owner
		return Verdict{Event: run.EventReturned, Reason: run.ReasonNoLabel}
	}
	if _, offered := s.cfg.Executors[p.Run.Kind()]; !offered {
		return Verdict{Event: run.EventReturned, Reason: run.ReasonNoIsolation}
	}
	if s.isUnhealthy(&p.Run) {
		return Verdict{Event: run.EventReturned, Reason: run.ReasonUnhealthy}
	}
	if len(p.Run.RunsOn) > 0 && len(p.Run.MissingLabels(s.cfg.Labels)) > 0 { // placed before a rebalance
		return Verdict{Event: run.EventReturned, Reason: run.ReasonNoLabel}
	}
	if !s.fits(&p.Run) && p.Run.Hops < run.MaxHops {
		return Verdict{Event: run.EventReturned, Reason: run.ReasonNoRoom}
	}
	if p.Doubted && q.unconfirmed >= q.mostUnconfirmed() {
		return Verdict{Event: run.EventReturned, Reason: run.ReasonUnconfirmed}
	}
	old := p.Doubted || p.Stale || p.late() || p.aged(now)
	mayMissRecall := s.recalls.forgets(now) || s.failed.mayBeReplaced(p.Run.Key())
	return Verdict{Event: run.EventClaimed, Confirm: old || mayMissRecall}
}

// freeElsewhere returns how many slots of this kind the cluster's other workers have free, or 0 if the latest
// report is older than freeFresh. returnWaiting returns no more runs than that.
func (q *queue) freeElsewhere(now Now) int {
	if !q.othersKnown || now.Mono-q.othersAt > freeFresh {
		return 0
	}
	return max(0, q.others)
}

// setClusterFree stores how many slots the other workers have free, for each ControlFree. The scheduler's
// total includes this worker, so it subtracts the most that our own recent heartbeats have reported. The step
// then looks at the waiting runs, which may now be returned.
func (q *queue) setClusterFree(free int, now Now) {
	own := 0
	for _, r := range q.reported {
		if now.Mono-r.at <= freeLag {
			own = max(own, r.free)
		}
	}
	q.others, q.othersKnown, q.othersAt, q.scanAt = free-own, true, now.Mono, now.Mono
}

// prune brings q up to date before a step, a claim or a heartbeat looks at it. It calls arrange, and forgets
// the free slots that our heartbeats reported more than freeLag ago.
func (q *queue) prune(now Now) {
	q.arrange(now)
	q.reported = slices.DeleteFunc(q.reported, func(r report) bool { return now.Mono-r.at > freeLag })
}
