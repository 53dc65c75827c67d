package history

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// blockedTable has the jobstate.Blocked of the jobs that have one, as JSON. It is no migration, because
// an earlier release can do without it and would otherwise rebuild the file after a rollback.
const blockedTable = "CREATE TABLE IF NOT EXISTS blocked (name TEXT PRIMARY KEY, body TEXT NOT NULL) WITHOUT ROWID"

// isBlocked is the condition that a job j is blocked.
const isBlocked = "(j.name IN (SELECT name FROM blocked))"

// storeBlocked writes what a state says is blocked or lost. Shards write the state whenever that changes.
func (b *batch) storeBlocked(ctx context.Context, blocked *jobstate.Blocked, at *Record) error {
	query, args := "DELETE FROM blocked WHERE name = ?", []any{string(at.Key)}
	if blocked != nil {
		query, args = "INSERT INTO blocked VALUES (?1, ?2) ON CONFLICT DO UPDATE SET body = ?2 WHERE body <> ?2", append(args, jsonText(blocked))
	}
	return b.changeJob(ctx, at, query, args...)
}

// changeJob stores a part of the state at, and tells the listeners if that has changed.
func (b *batch) changeJob(ctx context.Context, at *Record, query string, args ...any) error {
	changed, err := b.w.change(ctx, query, args...)
	if err != nil {
		return fmt.Errorf("storing the state of job %s: %w", at.Key, err)
	}
	if n, err := changed.RowsAffected(); err == nil && n > 0 {
		b.publish(Change{Kind: KindJob, Job: string(at.Key)}, at)
	}
	return nil
}

// readBlocked sets the Blocked of a row from its column. It names no hidden run.
func (q *snapshot) readBlocked(r *JobRow, body []byte) error {
	if body == nil {
		return nil
	}
	if err := topic.Unmarshal(body, &r.Blocked); err != nil || r.Blocked == nil {
		return errPacked
	}
	if q.visibility == nil {
		return nil
	}
	b := r.Blocked
	first, err := q.runVisible(ledger.Run{ID: b.Run, Job: r.Job.Job.Name, Due: b.Since, EndedAt: b.Since})
	if !first {
		b.Run, b.Since = "", time.Time{}
	}
	last, lastErr := q.runVisible(ledger.Run{ID: b.LastLost, Job: r.Job.Job.Name, Due: b.LastLostDue, EndedAt: b.LastLostDue})
	if !last {
		b.LastLost, b.LastLostDue = "", time.Time{}
	}
	return cmp.Or(err, lastErr)
}
