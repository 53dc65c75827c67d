package membership

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
	"github.com/belfry-cron/belfry/internal/scheduler/metrics"
	"github.com/belfry-cron/belfry/internal/scheduler/process"
)

// abortWait limits an attempt to end the open claims of a worker. The broker that
// coordinates them may have died with it.
const abortWait = 3 * time.Second

// claimAborter aborts the transactions that dead workers have left open. The watcher starts at most one goroutine for that, and
// both read and write ended, under the mutex. The watcher sets busy, and the goroutine clears it.
type claimAborter struct {
	p    *process.Process
	busy atomic.Bool
	mu   sync.Mutex
	// ended has the incarnation of each silent worker whose transactions have been aborted.
	ended map[string]int64
}

// abortOfSilent aborts, in the background, the open claims and message transactions of the workers that have fallen silent or died. The watcher calls
// it for each snapshot. Kafka aborts them itself only after 15 to 25 s. Until then they hide what other workers report, and the shards
// concerned do not place the runs of the dead worker again.
func (c *claimAborter) abortOfSilent(ctx context.Context, members []member.Member, assignment []string) {
	silent := map[string]member.Heartbeat{}
	for i := range members {
		m := &members[i]
		mayBeDead := m.Status == member.StatusSilent || m.Died
		if m.Role == member.RoleWorker && mayBeDead {
			silent[m.ID] = m.Heartbeat
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.ended, func(id string, incarnation int64) bool { return silent[id].Incarnation != incarnation })
	maps.DeleteFunc(silent, func(id string, b member.Heartbeat) bool {
		return c.ended[id] == b.Incarnation || !responsibleFor(c.p.Name, id, assignment)
	})
	if len(silent) > 0 && !c.busy.Load() {
		c.busy.Store(true)
		go c.abortAll(ctx, silent)
	}
}

// abortAll is the goroutine that abortOfSilent starts. It tries once for each worker, and notes those for which it has succeeded. The next tick tries the others again.
func (c *claimAborter) abortAll(ctx context.Context, silent map[string]member.Heartbeat) {
	defer c.busy.Store(false)
	for id, b := range silent {
		err := c.abortOf(ctx, &b)
		switch {
		case err == nil:
			c.mu.Lock()
			c.ended[id] = b.Incarnation
			c.mu.Unlock()
		case ctx.Err() == nil:
			c.p.Metrics.CountError(metrics.WhatOpenClaims, err)
			c.p.Log.Warn("cannot abort the open Kafka transactions of an unresponsive worker, so runs may be delayed until they time out", "worker", id, "error", err)
		}
	}
}

// abortOf aborts whatever is open under the transactional IDs of one worker: those of its claims from both queues, and those of its messages if it
// sends any. abortAll calls it for each silent worker. The requests run side by side, because different brokers may coordinate them.
func (c *claimAborter) abortOf(ctx context.Context, worker *member.Heartbeat) error {
	ctx, cancel := context.WithTimeout(ctx, abortWait)
	defer cancel()
	ids := []string{c.p.Names.Claims(worker.ID, string(run.QueueRuns)), c.p.Names.Claims(worker.ID, string(run.QueueRetries))}
	if slices.ContainsFunc(worker.Kinds(), job.Kind.Transactional) {
		ids = append(ids, txn.MessageIDs(c.p.Names, worker.ID)...)
	}
	errs := make([]error, len(ids))
	var aborts sync.WaitGroup
	for i, id := range ids {
		aborts.Go(func() { errs[i] = txn.AbortOpenTransaction(ctx, c.p.Client, id) })
	}
	aborts.Wait()
	return cmp.Or(errs...)
}
