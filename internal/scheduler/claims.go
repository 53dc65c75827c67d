package scheduler

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
)

// endClaimsWait limits an attempt to end the open claims of a worker. The broker that
// coordinates them may have died with it.
const endClaimsWait = 3 * time.Second

// openClaims says whose claims have been ended.
type openClaims struct {
	mu    sync.Mutex
	busy  bool
	ended map[string]int64 // by worker, its incarnation
}

// endOpenClaims ends the transactions, of claims and of messages, that workers had open when they
// fell silent or died. Kafka aborts them itself only after 15 to 25 s. Until then they hide what other
// workers report, and the shards concerned do not place the runs of the dead worker again.
func (w *watcher) endOpenClaims(ctx context.Context, members []member.Member) {
	silent := map[string]member.Heartbeat{}
	for i := range members {
		if m := &members[i]; m.Role == member.RoleWorker && (m.Status == member.StatusSilent || m.Died) {
			silent[m.ID] = m.Heartbeat
		}
	}
	c := &w.claims
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.ended, func(id string, incarnation int64) bool { return silent[id].Incarnation != incarnation })
	maps.DeleteFunc(silent, func(id string, b member.Heartbeat) bool {
		return c.ended[id] == b.Incarnation || !responsibleFor(w.o.Name, id, w.owners)
	})
	if len(silent) > 0 && !c.busy {
		c.busy = true
		go w.endClaims(ctx, silent)
	}
}

// endClaims tries once for each worker. The next membership snapshot tries the others again.
func (w *watcher) endClaims(ctx context.Context, silent map[string]member.Heartbeat) {
	c := &w.claims
	for id, b := range silent {
		err := w.endClaimsOf(ctx, &b)
		c.mu.Lock()
		if err == nil {
			c.ended[id] = b.Incarnation
		}
		c.mu.Unlock()
		if err != nil && ctx.Err() == nil {
			w.metrics.errors.WithLabelValues(whatOpenClaims, string(kafka.Classify(err))).Inc()
			w.o.Log.Warn("cannot abort the open Kafka transactions of an unresponsive worker, so runs may be delayed until they time out", "worker", id, "error", err)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.busy = false
}

func (w *watcher) endClaimsOf(ctx context.Context, worker *member.Heartbeat) error {
	ctx, cancel := context.WithTimeout(ctx, endClaimsWait)
	defer cancel()
	ids := []string{w.o.Names.Claims(worker.ID, string(run.QueueRuns)), w.o.Names.Claims(worker.ID, string(run.QueueRetries))}
	if slices.ContainsFunc(worker.Kinds(), job.Kind.Transactional) {
		ids = append(ids, txn.MessageIDs(w.o.Names, worker.ID)...)
	}
	errs := make([]error, len(ids))
	var aborts sync.WaitGroup
	for i, id := range ids {
		aborts.Go(func() { errs[i] = txn.AbortOpenTransaction(ctx, w.plain, id) })
	}
	aborts.Wait()
	return cmp.Or(errs...)
}
