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
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

// DefaultLead is the default lead. It is longer than Kafka needs to replace a lost broker: 9 s and an
// election, or 18 s and an election with ZooKeeper. It is also longer than request.timeout.ms, 30 s,
// because a coordinator waits that long for a frozen broker to which it has just sent a transaction's marker.
const DefaultLead = 35 * time.Second

// Options are the options of a scheduler. Name must be unique among living members.
type Options struct {
	Name, Host, Version, Zones string
	Kafka                      kafka.Options
	Names                      topic.Names
	Shards                     int32

	// CreateTopics allows the scheduler to create the queues of a new cluster.
	CreateTopics bool
	// MaxQueuePartitions is the size up to which queues grow with their workers, if CreateTopics is set.
	MaxQueuePartitions int

	// Lead is how long before their due time runs are staged. Zero stages them when they are due.
	Lead time.Duration

	// Machine is what the scheduler reads of its host besides the time. A scheduler in virtual time leaves it zero.
	Machine hostclock.Machine

	// InProcess, if set, reports whether a worker runs in this process, as that of `belfry up` does. While no other
	// member lives and no run is unfinished, the scheduler then sends fewer heartbeats and reports of free slots.
	InProcess func(worker string) bool

	Registry prometheus.Registerer
	Log      *slog.Logger

	// OnEvent, if set, is called with each event that a shard has committed, on the goroutine of that shard.
	OnEvent func(run.Event)
	// Ready, if set, is called once, when this scheduler has loaded all of its shards for the first time.
	Ready func()
	// Observe, if set, is called once at the start. It gets a function that returns the current state
	// of the scheduler, which any goroutine may call.
	Observe func(func() readiness.Scheduler)
	// JobFiles, if set, returns the field of that name for each heartbeat.
	JobFiles func() *member.JobFiles
	// AfterFreeze, if set, is called before a shard that was frozen or has fallen behind is loaded again.
	// It may wait for changes of jobs that this process has yet to write.
	AfterFreeze func(context.Context)
}

// Process contains the settings and the services of one scheduler.
//
// Only the goroutine that starts the scheduler writes these fields, and it does so before it starts the
// heartbeats or the owner of a shard. After that, all goroutines only read them. Each service
// is safe for concurrent use, and says who writes and who reads its state.
type Process struct {
	Options Options
	// Name, Kafka, Names and Shards are the options that nearly every part needs. Open adds the shared client
	// to Kafka, and an export has to look Shards up.
	Name   string
	Kafka  kafka.Options
	Names  topic.Names
	Shards int32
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
// export does. The options Log and Registry may be nil. Unless Open fails, the caller must close Client in the end.
func Open(o Options) (*Process, error) {
	client, err := o.Kafka.Client()
	if err != nil {
		return nil, fmt.Errorf("scheduler %s: %w", o.Name, err)
	}
	o.Kafka.MetadataClient = client
	log := cmp.Or(o.Log, slog.New(slog.DiscardHandler)).With("scheduler", o.Name)
	return &Process{
		Options: o, Name: o.Name, Kafka: o.Kafka, Names: o.Names, Shards: o.Shards,
		Log: log, Client: client, Clock: hostclock.New(o.Name, o.Host, o.Machine, log), Status: new(status.Scheduler),
		Queues:  queues.New(queues.Options{Client: client, Names: o.Names, Shards: o.Shards, CreateTopics: o.CreateTopics, Log: log}),
		Metrics: metrics.New(cmp.Or[prometheus.Registerer](o.Registry, prometheus.NewRegistry())),
	}, nil
}

// DeadLetter returns the dead letter for a record that this scheduler cannot decode. It is called by
// whichever goroutine has read the record, so that the record is shown to people and not just skipped.
func DeadLetter(r *kgo.Record, why error, by string) run.DeadLetter {
	return topic.Unreadable(time.Now().UTC(), by, why, fetch.PlaceOf(r), r.Key, r.Value)
}

// Send passes a value to another goroutine, and waits until that takes it. It gives up when ctx ends, so that
// no goroutine is left blocked after a shard's term or the watcher has ended.
func Send[T any](ctx context.Context, into chan<- T, what T) (sent bool) {
	select {
	case into <- what:
		return true
	case <-ctx.Done():
		return false
	}
}
