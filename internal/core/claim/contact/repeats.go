package contact

import (
	"math"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// maxStarted is how many dispatches Repeats remembers: ten seconds at a thousand runs a second.
const maxStarted = 10_000

// Repeats keeps a worker from starting an attempt twice when it polls the same dispatch twice.
type Repeats struct {
	// started has the latest dispatches that the worker has announced and no longer holds, and order has them
	// oldest first. Before Kafka 4, a shard's transaction can be committed in part, and the next owner then
	// writes the same record again.
	started map[run.Key]bool
	order   []run.Key

	// failed has the dispatches in claim transactions that seemed to fail. Kafka may have committed such a
	// transaction all the same, and the shard may have dispatched the run again since. The value is when each
	// was first polled, or returnedInClaim.
	failed map[run.Key]time.Duration
	// latest is when the last transaction failed.
	latest time.Duration
	// silentAt is when the worker last found that shards may take it for silent.
	silentAt held.Mark
}

// NewRepeats returns a Repeats that knows no dispatch.
func NewRepeats() *Repeats {
	return &Repeats{started: map[run.Key]bool{}, failed: map[run.Key]time.Duration{}}
}

// AddStarted remembers a dispatch that was announced, when the worker forgets its run. Beyond maxStarted, the
// oldest is dropped.
func (r *Repeats) AddStarted(k run.Key) {
	r.started[k] = true
	r.order = append(r.order, k)
	if len(r.order) > maxStarted {
		delete(r.started, r.order[0])
		r.order = r.order[1:]
	}
}

// Started reports whether the worker has announced the dispatch k before, and so must ignore its record.
func (r *Repeats) Started(k run.Key) bool { return r.started[k] }

// returnedInClaim stands for a run that the transaction returned. Its shard does not wait for a silence.
const returnedInClaim time.Duration = math.MinInt64

// ClaimFailed remembers a dispatch whose claim transaction was aborted or has an unknown outcome. If that has happened
// to it before, the earliest time of a poll is kept.
func (r *Repeats) ClaimFailed(k run.Key, polledAt time.Duration, now held.Now) {
	earlier, known := r.failed[k]
	if known {
		polledAt = min(polledAt, earlier)
	}
	r.failed[k], r.latest = polledAt, now.Mono
}

// Expire forgets all failed claims once the latest is older than mayMatter. Decide calls it. By then their
// runs are so old that they need a confirmation in any case.
func (r *Repeats) Expire(now held.Now) {
	if len(r.failed) > 0 && now.Mono-r.latest > mayMatter {
		r.failed = map[run.Key]time.Duration{}
	}
}

// MayBeReplaced reports whether an earlier claim of k seemed to fail, and the shard may since have dispatched
// the run again without a recall. Decide then asks for a confirmation. A shard does that with the runs of a
// silent worker, and with returned ones. In all other cases it recalls the run first, so an ordinary abort
// does not make a run wait for its shard.
func (r *Repeats) MayBeReplaced(k run.Key) bool {
	polledAt, failed := r.failed[k]
	if !failed {
		return false
	}
	silentSince := r.silentAt.Set && r.silentAt.At >= polledAt
	return silentSince || polledAt == returnedInClaim
}

// ReturnFailed is ClaimFailed for a dispatch that the transaction returned.
func (r *Repeats) ReturnFailed(k run.Key, now held.Now) { r.ClaimFailed(k, returnedInClaim, now) }

// Claimed forgets the failed claims of k, once a claim of it is committed.
func (r *Repeats) Claimed(k run.Key) { delete(r.failed, k) }

// NoteSilence records that shards may take the worker for silent now.
func (r *Repeats) NoteSilence(now held.Now) { r.silentAt.Note(now.Mono) }
