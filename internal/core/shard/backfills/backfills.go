package backfills

import (
	"github.com/belfry-cron/belfry/internal/core/shard/runs"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// Backfills has the backfills of a shard.
type Backfills struct {
	store *store.Store
	runs  *runs.Runs
	// jobs has the jobs with backfills.
	jobs store.Index
	// turns has an entry for each of them that has wanted slots (turns.go).
	turns map[string]turn
}

// New returns the backfills of the jobs in s.
func New(s *store.Store, rs *runs.Runs) *Backfills {
	return &Backfills{store: s, runs: rs, jobs: store.Index{}, turns: map[string]turn{}}
}

// Index follows a change of the state of j.
func (bs *Backfills) Index(j *store.Job) {
	bs.jobs.Set(j, len(j.State.Backfills) > 0)
	if len(j.State.Backfills) == 0 {
		delete(bs.turns, j.Name)
	}
}

// Remembered counts the entries of the index, so that tests can find leaks.
func (bs *Backfills) Remembered() int { return len(bs.jobs) + len(bs.turns) }
