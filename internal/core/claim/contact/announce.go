package contact

import (
	"cmp"
	"iter"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// heartbeatApart is the least time between two heartbeats that are sent to announce starts.
	heartbeatApart = 100 * time.Millisecond
)

// Starts announces the starts of a worker's runs, by event or by heartbeat, and checks them (check.go). Methods
// with the argument announced take the runs from their announcement until their last event is sent.
type Starts struct {
	link    *Link
	listing listing
	// pools is no map, because there are four and each step asks for the pool of each announced run.
	pools []poolAcks

	// heartbeats is the number of the latest heartbeat, and acked the highest that a lane has acknowledged.
	// heartbeatRequested is when an early one was last asked for. stalled says that Kafka is slow to
	// acknowledge events (NoticeStall).
	heartbeats, acked  int64
	heartbeatRequested held.Mark
	stalled            bool

	// lookUp says that a check has begun in this step.
	lookUp bool
	// lastStep is the time of the last step, and jumped is when the wall clock last jumped ahead.
	lastStep held.Now
	jumped   held.Mark
}

// NewStarts returns the Starts of a worker that holds no runs yet.
func NewStarts(link *Link) *Starts {
	return &Starts{link: link, listing: listing{announced: map[int64]*held.Run{}}}
}

// poolAcks has the latency of the announcements of one pool of slots.
type poolAcks struct {
	pool run.Queue
	acks *acks
}

func (s *Starts) acksOf(pool run.Queue) *acks {
	for _, known := range s.pools {
		if known.pool == pool {
			return known.acks
		}
	}
	added := poolAcks{pool, &acks{}}
	s.pools = append(s.pools, added)
	return added.acks
}

// Lead returns how long before its due time a run of that pool is announced. Usually that follows the measured
// latency of events. While events are stalled it is StartAhead, because announcing by heartbeat takes longer.
func (s *Starts) Lead(pool run.Queue) time.Duration {
	if s.stalled {
		return StartAhead
	}
	return s.acksOf(pool).lead()
}

// Stalled reports whether events were stalled at the last call of NoticeStall.
func (s *Starts) Stalled() bool { return s.stalled }

// Announce records that the first `starting` of h is being sent. Heartbeats list h as started from now on.
func (s *Starts) Announce(h *held.Run, now held.Now) {
	h.Start.SentAt = now.Mono
	s.listing.announce(h)
}

// Failed schedules another `starting` for h, after Kafka has not acknowledged the last one.
func (s *Starts) Failed(h *held.Run, now held.Now) {
	h.Start.RetryAt, h.Start.Retry = now.Mono+StartingRetry, true
	s.acksOf(h.Queue).add(h.Start.SentAt, StartAhead)
}

// MustResend reports whether the `starting` of h has failed, and is to be sent again now. Unless the command
// has ended, that needs a fresh heartbeat like the first one.
func (s *Starts) MustResend(h *held.Run, now held.Now) bool {
	due := h.Start.Retry && now.Mono >= h.Start.RetryAt && h.MayResend()
	if !due {
		return false
	}
	return h.Stage == held.Ended || s.link.HeartbeatFresh(now)
}

// Resent records that the `starting` of h is being sent again.
func (s *Starts) Resent(h *held.Run, now held.Now) { h.Start.Retry, h.Start.SentAt = false, now.Mono }

// Acked records that the `starting` of h is in the log. Unless a heartbeat has announced it already, h becomes
// ready, and the check begins that it was not recalled.
func (s *Starts) Acked(h *held.Run, now held.Now) {
	s.acksOf(h.Queue).add(h.Start.SentAt, now.Mono-h.Start.SentAt)
	h.Start.InLog, h.Start.Retry = true, false
	if h.Stage != held.Starting {
		return
	}
	h.Stage = held.Ready
	// On a slow Kafka, a heartbeat that announces the run is on its way by now. Waiting for
	// another one would keep the slot twice as long, and runs would pile up.
	s.beginCheck(h, cmp.Or(h.Start.Listed, s.heartbeats+1), now)
}

// HeartbeatAcked handles the input HeartbeatAcked, which keeps the worker in touch. Runs whose starts that
// heartbeat announces become ready and begin their check, as after an acknowledged `starting`. One lane is
// enough, because a scheduler reads every lane before it judges a worker.
func (s *Starts) HeartbeatAcked(in Ack, announced iter.Seq[*held.Run], now held.Now) {
	s.link.gaps.acked(in, now)
	s.link.heartbeat.Note(in.Sent)
	s.acked = max(s.acked, in.Number)
	for h := range announced {
		if h.Stage == held.Starting && h.Start.Listed > 0 && h.Start.Listed <= s.acked {
			h.Stage = held.Ready
			s.beginCheck(h, h.Start.Listed, now)
		}
	}
}

// NoticeStall sets s.stalled if some `starting` has stayed unacknowledged for too long, and clears it
// otherwise. It is called in every step and before each heartbeat.
//
// While events are stalled, heartbeats announce all starts, also those of other shards. A dead broker holds up
// every partition of which it has a replica. If the worker noticed that for each shard alone, one run of each
// would start late.
func (s *Starts) NoticeStall(announced iter.Seq[*held.Run], now held.Now) {
	s.stalled = false
	for h := range announced {
		if h.Start.Announced && h.MayResend() && now.Mono-h.Start.SentAt >= s.acksOf(h.Queue).timeout() {
			s.stalled = true
			return
		}
	}
}

// Requests is what announcements and checks need from the shell.
type Requests struct {
	// HeartbeatToAnnounce and HeartbeatToCheck ask for an early heartbeat. At most one of them is set.
	HeartbeatToAnnounce, HeartbeatToCheck bool
	// LookUp asks for the end of the control topic.
	LookUp bool
	Reads  []LaneRange
}

// TakeRequests returns what the announced runs need now, and counts it as requested. It is called at the end
// of every step.
func (s *Starts) TakeRequests(announced iter.Seq[*held.Run], now held.Now) (r Requests) {
	if s.awaitsHeartbeat(announced) {
		r.HeartbeatToAnnounce = s.requestHeartbeat(now)
	}
	r.LookUp, s.lookUp = s.lookUp, false
	var needed int64
	for h := range announced {
		if s.fallsBack(h, now) {
			needed = max(needed, h.Start.ProvedBy)
		}
	}
	if needed == 0 {
		return r
	}
	if s.heartbeats < needed {
		r.HeartbeatToCheck = s.requestHeartbeat(now)
	}
	r.Reads = s.link.gaps.startReads()
	return r
}

// awaitsHeartbeat reports whether events are stalled, and some run's start has not been announced by a
// heartbeat yet.
func (s *Starts) awaitsHeartbeat(announced iter.Seq[*held.Run]) bool {
	if !s.stalled {
		return false
	}
	for h := range announced {
		if awaitsListing(h) {
			return true
		}
	}
	return false
}

// awaitsListing reports whether the next heartbeat could announce the start of h for the first time.
func awaitsListing(h *held.Run) bool {
	return h.Stage == held.Starting && h.Start.Listed == 0 && !h.Start.Overflowed
}

// requestHeartbeat records the request for an early heartbeat, or returns false if there was one within
// heartbeatApart. Without that limit, a stall would cause a heartbeat for each run.
func (s *Starts) requestHeartbeat(now held.Now) bool {
	if s.heartbeatRequested.Set && now.Mono-s.heartbeatRequested.At < heartbeatApart {
		return false
	}
	s.heartbeatRequested.Note(now.Mono)
	return true
}

// Wake adds to w each instant at which the announced run h needs a step without any input: to be killed, to
// have its `starting` sent again, or because an answer of Kafka is overdue.
func (s *Starts) Wake(h *held.Run, now held.Now, w *held.Wake) {
	if h.Stage == held.Running && h.Record.EndsOutOfTouch() && h.KillState == "" {
		w.After(HeartbeatLost - s.link.heartbeatAge(now) + 1)
	}
	if h.Start.Retry && h.MayResend() {
		w.After(h.Start.RetryAt - now.Mono)
	}
	if awaitsCheck(h) {
		s.wakeForHeartbeat(h, h.Start.WrittenAt, now, w)
	}
	if awaitsListing(h) {
		s.wakeForHeartbeat(h, h.Start.SentAt, now, w)
	}
}

// wakeForHeartbeat adds to w the instant at which an answer that h has awaited since that time is overdue, and
// the one at which another heartbeat may be requested in its place. Wake uses it for a `starting` that is not
// acknowledged, and for a check that waits for the control topic.
func (s *Starts) wakeForHeartbeat(h *held.Run, since time.Duration, now held.Now, w *held.Wake) {
	w.After(since + s.acksOf(h.Queue).timeout() - now.Mono)
	if s.heartbeatRequested.Set {
		w.After(s.heartbeatRequested.At + heartbeatApart - now.Mono)
	}
}
