package claiming

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/heartbeat"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/inbox"
	"github.com/belfry-cron/belfry/internal/worker/incarnation"
	"github.com/belfry-cron/belfry/internal/worker/metrics"
	"github.com/belfry-cron/belfry/internal/worker/reporting"
	"github.com/belfry-cron/belfry/internal/worker/status"
)

// unassignedEvery is how often a worker checks that it owns partitions. A scheduler that may grow
// the queues needs less time for that.
const unassignedEvery = 10 * time.Second

// Config is what the claimers of a worker need. It does not change after Run has been called.
type Config struct {
	Self    *incarnation.Self
	Kafka   kafka.Options
	Queries *kgo.Client
	Names   topic.Names
	// These are as in worker.Options.
	Cluster   string
	Queues    []run.Queue
	Shards    int32
	Successor bool
	Rules     Rules
	Executors executor.Table

	// Status has an entry for each queue that gets a claimer.
	Status     map[run.Queue]*status.Queue
	Acks       *status.Acks
	Drain      *status.Drain
	Inbox      *inbox.Inbox
	Reporter   *reporting.Reporter
	Heartbeats *heartbeat.Sender
	// Joined is called once by each claimer, when it has joined its group or stays out because of a drain.
	Joined func()
	// Retire stops the worker. A claimer calls it if a newer process has taken the worker's name.
	Retire  context.CancelCauseFunc
	Metrics *metrics.Metrics
	Log     *slog.Logger
}

// Run claims runs from each queue, on one goroutine for each, until ctx ends. It returns when all claimers have
// left their consumer groups or have given up on that. The worker calls it once, as its loop starts.
func Run(ctx context.Context, cfg *Config) {
	var claimers sync.WaitGroup
	taken := &perMinute{count: map[minute]int{}}
	for q, state := range cfg.Status {
		c := &claimer{cfg: cfg, queue: q, topic: cfg.topic(q), group: cfg.group(q), status: state, taken: taken, wake: make(wakeUp, 1)}
		claimers.Go(func() { c.runUnlessDrained(ctx) })
	}
	claimers.Wait()
}

// topic returns the name of the Kafka topic that holds a queue of the worker's cluster.
func (cfg *Config) topic(q run.Queue) string {
	if q == run.QueueRetries {
		return cfg.Names.Retries(cfg.Cluster)
	}
	return cfg.Names.Runs(cfg.Cluster)
}

// group returns the name of the consumer group in which the cluster's workers share a queue.
func (cfg *Config) group(q run.Queue) string { return cfg.Names.Group(cfg.Cluster, string(q)) }

// WarnUnassigned logs a warning if this worker owns no partition of a queue because the queue has fewer
// partitions than workers. It logs again only when the number of partitions that are needed changes. It runs
// on a goroutine of its own until ctx ends.
func WarnUnassigned(ctx context.Context, cfg *Config) {
	tick := time.NewTicker(unassignedEvery)
	defer tick.Stop()
	for logged := 0; ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		queues, needed, err := shortQueues(ctx, cfg)
		if err != nil || needed == logged { // the claimers report Kafka's errors
			continue
		}
		logged = needed
		if needed > 0 {
			cfg.Log.Warn("this worker gets no runs from some queues because they have fewer partitions than workers",
				"queues", queues, "do", topic.ResizeCommand(cfg.Cluster, needed))
		}
	}
}

// shortQueues returns the queues of which this worker owns no partition because there are too few, and how
// many partitions they need. WarnUnassigned calls it every unassignedEvery. A drained worker owns none on
// purpose, so it gets an empty answer.
func shortQueues(ctx context.Context, cfg *Config) (queues []run.Queue, needed int, err error) {
	if drained, _ := cfg.Drain.Get(); drained {
		return nil, 0, nil
	}
	ctx, cancel := context.WithTimeout(ctx, unassignedEvery)
	defer cancel()
	admin := kadm.NewClient(cfg.Queries)
	for _, q := range cfg.Queues {
		if state := cfg.Status[q]; state == nil || len(state.Owned()) > 0 {
			continue
		}
		groups, groupErr := admin.DescribeGroups(ctx, cfg.group(q))
		listed, topicErr := admin.ListTopics(ctx, cfg.topic(q))
		if err := cmp.Or(groupErr, topicErr, groups.Error(), listed.Error()); err != nil {
			return nil, 0, err
		}
		if workers := len(groups[cfg.group(q)].Members); workers > len(listed[cfg.topic(q)].Partitions) {
			queues, needed = append(queues, q), max(needed, workers)
		}
	}
	return queues, needed, nil
}
