package scheduler

import (
	"context"
	"maps"
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// growRetry is the time between two attempts to give a queue the same size.
const growRetry = 30 * time.Second

// queueTarget is a size that a queue should have.
type queueTarget struct {
	topic      string
	partitions int32
	// command is what people run if the queue does not grow.
	command string
}

// growth contains the attempts to grow queues. Only the goroutine that has set busy uses them.
type growth struct {
	busy     atomic.Bool
	attempts map[queueTarget]growAttempt
}

type growAttempt struct {
	at     time.Time
	failed bool
}

// queueTargets returns the sizes for the queues of which a live worker owns no partition.
func queueTargets(names topic.Names, members []member.Member, limit int) map[queueTarget]bool {
	clusters := map[string][]*member.Heartbeat{}
	for i := range members {
		if m := &members[i]; m.Role == member.RoleWorker && m.Status == member.StatusLive {
			clusters[m.Cluster] = append(clusters[m.Cluster], &m.Heartbeat)
		}
	}
	targets := map[queueTarget]bool{}
	for cluster, workers := range clusters {
		for queue, name := range map[run.Queue]string{run.QueueRuns: names.Runs(cluster), run.QueueRetries: names.Retries(cluster)} {
			n, unassigned := member.Consumers(workers, queue)
			if size := int32(min(n, limit)); len(unassigned) > 0 && size > topic.DefaultQueuePartitions {
				targets[queueTarget{name, size, topic.ResizeCommand(cluster, member.PartitionsNeeded(workers))}] = true
			}
		}
	}
	return targets
}

// growQueues gives the queues a partition for each live worker, in the background. Only the
// owner of shard 0 does this.
func (w *watcher) growQueues(ctx context.Context, members []member.Member) {
	if w.loops[0] == nil || !w.o.CreateTopics {
		return
	}
	targets := queueTargets(w.o.Names, members, w.o.MaxQueuePartitions)
	g := &w.queues.growth
	if len(targets) == 0 || !g.busy.CompareAndSwap(false, true) {
		return
	}
	go func() {
		defer g.busy.Store(false)
		maps.DeleteFunc(g.attempts, func(t queueTarget, _ growAttempt) bool { return !targets[t] })
		for t := range targets {
			if last := g.attempts[t]; time.Since(last.at) >= growRetry {
				g.attempts[t] = w.queues.grow(ctx, t, last)
			}
		}
	}()
}

// grow makes one attempt. Of several failures in a row, it logs the first.
func (q *queues) grow(ctx context.Context, t queueTarget, last growAttempt) growAttempt {
	bounded, cancel := context.WithTimeout(ctx, createTimeout)
	defer cancel()
	grown, err := q.admin.GrowQueue(bounded, t.topic, t.partitions)
	switch {
	case grown:
		q.o.Log.Info("added partitions to a queue for new workers", "topic", t.topic, "partitions", t.partitions)
		q.refresh()
	case err != nil && ctx.Err() == nil && !last.failed:
		q.o.Log.Warn("cannot add partitions to a queue, so some workers may stay idle", "topic", t.topic, "reason", err, "do", t.command)
	}
	return growAttempt{time.Now(), err != nil}
}
