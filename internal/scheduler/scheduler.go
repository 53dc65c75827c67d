package scheduler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/heartbeat"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

// DefaultLead is the default lead. It is longer than Kafka needs to replace a
// lost broker: 9 s and an election, or 18 s and an election with ZooKeeper. It is
// also longer than request.timeout.ms, 30 s: a coordinator waits that long for a frozen
// broker to which it has just sent a transaction's marker.
const DefaultLead = 35 * time.Second

// ErrReplaced means that a newer process uses this scheduler's name.
var ErrReplaced = errors.New("a newer scheduler of the same name has taken over")

// Options are the options of a scheduler. Name must be unique among living
// members.
type Options struct {
	Name, Host, Version, Zones string
	Kafka                      kafka.Options
	Names                      topic.Names
	Shards                     int32

	// CreateTopics allows the scheduler to create the queues of a new cluster.
	CreateTopics bool
	// MaxQueuePartitions is the size up to which queues grow with their workers, if CreateTopics is set.
	MaxQueuePartitions int

	// Lead is how long before their due time runs are staged. Zero stages them
	// when they are due.
	Lead time.Duration

	// InProcess, if set, reports whether a worker runs in this process. While no other member lives and no run is
	// unfinished, the scheduler then sends fewer heartbeats and reports of free slots.
	InProcess func(worker string) bool

	Registry prometheus.Registerer
	Log      *slog.Logger

	// OnEvent, if set, is called with each committed event of the shards.
	OnEvent func(run.Event)
	// Ready, if set, is called once, when this scheduler has loaded all of its
	// shards for the first time.
	Ready func()
	// Observe, if set, is called once with a function that returns the current
	// state of the scheduler.
	Observe func(func() readiness.Scheduler)
	// JobFiles, if set, returns the field of that name for each heartbeat.
	JobFiles func() *member.JobFiles
	// AfterFreeze, if set, is called before a shard that was frozen or has fallen behind is loaded again.
	// It may wait for changes of jobs that this process has yet to write.
	AfterFreeze func(context.Context)
}

// scheduler is a running scheduler.
type scheduler struct {
	late lateStarts
	// jump is the latest large jump of the clock, or nil.
	jump     atomic.Pointer[member.ClockJump]
	readings clockReadings

	o           Options
	born        time.Time
	incarnation int64 // set after the members topic was read
	metrics     *metrics
	plain       *kgo.Client
	writer      *kafka.Writer // writes with plain
	queues      *queues
	controls    int32 // number of partitions of control
	heartbeater *heartbeat.Sender
	sent        sentHeartbeats
	// alone says that all living members run in this process.
	alone atomic.Bool
	// owned contains the loaded shards for the next heartbeat.
	owned atomic.Pointer[[]int32]
	// loadSlots has an element for each large shard that is being loaded.
	loadSlots  chan struct{}
	turns      turns
	saveRounds saveRounds
	// fieldTables has a *job.FieldTable for each goroutine that decodes definitions.
	fieldTables sync.Pool
	// acceptedDrift is the drift of the clock that the watcher has accepted last.
	acceptedDrift atomic.Int64
	status        status
	// drainingSince is set by Drain. The runs that it dispatches reach no queue.
	drainingSince time.Time
}

// Run runs a scheduler until ctx ends. Then it gives up its shards and sends a
// last heartbeat.
func Run(ctx context.Context, o Options) error {
	s, err := newScheduler(o)
	if err != nil {
		return err
	}
	defer s.plain.Close()
	s.registerGaugeFuncs()
	if o.Observe != nil {
		o.Observe(s.ready)
	}
	defer context.AfterFunc(ctx, func() { s.status.leaving.Set(time.Now()) })()
	return s.run(ctx)
}

// newScheduler returns a scheduler that owns nothing. The caller must close its client, plain.
func newScheduler(o Options) (*scheduler, error) {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Registry == nil {
		o.Registry = prometheus.NewRegistry()
	}
	o.Log = o.Log.With("scheduler", o.Name)
	plain, err := o.Kafka.Client()
	if err != nil {
		return nil, fmt.Errorf("scheduler %s: %w", o.Name, err)
	}
	o.Kafka.MetadataClient = plain
	s := &scheduler{
		o: o, born: time.Now(), metrics: newMetrics(o.Registry), plain: plain, writer: o.Kafka.Writer(plain),
		queues: newQueues(plain, o), loadSlots: make(chan struct{}, max(2, runtime.GOMAXPROCS(0)/2)),
	}
	s.fieldTables.New = func() any { return new(job.FieldTable) }
	s.owned.Store(&[]int32{})
	return s, nil
}

func (s *scheduler) run(ctx context.Context) error {
	// A new Kafka makes its topic of transactions when it is first asked for a coordinator. That takes
	// seconds, in which this scheduler can get to know the other members.
	go kadm.NewClient(s.plain).FindTxnCoordinators(ctx, TransactionalID(s.o.Names, 0))
	w := newWatcher(s)
	lanes, err := s.queues.count(ctx, s.o.Names.Members())
	if errors.Is(err, context.Canceled) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("scheduler %s: %w", s.o.Name, err)
	}
	if s.heartbeater, err = s.newHeartbeater(min(int(lanes), member.LanesMost)); err != nil {
		return fmt.Errorf("scheduler %s: %w", s.o.Name, err)
	}
	defer s.heartbeater.Close()
	if f, err := s.queues.admin.Lanes(ctx); err == nil && f.Problem != "" {
		s.o.Log.Warn("a single broker failure can delay runs", "reason", f.Check+": "+f.Problem, "do", f.Remedy)
	}
	next, err := w.catchUp(ctx)
	if errors.Is(err, context.Canceled) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("scheduler %s: reading the members: %w", s.o.Name, err)
	}
	if s.controls, err = s.queues.count(ctx, s.o.Names.Control()); err != nil {
		return fmt.Errorf("scheduler %s: %w", s.o.Name, err)
	}
	s.incarnation = w.view.Incarnation(s.o.Name, s.born)
	w.clocks = member.NewClocks(s.o.Name, s.o.Host, w.view.Members(), time.Now(), time.Since(s.born))
	w.startClock()
	w.checkClockQuorum()
	w.checkClockSinceLastStart(time.Now())
	heartbeats := make(chan struct{})
	heartbeating, stopHeartbeats := context.WithCancel(context.WithoutCancel(ctx))
	go func() {
		defer close(heartbeats)
		s.heartbeater.Run(heartbeating)
	}()
	err = w.watch(ctx, next)
	stopHeartbeats()
	<-heartbeats
	s.heartbeater.Last(s.self(math.MaxInt64))
	return err
}

// drains returns the drained workers that the shards of this scheduler remember.
func (s *scheduler) drains() (all []member.Drain) {
	for _, l := range *cmp.Or(s.status.loops.Load(), new([]*loop)) {
		if drains := l.status.drains.Load(); drains != nil {
			all = append(all, *drains...)
		}
	}
	return member.FitDrains(member.SortDrains(all))
}

// self returns the next heartbeat of this scheduler.
func (s *scheduler) self(seq int64) member.Heartbeat {
	closed, more := s.closed()
	var files *member.JobFiles
	if s.o.JobFiles != nil {
		files = s.o.JobFiles()
	}
	b := member.Heartbeat{
		ID: s.o.Name, Role: member.RoleScheduler, Incarnation: s.incarnation, Seq: seq,
		At: time.Now().UTC(), Host: s.o.Host, Version: s.o.Version, Zones: s.o.Zones, Reads: job.NewestVersion,
		StartedAt: s.born.UTC().Round(0), Lanes: s.heartbeater.Lanes(), Shards: *s.owned.Load(),
		Closed: closed, ClosedMore: more, JobFiles: files, Drains: s.drains(), LateStarts: s.late.listed(time.Now()),
		NoTimerTopics: s.anyShard(func(l *loop) bool { return l.status.noTimerTopics.Load() }),
		TimersWait:    s.anyShard((*loop).timersWait),
	}
	s.describeClock(&b)
	s.describeTroubles(&b)
	return b
}

// troubles are what `belfry status` must say about a shard.
type troubles struct {
	clockWait member.ClockWait
	loss      member.Loss
}

func (s *scheduler) describeTroubles(b *member.Heartbeat) {
	for _, l := range *cmp.Or(s.status.loops.Load(), new([]*loop)) {
		t := cmp.Or(l.status.troubles.Load(), &troubles{})
		if slices.Contains(b.Shards, l.shard) { // `belfry clock accept` only writes to those
			b.ClockWait.Add(t.clockWait)
		}
		if b.At.Sub(t.loss.At) < member.LossShownFor {
			b.Loss.Add(t.loss)
		}
	}
}
