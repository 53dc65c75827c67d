package claim

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// Polled is a run that a claimer has read from a queue, with what Decide needs to know about its record.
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

// late reports whether a run was staged ahead, and became due before the worker was last back in touch with
// Kafka. That may have been an outage of everything, so Decide has the shard confirm the run, which applies
// the job's rules again.
func (p *Polled) late() bool {
	staged := !p.Run.StagedAt.IsZero() && p.Run.StagedAt.Before(p.Run.NotBefore)
	return staged && p.Run.NotBefore.Before(p.InTouchSince)
}

// aged reports whether a run was queued more than ConfirmAfter ago. It may have ended or have been dispatched
// again since, so Decide has the shard confirm it. The age is the greater of those by the scheduler's clock
// and by the record's timestamp. A run without either counts as new.
func (p *Polled) aged(now Now) bool {
	for _, at := range []time.Time{p.Run.StagedAt, p.At} {
		if !at.IsZero() && now.Wall.Sub(at) > ConfirmAfter {
			return true
		}
	}
	return false
}

// mostUnconfirmed returns how many runs of q may wait for their shards' confirmation. At that number polling
// pauses, and Decide returns further runs that may have been claimed before. Otherwise a consumer group that
// has lost its offsets would flood the shards with claims.
func (q *queue) mostUnconfirmed() int { return max(2*q.slots, leastUnconfirmed) }

// confirmed handles a ControlConfirm, with which a shard answers a claim that asked whether its run still
// counts. If the worker holds that run, it may now be announced.
func (s *State) confirmed(c run.Control) {
	if h := s.find(run.Key{ID: c.Run, Fence: c.Fence}); h != nil {
		s.queue(h.queue).confirm(h)
	}
}

// confirm ends the wait of h for a confirmation, if it waits for one. It is called when the confirmation
// arrives, and also when the run leaves the queue, to keep the count right.
func (q *queue) confirm(h *held) {
	if h.unconfirmed {
		h.unconfirmed = false
		q.unconfirmed--
	}
}

// giveUpUnconfirmed returns those of the runs that have waited ConfirmWait for a confirmation in vain. advance
// calls it when it scans the waiting runs.
func (s *State) giveUpUnconfirmed(runs []*held, now Now, out *effects) {
	for _, h := range runs {
		if h.stage == waiting && h.unconfirmed && now.Mono-h.claimedAt >= ConfirmWait {
			s.returnRun(h, run.ReasonUnconfirmed, out)
		}
	}
}
