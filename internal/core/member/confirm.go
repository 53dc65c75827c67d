package member

import (
	"slices"
	"time"
)

// early allows for a reader that read a member's latest heartbeat late: the next heartbeats of
// schedulers then seem to come too soon.
const early = 250 * time.Millisecond

// OwnReadLag is the longest time since a reader sent the heartbeat of its own that it has read
// last in a lane. If it is longer, that lane is stale for the reader.
const OwnReadLag = 3 * time.Second

// Reader is a scheduler that judges others. Its times are readings of the clock that ObserveAt
// was given.
type Reader struct {
	Now time.Duration
	// LastEcho says for each lane when the reader sent the heartbeat of its own that it has read
	// last there, 0 if it has read none. It has read all that the lane held then.
	LastEcho []time.Duration
}

func (r Reader) own(lane int) time.Duration {
	if lane < len(r.LastEcho) {
		return r.LastEcho[lane]
	}
	return 0
}

// ReadUpTo returns the latest moment at which the reader knows the contents of all lanes.
func (r Reader) ReadUpTo() time.Duration {
	if len(r.LastEcho) == 0 {
		return 0
	}
	return slices.Min(r.LastEcho)
}

// StaleLanes returns the lanes in which the reader has not read its own heartbeats lately. While there
// are any, it must not conclude from a heartbeat's absence that there is none.
func (r Reader) StaleLanes(lanes int) []int {
	var deaf []int
	for i := range lanes {
		if own := r.own(i); own == 0 || r.Now-own > OwnReadLag {
			deaf = append(deaf, i)
		}
	}
	return deaf
}

// Confirmed returns m with the status on which r may act. The log alone may mislead: the
// instants in heartbeats are written by members whose clocks may be wrong, many heartbeats may be
// written in a short time, and r may not have read a lane to its end. So r takes a worker
// for silent or gone only if it knows of one moment at which every lane had been without a
// heartbeat of that worker for as long as the status takes, and if every lane has a gap. The package's
// documentation proves that this is enough.
//
// A scheduler that was gone already when r began to read stays gone: otherwise r would
// compute other owners than all the others.
func (m Member) Confirmed(r Reader) Member {
	m.PreviousActive = m.previousWithoutGap
	if len(m.previousHeard) > 0 && !r.silentFor(m.previousHeard, atLeast(WorkerSilent)) {
		m.PreviousActive = true
	}
	m.PreviousGone = len(m.previousHeard) > 0 && r.silentFor(m.previousHeard, atLeast(WorkerGone))
	if m.Died || m.Status != StatusGone && m.Status != StatusSilent {
		return m
	}
	if m.Role == RoleScheduler {
		lanes := slices.Clone(m.lanes)
		for i, l := range lanes {
			if l.heard != 0 && r.Now-l.heard < atLeast(SchedulerGone) {
				lanes[i].status = StatusLive
			}
		}
		m.Status = m.status(lanes)
		return m
	}
	said := m.Status
	m.Status = StatusLive
	if seq, ok := r.missing(m.lanes, atLeast(WorkerSilent), StatusSilent, StatusGone); ok && !m.WithoutGap {
		m.Status, m.Behind = StatusSilent, m.Seq-seq
	}
	if seq, ok := r.missing(m.lanes, atLeast(WorkerGone), StatusGone); ok && !m.WithoutGap && said == StatusGone {
		m.Status, m.Behind = StatusGone, m.Seq-seq
	}
	m.Unconfirmed = m.Status == StatusLive
	m.Unheard = m.Unconfirmed && !slices.ContainsFunc(m.lanes, func(l seen) bool { return l.heard != 0 })
	return m
}

// Available reports whether m is known to be live, so that it may get runs.
func (m Member) Available() bool { return m.Status == StatusLive && !m.Unheard }

// missing reports whether the lanes say that a worker has one of those statuses, and whether
// r knows of a moment at which no lane had brought a heartbeat for at least that long. seq is the
// number of the latest heartbeat that every lane holds.
func (r Reader) missing(lanes []seen, least time.Duration, statuses ...Status) (seq int64, ok bool) {
	at := r.own(0) // the latest moment at which r knows the contents of all lanes
	for i := range lanes {
		at = min(at, r.own(i))
	}
	seq = lanes[0].seq
	for _, l := range lanes {
		if at-l.heard < least {
			return 0, false
		}
		seq = min(seq, l.seq)
	}
	return seq, RoleWorker.lanesAgree(lanes, statuses...)
}

// silentFor is missing for an incarnation of which r knows only when it was heard in each lane.
func (r Reader) silentFor(heard []time.Duration, least time.Duration) bool {
	lanes := make([]seen, len(heard))
	for i, at := range heard {
		lanes[i] = seen{status: StatusGone, heard: at}
	}
	_, ok := r.missing(lanes, least, StatusGone)
	return ok
}

// atLeast returns the shortest time in which a scheduler heartbeats so often. The first of the
// heartbeats may come right after the member's own.
func atLeast(heartbeats int) time.Duration {
	return time.Duration(heartbeats-1)*SchedulerEvery - early
}
