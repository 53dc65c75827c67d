package claiming

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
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

// Config is what the claimers of a worker use.
type Config struct {
	// These are as in worker.Options and worker.Commands.
	Kafka     kafka.Options
	Names     topic.Names
	Cluster   string
	Shards    int32
	Successor bool
	Rules     Rules
	Executors executor.Table
	OnEvent   func(run.Event, run.Run)
	// Limits are those of jobs that set none.
	Limits job.Resources

	// Client looks up offsets, leaders and groups. Each claimer polls with a client of its own.
	Client *kgo.Client
	// Reports is the writer of the worker's events. A claimer leaves its group through it, after it has closed its
	// own client.
	Reports *kafka.Writer

	// Queues has an entry for each queue to claim from.
	Queues map[run.Queue]*status.Queue
	// Joined is called once by each claimer, when it has finished starting.
	Joined func()
	// HeartbeatSoon asks for a heartbeat at once, and must not block.
	HeartbeatSoon func()

	Self     *incarnation.Self
	Acks     *status.Acks
	Drain    *status.Drain
	Inbox    *inbox.Inbox
	Reporter *reporting.Reporter
	Metrics  *metrics.Metrics
	Log      *slog.Logger
}

// Claimers takes runs off all queues of a worker. Run and WarnUnassigned may run at the same time.
type Claimers struct {
	cfg Config
}

// New returns claimers that have not joined their consumer groups yet.
func New(cfg Config) *Claimers { return &Claimers{cfg: cfg} }

// Run claims runs from each queue, on one goroutine for each, until ctx ends. It returns when all claimers have
// left their consumer groups or have given up on that. It calls retire if a newer process has taken the worker's
// name.
func (s *Claimers) Run(ctx context.Context, retire context.CancelCauseFunc) {
	var claimers sync.WaitGroup
	cfg := &s.cfg
	taken := &perMinute{count: map[minute]int{}}
	for q, state := range cfg.Queues {
		c := &claimer{
			cfg: cfg, retire: retire, status: state, taken: taken, wake: make(wakeUp, 1),
			queue: q, topic: cfg.Names.Queue(cfg.Cluster, q), group: cfg.Names.Group(cfg.Cluster, string(q)),
		}
		claimers.Go(func() { c.runUnlessDrained(ctx) })
	}
	claimers.Wait()
}

// WarnUnassigned logs a warning if this worker owns no partition of a queue because the queue has fewer
// partitions than workers. It logs again only when the number of partitions that are needed changes. It runs
// on a goroutine of its own until ctx ends.
func (s *Claimers) WarnUnassigned(ctx context.Context, all []run.Queue) {
	logged := 0
	for clock.Sleep(ctx, unassignedEvery) {
		queues, needed, err := s.shortQueues(ctx, all)
		if err != nil || needed == logged { // the claimers report Kafka's errors
			continue
		}
		logged = needed
		if needed > 0 {
			s.cfg.Log.Warn("this worker gets no runs from some queues because they have fewer partitions than workers",
				"queues", queues, "do", topic.ResizeCommand(s.cfg.Cluster, needed))
		}
	}
}

// shortQueues returns the queues of which this worker owns no partition because there are too few, and how
// many partitions they need. WarnUnassigned calls it every unassignedEvery. A drained worker owns none on
// purpose, so it gets an empty answer.
func (s *Claimers) shortQueues(ctx context.Context, all []run.Queue) (queues []run.Queue, needed int, err error) {
	if s.cfg.Drain.Drained() {
		return nil, 0, nil
	}
	ctx, cancel := context.WithTimeout(ctx, unassignedEvery)
	defer cancel()
	admin := kadm.NewClient(s.cfg.Client)
	for _, q := range all {
		if state := s.cfg.Queues[q]; state == nil || len(state.Owned()) > 0 {
			continue
		}
		group, name := s.cfg.Names.Group(s.cfg.Cluster, string(q)), s.cfg.Names.Queue(s.cfg.Cluster, q)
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
