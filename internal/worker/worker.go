package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/time/rate"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/heartbeat"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/outputlog"
	"github.com/belfry-cron/belfry/internal/worker/secret"
)

const (
	// maxReports bounds the events that wait for Kafka. There are a few for each run
	// held, so it is never reached.
	maxReports = 100_000
	// reportLinger is how long events gather before they are sent: a request with one
	// record is as much work for three brokers as one with many. Runs are announced
	// earlier than that before they are due.
	reportLinger = 5 * time.Millisecond
	// leaveWait bounds the time to leave a consumer group, and to write the last
	// output.
	leaveWait = 3 * time.Second
)

// ErrReplaced is returned by Run when another process sends heartbeats under the worker's name.
var ErrReplaced = errors.New("another worker has started with the same name. Give each worker a unique name")

// Options are a worker's settings.
type Options struct {
	// Name is the worker's member ID. It must be unique among running members and
	// stay the same over restarts: it is part of the transactional IDs.
	Name                 string
	Host, Version, Zones string

	// Cluster and Queues name the topics that it takes runs from. At most Slots first
	// attempts and RetrySlots retries run at a time. HeavySlots are for the runs of class
	// heavy and CallSlots for calls, from all queues; with 0 these take the other slots.
	Cluster                                  string
	Queues                                   []run.Queue
	Slots, RetrySlots, HeavySlots, CallSlots int
	// Reserve is as in claim.Config.
	Reserve *int
	// Temporary says that no job waits for the worker once it is gone.
	Temporary bool
	// Labels are matched by the runs_on of jobs.
	Labels map[string]string

	// Drain is how long commands may go on running once ctx has ended.
	Drain time.Duration

	Kafka  kafka.Options
	Names  topic.Names
	Shards int32 // partitions of the events topic

	// Executors carry out the runs. The worker returns a run of any other kind. It adds the
	// executors of those Drivers that are PerWorker.
	Executors executor.Table
	Drivers   executor.Drivers
	// Keeper says how this program becomes a keeper.
	Keeper []string
	// Shim says how this program becomes a shim. Without it no command outlives this
	// worker.
	Shim []string
	// ReportDeath has the keeper send this worker's last heartbeat if it dies. Otherwise schedulers
	// notice its death by its silence.
	ReportDeath bool
	// Successor says that the last process under this name ran on this host and is dead. The
	// worker sends its last heartbeat if that is missing. The scheduler has died with it, so it must confirm the runs that are still queued.
	Successor bool
	// SlowWhenIdle has the worker send fewer heartbeats while it holds no run. It is for the embedded broker, which loses none.
	SlowWhenIdle bool
	// StateDir is a folder of this machine that outlasts a reboot. If it is empty, a restart after a crash
	// looks like a replacement.
	StateDir string
	// LockedOut, if set, reports whether Kafka refuses this worker for good. A drain then only waits for its commands.
	LockedOut func() bool
	Commands  Commands
	// MemoryPressure is HostMemoryPressure, or nil if no pressure is to hold commands back.
	MemoryPressure func() float64

	Registry prometheus.Registerer // nil exposes no metrics
	Log      *slog.Logger          // nil discards the log

	// OnEvent is called with each event that is in the log, and its run. Ready is
	// called once, when every queue's consumer group is joined. Neither may block;
	// either may be nil.
	OnEvent func(run.Event, run.Run)
	Ready   func()
	// OnClientCertificate, if set, is called with the secret in the client_cert of a run.
	OnClientCertificate func(name, value string)
	// Observe, if set, is called once with a function that returns the worker's
	// present state.
	Observe func(func() readiness.Worker)
}

// Commands say what commands get and may do.
type Commands struct {
	// Secrets is where the values of secrets come from.
	Secrets secret.Source

	// Rules say which runs the worker refuses.
	Rules Rules

	// Room is what commands may use together, Room.Run the limits of jobs that do
	// not set their own. With RequireLimits the worker does not start on a host
	// that cannot limit commands.
	Room          claim.Capacity
	RequireLimits bool

	// Privileged: a worker that runs as root runs commands as root too, unless the
	// job names a user. Setuid: programs such as sudo can give commands privileges.
	Privileged, Setuid bool

	// MaxOutput caps the output_limit of jobs. Zero means DefaultMaxOutput.
	MaxOutput job.Size
	// OutputBudget is how much output of one job is stored in an hour. Zero means DefaultOutputBudget, or MaxOutput if that is more.
	OutputBudget job.Size

	// OutputLog gets their output too, and Tracer their spans. Either may be nil.
	OutputLog *outputlog.Log
	Tracer    *Tracer
}

func (c *Commands) execSettings() executor.ExecSettings {
	return executor.ExecSettings{Resources: c.Room.Run, RequireLimits: c.RequireLimits, DropRoot: !c.Privileged, Sealed: !c.Setuid}
}

func (o Options) withDefaults() Options {
	if o.Registry == nil {
		o.Registry = prometheus.NewRegistry()
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	o.Log = o.Log.With("worker", o.Name)
	own := executor.Table{} // several workers may have been given the same table
	maps.Copy(own, o.Executors)
	o.Executors = own
	if o.OnEvent == nil {
		o.OnEvent = func(run.Event, run.Run) {}
	}
	if o.Ready == nil {
		o.Ready = func() {}
	}
	if o.Kafka.ClientID == "" {
		o.Kafka.ClientID = o.Name
	}
	return o
}

// worker is one incarnation of a worker.
type worker struct {
	o           Options
	startedAt   time.Time
	incarnation int64            // set by prepare
	previous    member.Heartbeat // likewise: the latest heartbeat of the incarnation before, if there is one
	callKinds   []job.Kind       // likewise: the kinds that take call slots
	// previousAnnouncements, likewise, are the starts that only heartbeats of earlier incarnations may have announced.
	previousAnnouncements []member.Announcement
	// unavailable says why each executor last could not begin an attempt. Only the loop uses it.
	unavailable map[job.Kind]unavailability
	// endedFrom and restartsFile are set by recordRestart.
	endedFrom    int64
	restartsFile *os.File

	metrics *metrics
	// lostOutput limits the warnings about output that Kafka has not taken.
	lostOutput rate.Sometimes
	// outputDenied says that Kafka has denied the latest write of output.
	outputDenied atomic.Bool
	budgets      *outputBudgets

	// reports, outputs and each lane have clients of their own, so that none waits behind the
	// records of another. queries does all reading but that of the queues.
	reports, outputs *kafka.Writer
	queries          *kgo.Client
	partitions       partitions

	// state, clock and stepped belong to the loop. Other goroutines send it inputs and calls in asks,
	// and the loop takes them in order: a call sees every input sent before it.
	state    *claim.State
	clock    claim.Clock
	stepped  claim.Now // the time of the last step
	requests chan loopRequest
	stopped  chan struct{} // closed when the loop has ended

	// running and starved belong to the loop, too: how to end each command that runs,
	// and how to wake each claimer that waits until it may poll.
	running      map[run.Key]context.CancelCauseFunc
	idleClaimers map[run.Queue]chan struct{}
	batch        eventBatch
	// awaitingStep belongs to the loop too. Its channels are closed after the next step.
	awaitingStep []chan struct{}

	claimers      map[run.Queue]*claimer
	retire        context.CancelCauseFunc // ends this worker
	heartbeater   *heartbeat.Sender
	heartbeatSeq  atomic.Int64  // number of the latest heartbeat
	busy          atomic.Bool   // from a claim until a heartbeat lists no run
	acks          heartbeatAcks // which heartbeats were acknowledged
	progress      controlProgress
	drain         drainState
	joined        atomic.Int32 // number of claimers that have joined their groups
	runners       sync.WaitGroup
	readiness     readyState
	commands      commands
	taken         perMinute
	shims         shimSessions
	leases        leases
	lastHeartbeat lastHeartbeat
	lookedUp      sync.Map // secrets of runs whose start was refused, by run.Key
}

// Run runs a worker until ctx ends. Then the worker returns the runs that have not
// started, lets the others finish within the drain time, kills the rest, and reports
// all of that. Run fails if the worker cannot start, if another process takes its name,
// or if Kafka does not take the last reports in time.
func Run(ctx context.Context, o Options) error {
	w, err := newWorker(o.withDefaults())
	if err != nil {
		return err
	}
	defer w.close()
	if w.o.Observe != nil {
		w.o.Observe(w.ready)
	}
	defer context.AfterFunc(ctx, func() { w.readiness.leaving.Set(time.Now()) })()
	own, err := w.openExecutors(ctx)
	if err != nil {
		return err
	}
	defer func() {
		if err := own.Close(); err != nil {
			w.o.Log.Warn("cannot clean up completely during shutdown, so containers or other resources of jobs may be left behind", "error", err)
		}
	}()
	control, err := w.prepare(ctx)
	switch {
	case ctx.Err() != nil:
		return nil // asked to stop before there was anything to stop
	case err != nil:
		return fmt.Errorf("starting worker %s: %w", w.o.Name, err)
	}
	return w.serve(ctx, control)
}

// openExecutors adds and returns the executors that the worker does not share.
func (w *worker) openExecutors(ctx context.Context) (executor.Table, error) {
	host := executor.Host{Name: w.o.Name, Keeper: w.o.Keeper, Registry: w.o.Registry, Log: w.o.Log}
	host.Settings.Exec = w.o.Commands.execSettings()
	own, err := w.o.Drivers.Open(ctx, true, host)
	for kind, e := range own {
		w.o.Executors[kind] = e
		if reporter, ok := e.(executor.DeathReporter); ok {
			w.lastHeartbeat.register = reporter.SetDeathMessage
		}
	}
	return own, err
}

// prepare reads from Kafka what the worker must know before it claims a run, and returns
// the offset from which to follow the control topic.
func (w *worker) prepare(ctx context.Context) (control map[int32]int64, err error) {
	if err := w.partitions.learn(ctx, w.queries); err != nil {
		return nil, err
	}
	lanes := min(int(w.partitions.membersN.Load()), member.LanesMost)
	if w.heartbeater, err = w.newHeartbeater(lanes); err != nil {
		return nil, err
	}
	w.acks.of = claim.NewHeartbeatAcks(lanes)
	if w.callKinds = w.o.callKinds(); len(w.callKinds) == 0 {
		w.o.CallSlots = 0
	}
	for _, q := range []run.Queue{claim.QueueHeavy, claim.QueueCalls} {
		w.metrics.slots.WithLabelValues(string(q)).Set(float64(w.o.slots(q)))
	}
	w.state = claim.New(claim.Config{
		Name: w.o.Name, Cluster: w.o.Cluster, Slots: w.o.Slots, RetrySlots: w.o.RetrySlots, HeavySlots: w.o.HeavySlots, CallSlots: w.o.CallSlots,
		Reserve: w.o.Reserve, Lanes: lanes, Labels: w.o.Labels, Executors: w.o.capabilities(), Room: w.o.Commands.Room,
	})
	if err := w.loadIncarnation(ctx); err != nil {
		return nil, err
	}
	return w.readControl(ctx)
}

func newWorker(o Options) (*worker, error) {
	for _, q := range append([]run.Queue{claim.QueueHeavy, claim.QueueCalls}, o.Queues...) {
		if slots := o.slots(q); slots > claim.MaxSlots {
			return nil, fmt.Errorf("worker %s: %d slots for %s are more than one worker can have: give it at most %d, and run several workers",
				o.Name, slots, q, claim.MaxSlots)
		}
	}
	w := &worker{
		o:            o,
		startedAt:    time.Now(),
		metrics:      newMetrics(o.Registry),
		lostOutput:   rate.Sometimes{Interval: time.Minute},
		budgets:      newOutputBudgets(cmp.Or(o.Commands.OutputBudget, max(DefaultOutputBudget, o.Commands.MaxOutput))),
		requests:     make(chan loopRequest, 256),
		stopped:      make(chan struct{}),
		running:      map[run.Key]context.CancelCauseFunc{},
		idleClaimers: map[run.Queue]chan struct{}{},
		claimers:     map[run.Queue]*claimer{},
		progress:     controlProgress{soon: make(chan struct{}, 1)},
	}
	w.partitions = partitions{
		output: o.Names.Output(o.Cluster), dead: o.Names.DeadOf(o.Cluster), control: o.Names.Control(), members: o.Names.Members(),
	}
	w.expose()
	for _, q := range o.Queues {
		// Without slots, partitions would be owned and never read.
		if slots := o.slots(q); slots > 0 {
			w.claimers[q] = &claimer{w: w, queue: q, topic: queueTopic(o, q), wake: make(wakeUp, 1)}
			w.metrics.slots.WithLabelValues(string(q)).Set(float64(slots))
		}
	}
	if len(w.claimers) == 0 {
		return nil, fmt.Errorf("worker %s has no slots for any of its queues %v", o.Name, o.Queues)
	}
	var errs [3]error
	w.queries, errs[0] = o.Kafka.Client()
	w.o.Kafka.MetadataClient = w.queries
	w.reports, errs[1] = w.o.Kafka.NewWriter(kgo.MaxBufferedRecords(maxReports), kgo.ProducerLinger(reportLinger))
	w.outputs, errs[2] = w.o.Kafka.NewWriter(outputLimits()...)
	if err := errors.Join(errs[:]...); err != nil {
		w.close()
		return nil, err
	}
	return w, nil
}

func (o *Options) slots(q run.Queue) int {
	switch q {
	case run.QueueRetries:
		return o.RetrySlots
	case claim.QueueHeavy:
		return o.HeavySlots
	case claim.QueueCalls:
		return o.CallSlots
	case run.QueueRuns:
	}
	return o.Slots
}

// capabilities returns what each executor can do in this worker.
func (o *Options) capabilities() map[job.Kind]run.Capabilities {
	all := map[job.Kind]run.Capabilities{}
	for kind, e := range o.Executors {
		can := e.Capabilities()
		can.Detaches = can.Detaches && len(o.Shim) > 0
		all[kind] = can
	}
	return all
}

// callKinds returns the kinds whose attempts take call slots.
func (o *Options) callKinds() []job.Kind {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(o.Executors)), func(kind job.Kind) bool {
		return o.CallSlots == 0 || !o.Executors[kind].Capabilities().Call
	})
}

func queueTopic(o Options, q run.Queue) string {
	if q == run.QueueRetries {
		return o.Names.Retries(o.Cluster)
	}
	return o.Names.Runs(o.Cluster)
}

// serve starts all goroutines and stops them in turn. Claimers leave their groups as soon
// as ctx ends or our name is taken; the others stop when the loop has finished.
func (w *worker) serve(ctx context.Context, control map[int32]int64) error {
	background, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	ctx, w.retire = context.WithCancelCause(ctx)
	defer w.retire(nil)
	var roles, claimers sync.WaitGroup
	w.recordRestart()
	w.adopt(ctx)
	w.reportPreviousDeath()
	w.prepareLastHeartbeat()
	roles.Go(func() { w.heartbeater.Run(background) })
	roles.Go(func() { w.followControl(background, control) })
	roles.Go(func() { w.lookUpControl(background) })
	roles.Go(func() { w.warnUnassigned(background) })
	roles.Go(func() { w.followPressure(background) })
	roles.Go(func() { w.partitions.follow(background, w.queries) })
	for _, c := range w.claimers {
		claimers.Go(func() { c.runUnlessDrained(ctx) })
	}
	err := w.loop(ctx)
	w.runners.Wait()
	claimers.Wait()
	stop()
	roles.Wait()
	if errors.Is(context.Cause(ctx), ErrReplaced) {
		return errors.Join(ErrReplaced, err)
	}
	if !w.state.Left() {
		w.heartbeater.Last(w.describe(w.state.Heartbeat(w.now()))) // lists the runs that were not reported
	}
	return err
}

func (w *worker) close() {
	flush, cancel := context.WithTimeout(context.Background(), leaveWait)
	defer cancel()
	if w.outputs != nil {
		if err := w.outputs.Client().Flush(flush); err != nil {
			w.o.Log.Warn("some run output could not be written to Kafka", "error", err)
		}
	}
	for _, writer := range []*kafka.Writer{w.reports, w.outputs} {
		if writer != nil {
			writer.Close()
		}
	}
	if w.queries != nil {
		w.queries.Close()
	}
	if w.heartbeater != nil {
		w.heartbeater.Close()
	}
	if w.restartsFile != nil {
		_ = w.restartsFile.Close() // it was synced
	}
}

// mono returns the time since the worker was created, by the monotonic clock.
func (w *worker) mono() time.Duration { return time.Since(w.startedAt) }

// now reads both clocks.
func (w *worker) now() claim.Now {
	return w.clock.Correct(claim.Now{Wall: time.Now().Round(0), Mono: w.mono()})
}
