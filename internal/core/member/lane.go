package member

import (
	"slices"
	"time"
)

// LanesMost is the highest number of lanes that readers follow. Members send heartbeats in no more.
const LanesMost = 16

// lanesAgree reports whether the lanes together say that a member has one of those statuses.
//
// Most lanes must say so of a scheduler: Kafka lets only one owner of a shard commit, and
// the loss of a lane must not stop take-overs. For a worker, some lane must say so and the
// others must have gone on without it, since one lane with its heartbeat lets it start runs. So
// a lane that stood still when the worker died need not make up for that time.
func (r Role) lanesAgree(lanes []seen, statuses ...Status) bool {
	saying := 0
	for _, l := range lanes {
		if slices.Contains(statuses, l.status) {
			saying++
		} else if r == RoleWorker && !l.missed {
			return false
		}
	}
	return r == RoleWorker && saying > 0 || 2*saying > len(lanes)
}

// lanes returns the number of lanes in which the sender of b heartbeats.
func (b *Heartbeat) lanes() int { return min(max(b.Lanes, 1), LanesMost) }

// lane is what a reader knows of one partition of the members topic.
type lane struct {
	// ticks has one entry for each scheduler. Each status of each member reads all of them, and a slice is
	// several times as fast for that as a map.
	ticks []*tickHistory
	// at is the place of the latest heartbeat in the lane, counted from 1.
	at int64
	// period is the lane's clock. A new period begins when a scheduler heartbeats for the
	// second time in the present one, so that a period lasts SchedulerEvery.
	period int64
	// living holds the members that are not gone here, the longest unheard first.
	living marks
}

// position is how far a member has come in one lane.
type position struct {
	// at is the place of its latest heartbeat. Before the first heartbeat here, it is the place
	// where the lane ended when another lane told of this incarnation.
	at int64
	// seq is the number of the latest heartbeat, 0 before the first.
	seq int64
	// gone says that enough heartbeats of another scheduler have passed since.
	gone bool
	// counted is the instant written in the latest heartbeat of a scheduler that counted as
	// time passed. timed says that there was one.
	counted time.Time
	timed   bool
	// heard is a time by which the latest heartbeat had been sent: when ObserveAt took it, or a later
	// one in another lane. Before the first heartbeat here, it is when ObserveAt learned of this incarnation.
	heard time.Duration
}

// lane returns the lane of that number, and makes it if nothing was heard there yet.
func (v *View) lane(number int) *lane {
	for len(v.lanes) <= number {
		v.lanes = append(v.lanes, &lane{})
	}
	return v.lanes[number]
}

// period returns the clock of the lane in which most time has passed.
func (v *View) period() int64 {
	var latest int64
	for _, l := range v.lanes {
		latest = max(latest, l.period)
	}
	return latest
}

// missed reports whether the lane holds n heartbeats of one scheduler, other than id, behind
// the place at.
func (l *lane) missed(id string, at, n int64) bool {
	for _, p := range l.ticks {
		if p.latest(n) > at && p.scheduler != id {
			return true
		}
	}
	return false
}

// seenIn returns the state of k in one lane.
func (v *View) seenIn(k *known, number int) seen {
	p := &k.positions[number]
	return seen{v.statusIn(k, number), v.lane(number).missed(k.heartbeat.ID, p.at, WorkerMissed), p.heard, p.seq}
}

// statusIn returns the status of k according to one lane alone.
func (v *View) statusIn(k *known, number int) Status {
	l, p := v.lane(number), &k.positions[number]
	switch {
	case p.gone, l.missed(k.heartbeat.ID, p.at, WorkerGone),
		k.heartbeat.Role == RoleScheduler && l.missed(k.heartbeat.ID, p.at, SchedulerGone):
		return StatusGone
	case k.heartbeat.Role == RoleWorker && l.missed(k.heartbeat.ID, p.at, WorkerSilent):
		return StatusSilent
	}
	return StatusLive
}
