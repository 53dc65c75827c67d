package queues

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

// growth remembers the attempts to grow queues. The watcher sets busy and starts a goroutine, which alone uses
// attempts until it clears busy.
type growth struct {
	busy     atomic.Bool
	attempts map[queueTarget]growAttempt
}

type growAttempt struct {
	at     time.Time
	failed bool
}

// queueTargets returns the size that each queue should have, if it has a live worker without a partition. That is the number
// of its workers, up to limit. Grow calls it with the members of each tick.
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

// Grow gives the queues a partition for each live worker, up to limit, in the background. A worker without a partition
// gets no runs. The watcher calls Grow each second, but only in the scheduler that owns shard 0, and only if that
// may create topics.
func (q *Queues) Grow(ctx context.Context, members []member.Member, limit int) {
	targets := queueTargets(q.o.Names, members, limit)
	g := &q.growth
	if len(targets) == 0 {
		return
	}
	wasBusy := g.busy.Swap(true)
	if wasBusy {
		return
	}
	go func() {
		defer g.busy.Store(false)
		maps.DeleteFunc(g.attempts, func(t queueTarget, _ growAttempt) bool { return !targets[t] })
		for t := range targets {
			if last := g.attempts[t]; time.Since(last.at) >= growRetry {
				g.attempts[t] = q.tryToGrow(ctx, t, last)
			}
		}
	}()
}

// tryToGrow asks Kafka once to add the partitions. The goroutine of Grow calls it at most every growRetry for each
// target. Of several failures in a row, only the first is logged, with the command that an operator can run instead.
func (q *Queues) tryToGrow(ctx context.Context, t queueTarget, last growAttempt) growAttempt {
	bounded, cancel := context.WithTimeout(ctx, createTimeout)
	defer cancel()
	grown, err := q.Admin.GrowQueue(bounded, t.topic, t.partitions)
	switch {
	case grown:
		q.o.Log.Info("added partitions to a queue for new workers", "topic", t.topic, "partitions", t.partitions)
		q.Refresh()
	case err != nil && ctx.Err() == nil && !last.failed:
		q.o.Log.Warn("cannot add partitions to a queue, so some workers may stay idle", "topic", t.topic, "reason", err, "do", t.command)
	}
	return growAttempt{time.Now(), err != nil}
}
