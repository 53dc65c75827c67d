package claiming

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/heartbeat"
	"github.com/belfry-cron/belfry/internal/worker/process"
	"github.com/belfry-cron/belfry/internal/worker/reporting"
)

// unassignedEvery is how often a worker checks that it owns partitions. A scheduler that may grow
// the queues needs less time for that.
const unassignedEvery = 10 * time.Second

// Config is what the claimers of a worker need besides its process. It does not change.
type Config struct {
	// These are as in worker.Options.
	Shards int32
	Rules  Rules
	Ready  func()

	// Limits are those of jobs that set none.
	Limits job.Resources

	Reporter   *reporting.Reporter
	Heartbeats *heartbeat.Sender
	// Retire stops the worker. A claimer calls it if a newer process has taken the worker's name.
	Retire context.CancelCauseFunc
}

// Run claims runs from each queue, on one goroutine for each, until ctx ends. It returns when all claimers have
// left their consumer groups or have given up on that. The worker calls it once, as its loop starts.
func Run(ctx context.Context, p *process.Process, cfg *Config) {
	var claimers sync.WaitGroup
	taken := &perMinute{count: map[minute]int{}}
	for q, state := range p.Status.Queues {
		c := &claimer{p: p, cfg: cfg, queue: q, topic: p.Names.Queue(p.Cluster, q), group: p.Names.Group(p.Cluster, string(q)), status: state, taken: taken, wake: make(wakeUp, 1)}
		claimers.Go(func() { c.runUnlessDrained(ctx) })
	}
	claimers.Wait()
}

// WarnUnassigned logs a warning if this worker owns no partition of a queue because the queue has fewer
// partitions than workers. It logs again only when the number of partitions that are needed changes. It runs
// on a goroutine of its own until ctx ends.
func WarnUnassigned(ctx context.Context, p *process.Process, all []run.Queue) {
	logged := 0
	for clock.Sleep(ctx, unassignedEvery) {
		queues, needed, err := shortQueues(ctx, p, all)
		if err != nil || needed == logged { // the claimers report Kafka's errors
			continue
		}
		logged = needed
		if needed > 0 {
			p.Log.Warn("this worker gets no runs from some queues because they have fewer partitions than workers",
				"queues", queues, "do", topic.ResizeCommand(p.Cluster, needed))
		}
	}
}

// shortQueues returns the queues of which this worker owns no partition because there are too few, and how
// many partitions they need. WarnUnassigned calls it every unassignedEvery. A drained worker owns none on
// purpose, so it gets an empty answer.
func shortQueues(ctx context.Context, p *process.Process, all []run.Queue) (queues []run.Queue, needed int, err error) {
	if p.Status.Drain.Drained() {
		return nil, 0, nil
	}
	ctx, cancel := context.WithTimeout(ctx, unassignedEvery)
	defer cancel()
	admin := kadm.NewClient(p.Client)
	for _, q := range all {
		if state := p.Status.Queues[q]; state == nil || len(state.Owned()) > 0 {
			continue
		}
		group, name := p.Names.Group(p.Cluster, string(q)), p.Names.Queue(p.Cluster, q)
		groups, groupErr := admin.DescribeGroups(ctx, group)
		listed, topicErr := admin.ListTopics(ctx, name)
		if err := cmp.Or(groupErr, topicErr, groups.Error(), listed.Error()); err != nil {
			return nil, 0, err
		}
		if workers := len(groups[group].Members); workers > len(listed[name].Partitions) {
			queues, needed = append(queues, q), max(needed, workers)
		}
	}
	return queues, needed, nil
}
