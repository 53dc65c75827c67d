package member

import (
	"slices"
	"time"
)

// If no scheduler is left to count the time, readers judge a member by the age of its last heartbeat. The time in a
// heartbeat is that of its sender's clock, so a reader corrects it by when it has seen one arrive.

const (
	// ClocksApart is the smallest difference between two clocks that a reader can measure. Heartbeats come every second or two.
	ClocksApart = 5 * time.Second
	// ListenFor is the time within which a living member sends a heartbeat.
	ListenFor = IdleEvery + SchedulerEvery
)

// NoteArrival takes a heartbeat that the view has, and that was written just before now.
func (v *View) NoteArrival(b *Heartbeat, now time.Time) {
	k := v.members[b.ID]
	if k == nil || k.heartbeat.Incarnation != b.Incarnation {
		return
	}
	k.arrived, k.ahead = true, 0
	if ahead := b.At.Sub(now); ahead.Abs() > ClocksApart {
		k.ahead = ahead
	}
}

// InDoubt reports whether a member has either stopped or a wrong clock. Its next heartbeat would tell which.
func (v *View) InDoubt(now time.Time) bool {
	return slices.ContainsFunc(v.Members(), func(m Member) bool { return v.inDoubt(&m, now) })
}

func (v *View) inDoubt(m *Member, now time.Time) bool {
	sends := m.Status == StatusLive || m.Outvoted
	return sends && !v.members[m.ID].arrived && m.At.Sub(now).Abs() > ClocksApart
}

// NoteSilence records that the reader has listened for ListenFor. A member whose last heartbeat lies in the future
// would otherwise look alive until then.
func (v *View) NoteSilence(now time.Time) {
	for _, m := range v.Members() {
		v.members[m.ID].silent = v.inDoubt(&m, now) && m.At.After(now)
	}
}

// Quiet reports whether m has sent no heartbeat for QuietAfter.
func (m *Member) Quiet(now time.Time) bool {
	return m.silent || now.Sub(m.At.Add(-m.ahead)) > QuietAfter
}

// ClockAhead returns how far the member's clock is ahead of the reader's. It is zero below ClocksApart.
func (m *Listed) ClockAhead() time.Duration { return time.Duration(m.ClockAheadMS) * time.Millisecond }

// HeardAt returns the time of the member's last heartbeat by the reader's clock.
func (m *Listed) HeardAt() time.Time { return m.At.Add(-m.ClockAhead()) }
