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
	// returnMost bounds the runs that one transaction hands on.
	returnMost = 100
)

// Limit returns how many runs to poll from a queue now; 0 means none until
// something changes. Only the queue's claimer calls it: the call counts as a sign
// that the claimer is able to claim.
func (s *State) Limit(name run.Queue, now Now) int {
	q := s.queue(name)
	s.noteClaimerAlive(q, now)
	return s.limit(q, now)
}

// CanPoll reports whether Limit is not 0. While many runs wait, it only says so after a step that has
// looked at all of them.
func (s *State) CanPoll(name run.Queue, now Now) bool {
	q := s.queue(name)
	return !q.scanSkipped && s.limit(q, now) > 0
}

// limit returns how many runs to poll. As a rule that is
//
//	slots + spare - have
//
// where have counts the runs that take a slot or wait only for one, and spare
// is the number of commands that have ended in the last second.
//
//   - While no slot is idle, spare is at least the number of slots, and nothing
//     is polled before half of it is missing, so that claims are few.
//   - Before that, as many runs are polled as other workers have slots free, in
//     order to return them.
//   - If the last poll held only runs that are not due yet, as many are polled
//     as half of Ahead allows: they take no slot. The other half is for late
//     runs, which may stand in another partition.
//   - While shards dispatch calls, as many are polled as Ahead allows. Calls and commands
//     share partitions, so either may stand behind runs of the other that have no slot.
func (s *State) limit(q *queue, now Now) int {
	if s.draining || q.slots == 0 || !s.mayClaim(now) {
		return 0
	}
	q.prune(now)
	t := q.tally(now)
	room := min(pollMost, s.room(q, t, 1))
	if t.unconfirmed > 0 {
		room = min(room, max(0, q.mostUnconfirmed()-t.unconfirmed))
	}
	if s.calls.slots > 0 && s.callsQueued.set && now.Mono-s.callsQueued.at <= CallsFresh {
		return room
	}
	have, spare := t.taken+t.due, q.turnover.lastSecond(now)
	if early := s.room(q, t, 2); q.early && early > 0 {
		return min(early, room)
	}
	if have < q.slots {
		return min(q.slots+spare-have, room)
	}
	spare = max(spare, q.slots)
	if missing := q.slots + spare - have; missing > 0 && missing >= spare/2 {
		return min(missing, room)
	}
	return min(q.freeElsewhere(now), returnMost, room)
}

// room returns how many more runs of q may be held without a slot if the bounds are
// divided by part. Any of them may belong to a dedicated queue, so the runs of those count too.
func (s *State) room(q *queue, t tally, part int) int {
	runs, bytes := t.unstarted, q.bytes
	for _, d := range s.dedicated() {
		runs, bytes = runs+d.len(), bytes+d.bytes
	}
	if bytes >= s.cfg.AheadBytes/part {
		return 0
	}
	return max(0, s.cfg.Ahead/part-runs)
}

// Decide returns what the transaction that moves past polled runs is to say of each.
// The state holds the runs to claim from now on, and lists them in heartbeats. Claimed or
// Unclaimed must tell how the transaction ended.
func (s *State) Decide(name run.Queue, polled []Polled, now Now) Claim {
	q := s.queue(name)
	s.supersede(q)
	q.prune(now)
	c := Claim{Queue: name, Number: q.open.number, Verdicts: make([]Verdict, 0, len(polled))}
	decisions := map[*queue]*decision{}
	silent, known := s.silence(now)
	q.early = true
	for i := range polled {
		p := &polled[i]
		target := s.queueFor(&p.Run, name)
		d := decisions[target]
		if d == nil {
			d = target.decision(now)
			decisions[target] = d
		}
		h := &held{
			run: p.Run, queue: d.queue.name, stage: claiming, polledAt: now.Mono, wallAt: now.Wall, size: p.Size,
			hold: longestHold(&p.Run), stale: known && silent > HeartbeatStale,
		}
		verdict := s.decide(q, d, p, h, now)
		c.Verdicts = append(c.Verdicts, verdict)
		if verdict.Event == run.EventClaimed {
			h.unconfirmed = verdict.Confirm
			s.hold(h, now)
			c.Verdicts[i].Number = h.number
			q.open.keys = append(q.open.keys, h.run.Key())
		}
	}
	return c
}

// decision holds what is left in queue for the next run of a poll: our slots, those of
// others, and how many runs may still wait for confirmation.
type decision struct {
	queue                 *queue
	slots, others, doubts int
}

func (q *queue) decision(now Now) *decision {
	t := q.tally(now)
	return &decision{
		queue: q, slots: q.slots + q.turnover.lastSecond(now) - t.taken - t.due, others: q.freeElsewhere(now),
		doubts: q.mostUnconfirmed() - t.unconfirmed,
	}
}

func (s *State) decide(q *queue, d *decision, p *Polled, h *held, now Now) Verdict {
	claimed := Verdict{Event: run.EventClaimed}
	if s.find(p.Run.Key()) != nil {
		return Verdict{}
	}
	if reason, asked := s.recalls.reasonFor(p.Run.Key()); asked {
		return Verdict{Event: run.EventDropped, Reason: reason}
	}
	if _, offered := s.cfg.Executors[p.Run.Kind()]; !offered {
		return Verdict{Event: run.EventReturned, Reason: run.ReasonNoIsolation}
	}
	if len(p.Run.RunsOn) > 0 && len(p.Run.MissingLabels(s.cfg.Labels)) > 0 { // placed before a rebalance
		return Verdict{Event: run.EventReturned, Reason: run.ReasonNoLabel}
	}
	if !s.fits(&p.Run) && p.Run.Hops < MaxHops {
		return Verdict{Event: run.EventReturned, Reason: run.ReasonNoRoom}
	}
	if p.Doubted || p.aged(now) || s.recalls.forgets(now) {
		if d.doubts--; d.doubts < 0 {
			return Verdict{Event: run.EventReturned, Reason: run.ReasonUnconfirmed}
		}
		claimed.Confirm = true
		return claimed
	}
	if !h.inWindow(now) {
		return claimed
	}
	q.early = false
	switch {
	case d.slots > 0:
		d.slots--
	case d.others > 0 && p.Run.Hops < MaxHops && len(p.Run.RunsOn) == 0: // see returnWaiting
		d.others--
		d.queue.others--
		return Verdict{Event: run.EventReturned, Reason: run.ReasonNoSlot}
	}
	return claimed
}

// freeElsewhere returns how many slots other workers have free.
func (q *queue) freeElsewhere(now Now) int {
	if !q.othersKnown || now.Mono-q.othersAt > freeFresh {
		return 0
	}
	return max(0, q.others)
}

// setClusterFree takes a report of the cluster's free slots. It leaves out the slots that our
// own recent heartbeats reported, which may be among them.
func (q *queue) setClusterFree(free int, now Now) {
	own := 0
	for _, r := range q.reported {
		if now.Mono-r.at <= freeLag {
			own = max(own, r.free)
		}
	}
	q.others, q.othersKnown, q.othersAt, q.scanAt = free-own, true, now.Mono, now.Mono
}

// prune drops old reports of our free slots, and moves runs that are due soon to
// near.
func (q *queue) prune(now Now) {
	q.arrange(now)
	q.reported = slices.DeleteFunc(q.reported, func(r report) bool { return now.Mono-r.at > freeLag })
}
