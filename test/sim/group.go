package sim

import (
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim"
)

// The times of a consumer group. sessionTimeout is the time without a heartbeat
// after which a member is removed.
const (
	sessionTimeout = 45 * time.Second
	rebalanceDelay = 200 * time.Millisecond
)

// groupPart is a partition of a queue with the state of its group.
type groupPart struct {
	p         *partition
	committed int64
	known     bool     // an offset was committed
	owner     *session // the only session that may commit offsets
	pending   []*transaction
	waiting   []func()
}

// resolve handles the end of a transaction that contains offsets.
func (q *groupPart) resolve(txn *transaction, next int64) {
	if txn.state == txnCommitted {
		q.committed, q.known = max(q.committed, next), true
	}
	q.pending = slices.DeleteFunc(q.pending, func(t *transaction) bool { return t == txn })
	if len(q.pending) == 0 {
		waiting := q.waiting
		q.waiting = nil
		for _, do := range waiting {
			do()
		}
	}
}

// whenStable calls do when no transaction contains offsets of q. Until then,
// the coordinator returns no offset to members.
func (q *groupPart) whenStable(do func()) {
	if len(q.pending) == 0 {
		do()
		return
	}
	q.waiting = append(q.waiting, do)
}

// group assigns the partitions of a queue to sessions.
type group struct {
	w           *world
	topic       string
	parts       []*groupPart
	sessions    []*session
	rebalancing bool
	at          *partition // the partition of its coordinator
}

// session is a membership of a worker's claimer.
type session struct {
	c      *claimer
	n      *node
	bootID int
	gone   bool // the coordinator has removed it
	left   bool // the worker has left it
	name   string
	lane   time.Duration // arrival of the coordinator's latest message
}

// send sends a message to the member. Messages arrive in order.
func (s *session) send(do func()) {
	if s.n.bootID != s.bootID {
		return
	}
	s.lane = max(s.lane, s.n.travel())
	s.n.inOrder(s.lane-s.n.w.now, do)
}

func (g *group) join(s *session) {
	if s.gone {
		return // the session has ended, and the message would not have arrived on a real connection
	}
	g.sessions = append(g.sessions, s)
	slices.SortFunc(g.sessions, func(a, b *session) int { return strings.Compare(a.name, b.name) })
	g.heartbeat(s)
	g.rebalanceSoon()
}

// heartbeat regularly checks whether the session is still alive.
func (g *group) heartbeat(s *session) {
	heard := g.w.now
	var look func()
	look = func() {
		if s.gone {
			return
		}
		if s.n.alive && s.n.bootID == s.bootID && s.n.frozen <= g.w.now && s.n.cut <= g.w.now && s.n.cuts[max(g.at.leader(), 0)] <= g.w.now || g.w.away > g.w.now || g.w.isAway(max(g.at.leader(), 0)) {
			heard = g.w.now
		}
		if g.w.now-heard >= sessionTimeout {
			g.remove(s)
			s.send(func() { s.c.rejoin(s) }) // its next heartbeat gets this answer
			return
		}
		g.w.after(3*time.Second, look)
	}
	look()
}

func (g *group) remove(s *session) {
	if s.gone {
		return
	}
	s.gone = true
	g.sessions = slices.DeleteFunc(g.sessions, func(o *session) bool { return o == s })
	for _, q := range g.parts {
		if q.owner == s {
			q.owner = nil
		}
	}
	g.rebalanceSoon()
}

// recall returns the committed offsets of the group.
func (g *group) recall() claim.ClaimedOffsets {
	var m claim.ClaimedOffsets
	for _, q := range g.parts {
		at := claim.None
		if q.known {
			at = q.committed
		}
		m.Load(q.p.id, at, 0, q.p.high)
	}
	return m
}

// forget deletes the offsets of the group. Kafka does this after days without
// members.
func (g *group) forget() {
	for _, q := range g.parts {
		q.committed, q.known = 0, false
	}
}

// resize adds partitions. The members notice it later.
func (g *group) resize(n int) {
	for len(g.parts) < n {
		g.parts = append(g.parts, &groupPart{p: g.w.partition(g.topic, int32(len(g.parts)))})
	}
	g.w.after(g.w.upTo(5*time.Second), g.rebalanceSoon)
}

func (g *group) rebalanceSoon() {
	if g.rebalancing {
		return
	}
	g.rebalancing = true
	g.w.after(rebalanceDelay+g.w.upTo(rebalanceDelay), func() {
		g.rebalancing = false
		if g.at.stalled() {
			g.rebalanceSoon()
			return
		}
		g.rebalance()
	})
}

// rebalance moves as few partitions as possible for an even assignment. The old
// owner must give up a partition before it moves.
func (g *group) rebalance() {
	if len(g.sessions) == 0 {
		return
	}
	share, extra := len(g.parts)/len(g.sessions), len(g.parts)%len(g.sessions)
	has := map[*session]int{}
	var free []*groupPart
	for _, q := range g.parts {
		switch {
		case q.owner == nil:
			free = append(free, q)
		case has[q.owner] == share && extra > 0:
			has[q.owner]++
			extra--
		case has[q.owner] >= share:
			g.revoke(q)
		default:
			has[q.owner]++
		}
	}
	for _, q := range free {
		least := g.sessions[0]
		for _, s := range g.sessions {
			if has[s] < has[least] {
				least = s
			}
		}
		has[least]++
		g.assign(q, least)
	}
}

func (g *group) revoke(q *groupPart) {
	s := q.owner
	s.send(func() {
		s.c.revoked(s, q)
		s.n.call(func(func(func())) {
			if q.owner == s {
				q.owner = nil
				g.rebalanceSoon()
			}
		})
	})
}

func (g *group) assign(q *groupPart, s *session) {
	q.owner = s
	q.whenStable(func() {
		if q.owner == s {
			next := q.committed
			s.send(func() { s.c.assigned(s, q, next) })
		}
	})
}
