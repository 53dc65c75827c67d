package timers

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/timer"
)

// removeOld removes the timers that were pending when j was deleted, and those that ended long ago.
// The others outlast a deletion, or a webhook that is repeated after "delete" and "apply" would run twice.
func (ts *Timers) removeOld(j *store.Job, now time.Time) {
	keep, current := job.DefaultMaxPending, ts.tableOf(j)
	if j.Def != nil {
		keep = max(keep, j.Def.Timers.Limit())
	}
	// All epochs share the limit, and the latest comes first.
	for _, table := range slices.Backward(ts.tables.Tables(j.Name)) {
		room := min(maxTimerWrites, store.MaxEffects-ts.store.Out.Records())
		var writes []timer.Write
		if table != current {
			room /= 2 // each may take a dead letter too
			writes = ts.clearPending(j, table, room, now)
			if !j.State.Timers.JobDeleted { // they have moved to another Kafka
				keep = 0
			}
		}
		writes = append(writes, table.Expire(keep, room-len(writes), now)...)
		keep = max(keep-table.Ended(), 0)
		ts.store.Out.Timers = append(ts.store.Out.Timers, writes...)
		if len(writes) >= room {
			ts.wakeAt(now)
		}
	}
}

// forgetResults drops the results of a deleted job whose state only stays for its timers.
func (ts *Timers) forgetResults(j *store.Job, now time.Time) {
	deleted := j.Def == nil && !j.Unreadable
	unused := len(j.State.Active) == 0 && j.State.Links == nil
	if deleted && unused && len(j.State.Recent) > 0 && !now.Before(j.ClearAt()) {
		j.State.Recent = nil
		ts.store.Write(j)
	}
}

// clearPending withdraws up to most pending timers of an earlier epoch, and leaves a record of them.
func (ts *Timers) clearPending(j *store.Job, table *timer.Table, most int, now time.Time) []timer.Write {
	writes, pending := table.Clear(most)
	for _, t := range pending {
		ts.skipRequeue(j, t.Last(), run.ReasonDeleted, now)
		if j.State.Timers.JobDeleted && !t.Last().Requeues() {
			values := j.State.Timers.Defaults.Fill(t.Params, t.Last().Time, nil)
			ts.store.DeadLetter(store.Dead{Letter: t.Letter(j.Name, ts.store.Config.By, values, now)})
		}
	}
	return writes
}
