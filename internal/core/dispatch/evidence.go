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

// Search is what all lanes contain about some workers.
type Search struct {
	// Asked is when the search began, by the scheduler's monotonic clock.
	Asked time.Duration
	// Found has an entry for each name that was searched. It is nil if the worker has no heartbeat.
	Found member.Workers
}

// Unheard returns the workers for which the next snapshots need a Search, by name.
func (t *Tracker) Unheard() []string { return slices.Sorted(maps.Keys(t.unheard)) }

// finding is what the heartbeats say about the start of a claimed run.
type finding uint8

const (
	searching finding = iota
	notStarted
	mayHaveStarted
)

// evidence judges a recalled run whose start the snapshot does not announce.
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
		if t.unheard == nil {
			t.unheard = map[string]bool{}
		}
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

// find returns what a search that began after the given time has found of a worker. s may be nil.
func (s *Search) find(worker string, after time.Duration) (found *member.Member, searched bool) {
	if s == nil || s.Asked <= after {
		return nil, false
	}
	found, searched = s.Found[worker]
	return found, searched
}
