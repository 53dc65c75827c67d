package model

import (
	"maps"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
)

// Members is the view of the members. It is folded from heartbeats in the same
// way as in schedulers, and restored from those in the file.
type Members struct {
	mu    sync.Mutex
	view  member.View
	turns Sequences
}

// Observe handles the next heartbeat of a partition.
func (l *Members) Observe(lane int32, b member.Heartbeat) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.view.Observe(lane, b)
	if l.turns == nil {
		l.turns = Sequences{}
	}
	l.turns.Follows(lane, &b)
}

// NoteArrival is member.View.NoteArrival.
func (l *Members) NoteArrival(b *member.Heartbeat, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.view.NoteArrival(b, now)
}

// Forget empties the view.
func (l *Members) Forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.view, l.turns = member.View{}, nil
}

// sequence identifies the latest heartbeat of a member.
type sequence struct{ incarnation, seq int64 }

func sequenceOf(b *member.Heartbeat) sequence { return sequence{b.Incarnation, b.Seq} }

// IsNewer reports whether a member has sent b after other.
func IsNewer(b, other *member.Heartbeat) bool { return sequenceOf(b).after(sequenceOf(other)) }

func (t sequence) after(other sequence) bool {
	return t.incarnation > other.incarnation || t.incarnation == other.incarnation && t.seq > other.seq
}

// Sequences predicts which heartbeats the view will use, by member and partition. Others
// are not stored.
type Sequences map[string]map[int32]sequence

// News contains the latest heartbeats of the members in the view.
func (l *Members) News() Sequences {
	l.mu.Lock()
	defer l.mu.Unlock()
	known := Sequences{}
	for _, m := range l.view.Members() {
		known[m.ID] = maps.Clone(l.turns[m.ID])
	}
	l.turns = known
	return known.clone()
}

func (n Sequences) clone() Sequences {
	c := make(Sequences, len(n))
	for id, lanes := range n {
		c[id] = maps.Clone(lanes)
	}
	return c
}

// Follows records a heartbeat, and reports whether it is newer than all
// previous ones of its member in the partition.
func (n Sequences) Follows(lane int32, b *member.Heartbeat) bool {
	lanes := n[b.ID]
	if old, seen := lanes[lane]; seen && !sequenceOf(b).after(old) {
		return false
	}
	if lanes == nil {
		lanes = map[int32]sequence{}
		n[b.ID] = lanes
	}
	lanes[lane] = sequenceOf(b)
	return true
}

// All returns the members in the view.
func (l *Members) All() []member.Member {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.view.Members()
}

// Roster returns the member.View.Roster.
func (l *Members) Roster(shards int32, all bool, now time.Time) member.Roster {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.view.Roster(shards, all, now)
}

// LastHeartbeat returns the time of the newest heartbeat that was folded, or zero if none is kept.
func (l *Members) LastHeartbeat() (at time.Time) {
	for _, m := range l.All() {
		if m.At.After(at) {
			at = m.At
		}
	}
	return at
}
