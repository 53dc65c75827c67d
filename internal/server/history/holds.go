package history

import (
	"context"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// holdsTable has the jobstate.Holds of the jobs that have some. Like blockedTable, it is no migration.
const holdsTable = `CREATE TABLE IF NOT EXISTS holds (name TEXT PRIMARY KEY, body BLOB NOT NULL) WITHOUT ROWID`

func (b *batch) storeHolds(ctx context.Context, holds jobstate.Holds, at *Record) error {
	if holds.IsZero() {
		return b.changeJob(ctx, at, "DELETE FROM holds WHERE name = ?", string(at.Key))
	}
	body, err := topic.Marshal(holds)
	if err != nil {
		return err
	}
	return b.changeJob(ctx, at, "INSERT INTO holds VALUES (?1, ?2) ON CONFLICT DO UPDATE SET body = ?2 WHERE body <> ?2", string(at.Key), body)
}

// decodeHolds reads a body of holdsTable, which is nil if the job has no row.
func decodeHolds(body []byte) (holds jobstate.Holds, err error) {
	if body != nil {
		err = topic.Unmarshal(body, &holds)
	}
	return holds, err
}
