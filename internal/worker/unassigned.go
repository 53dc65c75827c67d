package worker

import (
	"cmp"
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// unassignedEvery is how often a worker checks that it owns partitions. A scheduler that may grow
// the queues needs less time for that.
const unassignedEvery = 10 * time.Second

// warnUnassigned logs when this worker owns no partition of a queue because there are too few, and
// again when the remedy changes. It returns when ctx ends.
func (w *worker) warnUnassigned(ctx context.Context) {
	tick := time.NewTicker(unassignedEvery)
	defer tick.Stop()
	for logged := 0; ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		queues, needed, err := w.shortQueues(ctx)
		if err != nil || needed == logged { // the claimers report Kafka's errors
			continue
		}
		if logged = needed; needed > 0 {
			w.o.Log.Warn("this worker gets no runs from some queues because they have fewer partitions than workers",
				"queues", queues, "do", topic.ResizeCommand(w.o.Cluster, needed))
		}
	}
}

// shortQueues returns the queues that have no partition left for this worker, and how many they need.
func (w *worker) shortQueues(ctx context.Context) (queues []run.Queue, needed int, err error) {
	if drained, _ := w.drain.get(); drained {
		return nil, 0, nil
	}
	ctx, cancel := context.WithTimeout(ctx, unassignedEvery)
	defer cancel()
	admin := kadm.NewClient(w.queries)
	for _, q := range w.o.Queues {
		c := w.claimers[q]
		if c == nil || len(c.partitions()) > 0 {
			continue
		}
		groups, groupErr := admin.DescribeGroups(ctx, c.group())
		topics, topicErr := admin.ListTopics(ctx, c.topic)
		if err := cmp.Or(groupErr, topicErr, groups.Error(), topics.Error()); err != nil {
			return nil, 0, err
		}
		if workers := len(groups[c.group()].Members); workers > len(topics[c.topic].Partitions) {
			queues, needed = append(queues, q), max(needed, workers)
		}
	}
	return queues, needed, nil
}
