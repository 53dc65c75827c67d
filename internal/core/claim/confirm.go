package claim

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// Polled is a run read from its queue.
type Polled struct {
	Run run.Run
	// At is Kafka's timestamp of the record, zero if unknown. Size is the length of
	// its value in bytes.
	At   time.Time
	Size int
	// Doubted says that the run may have been claimed before: see ClaimedOffsets.
	Doubted bool
	// Stale says that it was queued before an outage of its scheduler, during which its job may have changed.
	Stale bool
	// InTouchSince is when the worker started, or last got back in touch with Kafka.
	InTouchSince time.Time
}

// late reports whether a staged run is late because its time came before the worker was in touch. That may
// have been an outage of everything, so its shard must ask the job's rules again.
func (p *Polled) late() bool {
	staged := !p.Run.StagedAt.IsZero() && p.Run.StagedAt.Before(p.Run.NotBefore)
	return staged && p.Run.NotBefore.Before(p.InTouchSince)
}

// aged reports whether a run was staged so long ago that it may have ended or have been
// dispatched again since. Its age is the greater of those by the scheduler's clock and
// by Kafka's. A run without either counts as new.
func (p *Polled) aged(now Now) bool {
	for _, at := range []time.Time{p.Run.StagedAt, p.At} {
		if !at.IsZero() && now.Wall.Sub(at) > ConfirmAfter {
			return true
		}
	}
	return false
}

// mostUnconfirmed is how many runs may wait for confirmation before polling pauses. Further runs
// that may have been claimed before go back, so that a group that has lost its offsets does not
// flood shards with claims.
func (q *queue) mostUnconfirmed() int { return max(2*q.slots, leastUnconfirmed) }

// confirmed notes that a shard has confirmed a run.
func (s *State) confirmed(c run.Control) {
	if h := s.find(run.Key{ID: c.Run, Fence: c.Fence}); h != nil {
		s.queue(h.queue).confirm(h)
	}
}

// confirm ends the wait of h for a confirmation, if it waits.
func (q *queue) confirm(h *held) {
	if h.unconfirmed {
		h.unconfirmed = false
		q.unconfirmed--
	}
}

// giveUpUnconfirmed returns the runs that no shard has confirmed in time.
func (s *State) giveUpUnconfirmed(runs []*held, now Now, out *effects) {
	for _, h := range runs {
		if h.stage == waiting && h.unconfirmed && now.Mono-h.claimedAt >= ConfirmWait {
			s.returnRun(h, run.ReasonUnconfirmed, out)
		}
	}
}
