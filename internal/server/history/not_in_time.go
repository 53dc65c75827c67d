package history

import (
	"context"
)

// notInTimeTable names the jobs for which health.Overdue holds. Like blockedTable, it is no migration.
// In the file of an earlier release, whose states are not read again, the notices say which these are.
const notInTimeTable = `CREATE TABLE IF NOT EXISTS not_in_time AS SELECT job AS name FROM entries
		WHERE kind = 'notice' AND instr(body, '"type":"notice"') GROUP BY job
		HAVING max(iif(instr(body, '"when":"no_success"') OR instr(body, '"when":"not_done"'), at, 0)) > max(iif(instr(body, '"when":"recovered"'), at, 0));
	CREATE UNIQUE INDEX IF NOT EXISTS not_in_time_name ON not_in_time (name)`

// isNotInTime is the condition that a job j is not in time. Only a requested pause excuses that.
const isNotInTime = `(EXISTS (SELECT 1 FROM not_in_time n WHERE n.name = j.name)
	AND (j.paused = 0 OR EXISTS (SELECT 1 FROM holds h WHERE h.name = j.name AND instr(h.body, '"paused_after_failures"') > 0)))`

func (b *batch) storeNotInTime(ctx context.Context, is bool, at *Record) error {
	if is {
		return b.changeJob(ctx, at, "INSERT OR IGNORE INTO not_in_time VALUES (?)", string(at.Key))
	}
	return b.changeJob(ctx, at, "DELETE FROM not_in_time WHERE name = ?", string(at.Key))
}
