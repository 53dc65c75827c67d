package scheduler

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// starts looks up where the shard's partitions of commands and events begin.
func (t *term) starts(ctx context.Context) (starts shard.Offsets, err error) {
	for name, into := range map[string]*int64{t.o.Names.Commands(): &starts.Commands, t.o.Names.Events(): &starts.Events} {
		all, failed := fetch.Offsets(ctx, t.plain, name, fetch.Start(), t.shard)
		start, ok := all[t.shard]
		if !ok {
			err = errors.Join(err, fmt.Errorf("finding the start of %s/%d: %w", name, t.shard, failed))
		}
		*into = start
	}
	return starts, err
}

// checkExpired follows the replay. It finds out whether Kafka has deleted records that no owner had saved or read.
func (t *term) checkExpired(starts shard.Offsets) {
	now, w := time.Now().UTC(), &t.written
	if w.At.IsZero() { // the shard is new, or skipBacklog has spoken
		return
	}
	loss := member.Loss{Requests: max(starts.Commands-w.Commands, 0)}
	if w.LacksEvents(starts.Events, now) {
		lost := t.core.LoseEvents(shard.LostEvents{Start: starts.Events, OnlyReports: w.Stopped, SavedAt: w.At}, now)
		loss.Runs, loss.DueFrom = lost.Runs, lost.DueFrom
		w.Gaps = t.core.Gaps()
	}
	if loss == (member.Loss{}) {
		return
	}
	t.o.Log.Warn("Kafka deleted records while no scheduler was running, so some work is unknown. Run belfry status", "shard", t.shard, "runs", loss.Runs, "requests", loss.Requests)
	loss.At = now
	w.Loss, t.recordChanged = loss, true
}
