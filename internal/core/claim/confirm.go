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
