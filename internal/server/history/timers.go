package history

import (
	"context"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
)

// timersTable has the counts from each jobstate.TimerState. Like blockedTable, it is no migration.
const timersTable = `CREATE TABLE IF NOT EXISTS timers (job TEXT PRIMARY KEY, pending INTEGER NOT NULL, next INTEGER) WITHOUT ROWID`

func (b *batch) storeTimers(ctx context.Context, state *jobstate.TimerState, at *Record) error {
	if state.NextDue().IsZero() {
		return b.w.exec(ctx, "DELETE FROM timers WHERE job = ?", string(at.Key))
	}
	return b.w.exec(ctx, "REPLACE INTO timers VALUES (?, ?, ?)", string(at.Key), state.Count(), micros(state.Next))
}

// PendingTimers returns how many pending timers a job has.
func (d *DB) PendingTimers(ctx context.Context, name string) (n int, err error) {
	err = d.view(ctx, func(q *snapshot) error {
		return q.each("SELECT pending FROM timers WHERE job = ? AND ?", []any{name, q.visibility.Job(name)}, func(scan func(...any) error) error { return scan(&n) })
	})
	return n, err
}
