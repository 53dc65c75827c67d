package claim

import (
	"math"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// A worker can poll the same dispatch twice. This file keeps it from starting an attempt twice then.

// maxStarted is how many dispatches startedLog remembers: ten seconds at a thousand runs a second.
const maxStarted = 10_000

// startedLog has the latest dispatches that the worker has announced and no longer holds. Before Kafka 4,
// a shard's transaction can be committed in part, and the next owner then writes the same record again.
type startedLog struct {
	keys  map[run.Key]bool
	order []run.Key
}

// add remembers a dispatch that was announced, when the worker forgets its run. Decide then ignores a second
// record of it. Beyond maxStarted, the oldest is dropped.
func (l *startedLog) add(k run.Key) {
	l.keys[k] = true
	l.order = append(l.order, k)
	if len(l.order) > maxStarted {
		delete(l.keys, l.order[0])
		l.order = l.order[1:]
	}
}

// failedClaims has the dispatches in claim transactions that seemed to fail. Kafka may have committed
// such a transaction all the same, and the shard may have dispatched the run again since.
type failedClaims struct {
	// polledAt says when each was first polled, or is returnedInClaim.
	polledAt map[run.Key]time.Duration
	// latest is when the last transaction failed.
	latest time.Duration
	// silentAt is when the worker last found that shards may take it for silent.
	silentAt mark
}

// returnedInClaim stands for a run that the transaction returned. Its shard does not wait for a silence.
const returnedInClaim time.Duration = math.MinInt64

// add remembers a dispatch whose claim transaction was aborted or has an unknown outcome. If that has happened
// to it before, the earliest time of a poll is kept.
func (f *failedClaims) add(k run.Key, polledAt time.Duration, now Now) {
	earlier, known := f.polledAt[k]
	if known {
		polledAt = min(polledAt, earlier)
	}
	f.polledAt[k], f.latest = polledAt, now.Mono
}

// expire forgets all failed claims once the latest is older than mayMatter. Decide calls it. By then their
// runs are so old that they need a confirmation in any case.
func (f *failedClaims) expire(now Now) {
	if len(f.polledAt) > 0 && now.Mono-f.latest > mayMatter {
		f.polledAt = map[run.Key]time.Duration{}
	}
}

// mayBeReplaced reports whether an earlier claim of k seemed to fail, and the shard may since have dispatched
// the run again without a recall. Decide then asks for a confirmation. A shard does that with the runs of a
// silent worker, and with returned ones. In all other cases it recalls the run first, so an ordinary abort
// does not make a run wait for its shard.
func (f *failedClaims) mayBeReplaced(k run.Key) bool {
	polledAt, failed := f.polledAt[k]
	if !failed {
		return false
	}
	silentSince := f.silentAt.set && f.silentAt.at >= polledAt
	return silentSince || polledAt == returnedInClaim
}
