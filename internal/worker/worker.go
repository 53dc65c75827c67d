package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/heartbeat"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
	"github.com/belfry-cron/belfry/internal/worker/claiming"
	"github.com/belfry-cron/belfry/internal/worker/control"
	"github.com/belfry-cron/belfry/internal/worker/death"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/heartbeats"
	"github.com/belfry-cron/belfry/internal/worker/inbox"
	"github.com/belfry-cron/belfry/internal/worker/incarnation"
	"github.com/belfry-cron/belfry/internal/worker/keeper"
	"github.com/belfry-cron/belfry/internal/worker/loop"
	"github.com/belfry-cron/belfry/internal/worker/metrics"
	"github.com/belfry-cron/belfry/internal/worker/output"
	"github.com/belfry-cron/belfry/internal/worker/outputlog"
	"github.com/belfry-cron/belfry/internal/worker/running"
	"github.com/belfry-cron/belfry/internal/worker/secret"
	"github.com/belfry-cron/belfry/internal/worker/status"
	"github.com/belfry-cron/belfry/internal/worker/topics"
)

const (
	// maxReports bounds the events that wait for Kafka. There are a few for each run
	// held, so it is never reached.
	maxReports = 100_000
	// reportLinger is how long events gather before they are sent: a request with one
	// record is as much work for three brokers as one with many. Runs are announced
	// earlier than that before they are due.
	reportLinger = 5 * time.Millisecond
	// flushWait bounds the time to write the last output.
	flushWait = 3 * time.Second
)

// ErrReplaced is returned by Run when another process sends heartbeats under the worker's name.
var ErrReplaced = incarnation.ErrReplaced

type (
	// Rules say which runs a worker refuses.
	Rules = claiming.Rules
	// Tracer exports a span for each attempt.
	Tracer = running.Tracer
	// TracerOpener returns the tracer that the OTEL_ variables describe, or nil if they turn it off.
	TracerOpener func(ctx context.Context, version string, log *slog.Logger) (*Tracer, error)
)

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
	// Limits says how strict these numbers are.
	Limits claim.Limits
	// Temporary says that no job waits for the worker once it is gone.
	Temporary bool
	// Labels are matched by the runs_on of jobs.
	Labels map[string]string

	// Drain is how long commands may go on running once ctx has ended.
	Drain time.Duration
	// Once Finish is closed, the worker starts no more runs. It calls Finished when all its commands have ended,
	// however long that takes, and the caller must then end ctx. Finish may be nil, and Finished must not block.
	Finish   <-chan struct{}
	Finished func()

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
	// MemoryPressure returns the percentage of the last 10 s in which all processes waited for memory, or 0 if the
	// worker has enough. It is called every few seconds, and is nil if no pressure is to hold commands back.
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

	// MaxOutput caps the output_limit of jobs. Zero means output.DefaultMax.
	MaxOutput job.Size
	// OutputBudget is how much output of one job is stored in an hour. Zero means output.DefaultBudget, or MaxOutput if that is more.
	OutputBudget job.Size

	// OutputLog gets their output too, and Tracer their spans. Either may be nil.
	OutputLog *outputlog.Log
	Tracer    *Tracer
}

// execSettings returns the limits and privileges of commands in the form that executors and shims take. A
// worker and a trial call it when they open their executors.
func (c *Commands) execSettings() executor.ExecSettings {
	return executor.ExecSettings{Resources: c.Room.Run, RequireLimits: c.RequireLimits, DropRoot: !c.Privileged, Sealed: !c.Setuid}
}

// withDefaults returns the options with a usable value for each optional one, as the first step of Run. It
// also copies the table of executors, because the worker adds its own to it.
func (o Options) withDefaults() Options {
	o.Registry = cmp.Or[prometheus.Registerer](o.Registry, prometheus.NewRegistry())
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler)).With("worker", o.Name)
	own := executor.Table{} // several workers may have been given the same table
	maps.Copy(own, o.Executors)
	o.Executors = own
	if o.OnEvent == nil {
		o.OnEvent = func(run.Event, run.Run) {}
	}
	if o.Ready == nil {
		o.Ready = func() {}
	}
	o.Kafka.ClientID = cmp.Or(o.Kafka.ClientID, o.Name)
	return o
}

// slots returns how many slots the options give to each queue, including claim.QueueHeavy and claim.QueueCalls.
// It is used at startup, for checks and metrics.
func (o *Options) slots() map[run.Queue]int {
	return map[run.Queue]int{run.QueueRuns: o.Slots, run.QueueRetries: o.RetrySlots, claim.QueueHeavy: o.HeavySlots, claim.QueueCalls: o.CallSlots}
}

// capabilities returns what each executor can do in this worker, for the claim.State that is created at
// startup. Without a shim, no executor can leave a command running.
func (o *Options) capabilities() map[job.Kind]run.Capabilities {
	all := map[job.Kind]run.Capabilities{}
	for kind, e := range o.Executors {
		can := e.Capabilities()
		can.Detaches = can.Detaches && len(o.Shim) > 0
		all[kind] = can
	}
	return all
}

// callKinds returns the sorted kinds whose attempts take call slots, or none if there are no such slots. It is
// called at startup, once the executors are open, and heartbeats list the result.
func (o *Options) callKinds() []job.Kind {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(o.Executors)), func(kind job.Kind) bool {
		return o.CallSlots == 0 || !o.Executors[kind].Capabilities().Call
	})
}

// worker holds the parts of one running worker, so that Run can create, start and stop them in order. Only the
// goroutine that called Run uses it, and no part has a pointer to it.
type worker struct {
	o Options

	// These are set by newWorker, and shared by the parts.
	self    *incarnation.Self
	topics  *topics.Topics
	inbox   *inbox.Inbox
	status  *status.Worker
	metrics *metrics.Metrics
	// client does all reading but that of the queues.
	client *kgo.Client
	// reports, outputs and each lane have clients of their own, so that none waits behind the records of another.
	reports, outputs *kafka.Writer

	// lastHeartbeat is set by openExecutors.
	lastHeartbeat *death.LastHeartbeat

	// These are set by wire.
	heartbeater *heartbeats.Heartbeater
	runner      *running.Runner
	follower    *control.Follower
	claimers    *claiming.Claimers
	loop        *loop.Loop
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
		w.o.Observe(w.status.Readiness)
	}
	defer context.AfterFunc(ctx, func() { w.status.Leaving.Set(time.Now()) })()
	own, err := w.openExecutors(ctx)
	if err != nil {
		return err
	}
	defer func() {
		if err := own.Close(); err != nil {
			w.o.Log.Warn("cannot clean up completely during shutdown, so containers or other resources of jobs may be left behind", "error", err)
		}
	}()
	offsets, err := w.prepare(ctx)
	switch {
	case ctx.Err() != nil:
		return nil // asked to stop before there was anything to stop
	case err != nil:
		return fmt.Errorf("starting worker %s: %w", w.o.Name, err)
	}
	return w.serve(ctx, offsets)
}

// openExecutors opens the executors that each worker has for itself, adds them to the shared ones, and returns
// them for Run to close. It is called before Kafka is asked anything. If one of them has a keeper, that keeper
// gets the worker's death message.
func (w *worker) openExecutors(ctx context.Context) (executor.Table, error) {
	host := executor.Host{Name: w.o.Name, Keeper: w.o.Keeper, Registry: w.o.Registry, Log: w.o.Log}
	host.Settings.Exec = w.o.Commands.execSettings()
	own, err := w.o.Drivers.Open(ctx, true, host)
	var register func([]byte)
	for kind, e := range own {
		w.o.Executors[kind] = e
		if reporter, ok := e.(executor.DeathReporter); ok {
			register = reporter.SetDeathMessage
		}
	}
	w.lastHeartbeat = death.NewLastHeartbeat(w.o.Executors, register)
	return own, err
}

// newWorker checks the numbers of slots, and creates the metrics, the shared status and the Kafka clients. It
// is the first step of Run, and does not wait for Kafka, so /readyz can report on a worker that cannot
// connect. After a success, the caller must call close.
func newWorker(o Options) (*worker, error) {
	for _, q := range append([]run.Queue{claim.QueueHeavy, claim.QueueCalls}, o.Queues...) {
		if slots := o.slots()[q]; slots > claim.MaxSlots {
			return nil, fmt.Errorf("worker %s: %d slots for %s are more than one worker can have: give it at most %d, and run several workers",
				o.Name, slots, q, claim.MaxSlots)
		}
	}
	self := &incarnation.Self{Name: o.Name, StartedAt: time.Now()}
	w := &worker{
		o: o, self: self, topics: topics.New(o.Names, o.Cluster), inbox: inbox.New(), status: status.New(self), metrics: metrics.New(o.Registry),
	}
	for _, q := range o.Queues {
		// Without slots, partitions would be owned and never read.
		if slots := o.slots()[q]; slots > 0 {
			w.status.Queues[q] = &status.Queue{}
			w.metrics.Slots.WithLabelValues(string(q)).Set(float64(slots))
		}
	}
	w.status.Expose(w.metrics.Factory)
	if len(w.status.Queues) == 0 {
		return nil, fmt.Errorf("worker %s has no slots for any of its queues %v", o.Name, o.Queues)
	}
	var errs [3]error
	w.client, errs[0] = o.Kafka.Client()
	w.o.Kafka.MetadataClient = w.client
	w.reports, errs[1] = w.o.Kafka.NewWriter(kgo.MaxBufferedRecords(maxReports), kgo.ProducerLinger(reportLinger))
	w.outputs, errs[2] = w.o.Kafka.NewWriter(output.ClientOptions()...)
	if err := errors.Join(errs[:]...); err != nil {
		w.close()
		return nil, err
	}
	return w, nil
}

// prepare creates the parts, and reads from Kafka what the worker must know before its first heartbeat: the
// partition counts, its incarnation, and the stored recalls. Run calls it after openExecutors. It returns the
// offset from which to follow the control topic.
func (w *worker) prepare(ctx context.Context) (offsets map[int32]int64, err error) {
	if err := w.topics.Learn(ctx, w.client); err != nil {
		return nil, err
	}
	if len(w.o.callKinds()) == 0 {
		w.o.CallSlots = 0
	}
	members := incarnation.Members{Client: w.client, Kafka: w.o.Kafka, Topic: w.o.Names.Members(), Lanes: min(int(w.topics.Members.Partitions()), member.LanesMost)}
	if err := w.wire(members.Lanes); err != nil {
		return nil, err
	}
	for _, q := range []run.Queue{claim.QueueHeavy, claim.QueueCalls} {
		w.metrics.Slots.WithLabelValues(string(q)).Set(float64(w.o.slots()[q]))
	}
	if err := w.self.Load(ctx, members); err != nil {
		return nil, err
	}
	return w.follower.ReadStored(ctx, w.loop.Step)
}

// serve starts all goroutines, runs the loop on the caller's, and stops them in turn. Run calls it after
// prepare. The claimers leave their groups as soon as ctx ends or another process takes the worker's name.
// Heartbeats and the control topic are needed until the last run is reported, so the rest stop only after the
// loop.
func (w *worker) serve(ctx context.Context, offsets map[int32]int64) error {
	background, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	ctx, retire := context.WithCancelCause(ctx)
	defer retire(nil)
	w.succeedPrevious(ctx)
	w.watchFinish(ctx)
	go w.nameAwaited(ctx)
	var roles, claimers sync.WaitGroup
	roles.Go(func() { w.heartbeater.Run(background) })
	roles.Go(func() { w.follower.Follow(background, offsets, retire) })
	roles.Go(func() { w.follower.LookUpEnds(background) })
	roles.Go(func() { w.claimers.WarnUnassigned(background, w.o.Queues) })
	roles.Go(func() { loop.FollowPressure(background, w.o.MemoryPressure, w.inbox) })
	roles.Go(func() { w.loop.FollowCPUUse(background) })
	roles.Go(func() { w.topics.Follow(background, w.client) })
	claimers.Go(func() { w.claimers.Run(ctx, retire) })
	err := w.loop.Run(ctx)
	if ctx.Err() == nil { // only Options.Finish ends the loop before ctx
		w.o.Finished()
		<-ctx.Done()
	}
	w.runner.Wait()
	claimers.Wait()
	stop()
	roles.Wait()
	if errors.Is(context.Cause(ctx), ErrReplaced) {
		return errors.Join(ErrReplaced, err)
	}
	w.loop.Leave()
	return err
}

// succeedPrevious takes over from the previous process of this name. It records the restart, adopts the
// commands that were left running, and reports that process's death if it is certain. It then gives the keeper
// this process's own death message. serve calls it before the first heartbeat.
func (w *worker) succeedPrevious(ctx context.Context) {
	// No run waits for a temporary worker, and the lock on the data folder of up proves the same as the file.
	if !w.o.Temporary && !w.o.Successor {
		w.self.RecordRestart(w.o.StateDir, w.topics.Installation, w.o.Log)
	}
	w.loop.Adopt(ctx)
	if w.o.Successor {
		w.heartbeater.ReportPreviousDeath()
	}
	var last *heartbeat.LastHeartbeat
	if w.o.ReportDeath {
		last = w.heartbeater.PrepareLast()
	}
	w.lastHeartbeat.Arm(last)
}

// close waits up to flushWait for the last output to be written, closes all Kafka clients, and unlocks the
// restarts file. It is the last step of Run, and also works on a worker that failed to start.
func (w *worker) close() {
	flush, cancel := context.WithTimeout(context.Background(), flushWait)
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
	if w.client != nil {
		w.client.Close()
	}
	if w.heartbeater != nil {
		w.heartbeater.Close()
	}
	w.self.Close()
}

// Metrics describes a worker's metrics for the catalogue, without starting a worker.
func Metrics() []metric.Desc {
	factory := metrics.New(prometheus.NewRegistry()).Factory
	new(status.Worker).Expose(factory)
	return factory.Descs()
}

// DeathHandler returns what the keeper process does when its worker has died: see death.Handler.
func DeathHandler(drivers executor.Drivers) keeper.DeathHandler { return death.Handler(drivers) }
