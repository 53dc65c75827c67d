package backfills

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Each membership snapshot reports the free slots, and the first backfill that is asked may take them all. So
// backfills stand in a line, whose first one goes to the back with each snapshot. The line is not stored: a new
// owner begins with the order of the names.

// turn is the place of a job in that line.
type turn struct {
	// since is when it went to the back, and count how often it has done so.
	since time.Time
	count int
}

// WakeReady wakes the jobs whose backfills can continue, because the latest heartbeats report free slots. It is
// called for each membership snapshot, and moves the line on.
func (bs *Backfills) WakeReady(now time.Time) {
	first := ""
	for _, j := range bs.jobs.Sorted() {
		bs.store.Open(j)
		if bs.store.IsAside(j.Name) || !bs.Ready(j, now) {
			continue
		}
		bs.store.Touch(j)
		t, known := bs.turns[j.Name]
		if !known || t.since.After(now) { // the clock may have been set back
			bs.turns[j.Name] = turn{since: now}
		}
		waitedLongest := first == "" || t.since.Before(bs.turns[first].since)
		if known && waitedLongest {
			first = j.Name
		}
	}
	if first != "" {
		bs.turns[first] = turn{since: now, count: bs.turns[first].count + 1}
	}
}

// Wake returns when Advance has something to do for j, or zero. If other jobs have backfills too, that is the
// time since which j stands in line, because the shard decides about jobs in the order of their wakes.
func (bs *Backfills) Wake(j *store.Job, now time.Time) time.Time {
	switch {
	case !bs.Ready(j, now):
		return time.Time{}
	case len(bs.jobs) == 1:
		return now
	}
	return instant.Sooner(bs.turns[j.Name].since, now)
}

// inTurn returns the IDs of the backfills of j in the order in which they get slots. If the job has one run at a
// time, the oldest always comes first, because its runs may depend on their order.
func (bs *Backfills) inTurn(j *store.Job) []string {
	ids := backfillIDs(j.State)
	if len(ids) < 2 || j.Def.AtOnce() == 1 {
		return ids
	}
	first := bs.turns[j.Name].count % len(ids)
	return slices.Concat(ids[first:], ids[:first])
}
