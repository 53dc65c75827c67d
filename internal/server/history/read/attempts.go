package read

import (
	"cmp"
	"context"
	"time"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// Attempt is the time that an attempt of a run has spent on a worker.
type Attempt struct {
	Run         run.ID
	Job, Worker string
	Number      int
	State       run.State
	// To is now if the attempt is still running.
	From, To time.Time
}

// AttemptSearch selects the attempts that were running at some time between From and To.
type AttemptSearch struct {
	From, To time.Time
	Cluster  string
	Runs     int // how many runs to read at most, the latest ones
}

// Attempts returns the matching attempts in no order. cut says that there are more runs than f allows.
func (d *Reader) Attempts(ctx context.Context, f AttemptSearch) (all []Attempt, cut bool, err error) {
	// No index helps: a backfill or a requeue runs long after its due time.
	where := condition("r.count IS NULL AND +r.due < ? AND (r.ended IS NULL OR r.ended >= ?)", model.Micros(f.To), model.Micros(f.From))
	where.and("r.begun <> 0") // it has started, or is part of a run on several hosts
	where.equal("r.cluster", f.Cluster)
	err = d.view(ctx, func(q *snapshot) {
		runs := q.runs(where, "r.id DESC", f.Runs+1)
		cut = len(runs) > f.Runs
		for i := range runs[:min(len(runs), f.Runs)] {
			for _, a := range attemptsOf(&runs[i], d.o.Now()) {
				if a.From.Before(f.To) && !a.To.Before(f.From) {
					all = append(all, a)
				}
			}
		}
	})
	return all, cut, err
}

// attemptsOf returns the attempts of a run that have started. A run on several hosts has none of its own.
func attemptsOf(r *ledger.Run, now time.Time) (all []Attempt) {
	for i := range r.Attempts {
		a := &r.Attempts[i]
		if a.StartedAt.IsZero() || r.IsParent() {
			continue
		}
		var ended time.Time
		if a.Outcome != nil {
			ended = a.Outcome.EndedAt
		}
		if ended.IsZero() && i+1 < len(r.Attempts) { // it was lost, and its worker has reported no end
			ended = r.Attempts[i+1].EnqueuedAt
		}
		all = append(all, Attempt{
			Run: r.ID, Job: r.Job, Worker: a.Worker, Number: a.Number, State: a.State,
			From: a.StartedAt, To: cmp.Or(ended, r.EndedAt, now),
		})
	}
	return all
}
