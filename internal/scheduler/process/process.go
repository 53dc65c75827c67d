package process

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/scheduler/hostclock"
	"github.com/belfry-cron/belfry/internal/scheduler/metrics"
	"github.com/belfry-cron/belfry/internal/scheduler/queues"
	"github.com/belfry-cron/belfry/internal/scheduler/status"
)

// DefaultLead is the default lead. It is longer than Kafka needs to replace a lost broker: 9 s and an
// election, or 18 s and an election with ZooKeeper. It is also longer than request.timeout.ms, 30 s,
// because a coordinator waits that long for a frozen broker to which it has just sent a transaction's marker.
const DefaultLead = 35 * time.Second

// Process contains the settings and the services of one scheduler.
//
// Only the goroutine that starts the scheduler writes these fields, and it does so before it starts the
// heartbeats or the owner of a shard. After that, all goroutines only read them. Each service
// is safe for concurrent use, and says who writes and who reads its state.
type Process struct {
	// The caller sets these before Open. scheduler.Options describes them.
	Name, Host, Version, Zones string
	Kafka                      kafka.Options
	Names                      topic.Names
	Shards                     int32
	Lead                       time.Duration
	CreateTopics               bool
	MaxQueuePartitions         int
	InProcess                  func(worker string) bool
	OnEvent                    func(run.Event)
	Ready                      func()
	JobFiles                   func() *member.JobFiles
	AfterFreeze                func(context.Context)
	// MovingGap is set only while an export drains the shards. Each load then records the gap that
	// it returns, and the runs that the core dispatches are not put on any queue.
	MovingGap func() run.Gap

	// The caller sets these after Open, because Kafka must be asked for them. Incarnation is higher than that
	// of each earlier process with this name, and ControlPartitions is the size of the control topic.
	Incarnation       int64
	ControlPartitions int32

	// Open sets the services. Client is for everything outside transactions, such as looking up offsets.
	Log     *slog.Logger
	Client  *kgo.Client
	Clock   *hostclock.Clock
	Queues  *queues.Queues
	Metrics *metrics.Metrics
	Status  *status.Scheduler
}

// Open creates the services, without a request to Kafka. It is the first thing that a scheduler or an
// export does. log and registry may be nil. Unless Open fails, the caller must close Client in the end.
func (p *Process) Open(log *slog.Logger, registry prometheus.Registerer) (err error) {
	if registry == nil {
		registry = prometheus.NewRegistry()
	}
	p.Log = cmp.Or(log, slog.New(slog.DiscardHandler)).With("scheduler", p.Name)
	p.Client, err = p.Kafka.Client()
	if err != nil {
		return fmt.Errorf("scheduler %s: %w", p.Name, err)
	}
	p.Kafka.MetadataClient = p.Client
	p.Clock = hostclock.New(p.Name, p.Log)
	p.Queues = queues.New(queues.Options{Client: p.Client, Names: p.Names, Shards: p.Shards, CreateTopics: p.CreateTopics, Log: p.Log})
	p.Metrics = metrics.New(registry)
	p.Status = new(status.Scheduler)
	return nil
}

// DeadLetter returns the dead letter for a record that this scheduler cannot decode. It is called by
// whichever goroutine has read the record, so that the record is shown to people and not just skipped.
func DeadLetter(r *kgo.Record, why error, by string) run.DeadLetter {
	return topic.Unreadable(time.Now().UTC(), by, why, fetch.PlaceOf(r), r.Key, r.Value)
}
