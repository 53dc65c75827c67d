package dispatch

import (
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
)

// A start may be announced only in a heartbeat. But a scheduler reads only recent heartbeats when it starts,
// and forgets dead workers after an hour. So it is not enough that a snapshot shows no announcement: the
// snapshot must have the holder's last heartbeats. If it lacks them, the scheduler searches the whole topic.
// If Kafka has deleted them, the run counts as started.

// earlyStart is how long before its time a worker whose clock is ahead can start a run (claim.Clock).
const earlyStart = 10 * time.Second

// Search is the result of reading all lanes from their beginning, for the heartbeats of some workers. The
// scheduler makes one when Unheard asks for it.
type Search struct {
	// Asked is when the search began, by the scheduler's monotonic clock.
	Asked time.Duration
	// Found has an entry for each name that was searched. It is nil if the worker has no heartbeat.
	Found member.Workers
}

// Unheard returns the sorted names of the workers whose last heartbeats the current snapshot lacked for a
// verdict. The scheduler asks after the shard has judged its runs. It searches the members topic for these
// workers, and puts the result into later snapshots.
func (t *Tracker) Unheard() []string { return slices.Sorted(maps.Keys(t.unheard)) }

// finding is what the heartbeats say about the start of a claimed run.
type finding uint8

const (
	searching finding = iota
	notStarted
	mayHaveStarted
)

// evidence decides whether a claimed run may have started, although the snapshot shows no announcement.
// judgeClaimed calls it when the holder is gone and the recall is committed, as the last step before the run
// is taken away.
//
// The run has not started if the holder's last heartbeats are known and do not announce it, or if it is not
// nearly due. If they are missing, evidence asks for a Search and returns searching. If the search does not
// find them either, the run may have started.
func (t *Tracker) evidence(r *Run, w *watch, now time.Time) finding {
	holder := t.snapshot.Workers[r.Worker]
	heard := holder != nil && holder.Heard(r.Incarnation)
	tooEarly := now.Before(r.NotBefore.Add(-earlyStart))
	onlyEventsAnnounce := r.Claim == 0
	if heard || tooEarly || onlyEventsAnnounce {
		return notStarted
	}

	found, searched := t.snapshot.Search.find(r.Worker, w.recalledAt)
	switch {
	case !searched:
		t.unheard[r.Worker] = true
		return searching
	case found == nil || found.Announces(r.Incarnation, r.Claim):
		return mayHaveStarted
	// The search has read every lane from its beginning, so a lane without the worker has never had it.
	case found.Incarnation == r.Incarnation || found.Heard(r.Incarnation):
		return notStarted
	}
	return mayHaveStarted
}

// find returns what the search has found of a worker, for evidence. searched is false if s is nil, did not
// include that worker, or did not begin after the given time. An earlier search could have missed an
// announcement.
func (s *Search) find(worker string, after time.Duration) (found *member.Member, searched bool) {
	if s == nil || s.Asked <= after {
		return nil, false
	}
	found, searched = s.Found[worker]
	return found, searched
}
