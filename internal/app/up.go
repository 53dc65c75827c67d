package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/app/embedded"
	"github.com/belfry-cron/belfry/internal/app/hosts"
	"github.com/belfry-cron/belfry/internal/app/httpserver"
	"github.com/belfry-cron/belfry/internal/app/jobsource"
	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/app/process"
	"github.com/belfry-cron/belfry/internal/app/resources"
	"github.com/belfry-cron/belfry/internal/app/serving"
	"github.com/belfry-cron/belfry/internal/app/workers"
	"github.com/belfry-cron/belfry/internal/blocking"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/recovery"
	"github.com/belfry-cron/belfry/internal/scheduler"
	"github.com/belfry-cron/belfry/internal/scheduler/hostclock"
	"github.com/belfry-cron/belfry/internal/server/auth"
	"github.com/belfry-cron/belfry/internal/server/notify"
	"github.com/belfry-cron/belfry/internal/worker"
)

// UpOptions are the options for running everything in one process.
type UpOptions struct {
	// Process has no brokers and no login, because the embedded broker provides them.
	Process process.Options

	// Dir is the data folder of the embedded broker, and Listen its address.
	Dir, Listen string
	// MaxSize limits the bytes in Dir. If it is 0, the folder keeps the limit that it has.
	MaxSize int64

	Hosts hosts.Options

	// SecretFolders are where other commands of the same user look for the
	// broker's secret. Up uses the first one that is writable.
	SecretFolders []string

	// Jobs are the job files and folders whose jobs are kept current.
	Jobs  []string
	Depth jobsource.Depth

	// Clusters are the clusters that get a worker. If it is empty, these are
	// the clusters in the job files and those with jobs.
	Clusters []string
	// NoWorkers says that belfry up starts no worker of its own, so jobs only run on other workers.
	NoWorkers bool

	Slots, RetrySlots, HeavySlots, CallSlots int
	Limits                                   claim.Limits // as in WorkerOptions
	Labels                                   map[string]string
	MaxQueuePartitions                       int
	Lead, Drain                              time.Duration
	Commands                                 Commands

	// HTTP contains the settings of the web interface and the API; with an
	// empty address there is neither. People who open the URL passed to OnServe
	// act as Who.
	HTTP httpserver.Options
	// Login is nil without single sign-on.
	Login *serving.Login
	// Notices are the targets of notices. If it is nil, none are delivered.
	Notices *notify.Settings
	Who     access.Principal
	OnServe func(url string)

	// OnListen is called when the broker accepts connections. OnSchedule and
	// OnRun are called with the events of the scheduler and the workers. They
	// must not block.
	OnListen   func(addrs []string)
	OnSchedule func(run.Event)
	OnRun      func(run.Event, run.Run)
	// OnReady, if set, is called when all roles have started, after OnListen. OnServe comes later if the port is taken.
	OnReady func()
}

// up is a running belfry up. The steps of its start set the fields, in this order.
type up struct {
	o UpOptions

	parts       *lifecycle.Parts
	workerParts workers.Parts
	serverParts *serving.Parts
	broker      *broker.Broker
	p           *process.Process

	bursts workers.BurstDetector
}

// Up runs a broker, a scheduler, a worker for each cluster and a server until ctx ends.
// It stops the server first, then the workers, the scheduler and the broker, so
// that the scheduler still receives what the workers return and report.
//
// If the disk fails, Up returns at once, and the process must exit. The roles could record nothing
// while they stop, and the folder must stay locked for as long as a worker lives.
func Up(ctx context.Context, o UpOptions) (err error) {
	u := &up{o: o}
	early := lifecycle.NewStack(o.Process.Log)
	defer func() { _ = early.Close(lifecycle.StopMargin) }() // these parts only read files
	if err := u.openParts(ctx, early); err != nil {
		return lifecycle.IgnoreCanceled(ctx, err)
	}
	u.broker, err = broker.Start(ctx, embedded.BrokerOptions(embedded.Options{
		Dir: o.Dir, Listen: o.Listen, WithHosts: o.Hosts.Listen != "", Names: o.Process.Names, Registry: o.Process.Registry, Log: o.Process.Log,
	}))
	if err != nil {
		return lifecycle.IgnoreCanceled(ctx, err)
	}
	ended := make(chan error, 1)
	go func() { ended <- u.run(ctx) }()
	select {
	case err := <-ended:
		return cmp.Or(u.broker.Err(), err)
	case <-u.broker.Failed():
		return u.broker.Err()
	}
}

// openParts opens the optional parts that need no broker, so that a mistake is refused before a data folder is made.
func (u *up) openParts(ctx context.Context, stack *lifecycle.Stack) (err error) {
	o := &u.o
	u.parts = process.StartParts(ctx, o.Process, stack, o.Dir)
	jobsource.OpenPaths(ctx, u.parts, stack, o.Jobs)
	u.workerParts = workers.OpenParts(ctx, u.parts, stack, o.Process.Settings, o.Commands)
	u.serverParts, err = serving.OpenParts(ctx, u.parts, stack, serving.Settings{HTTP: o.HTTP, Login: o.Login, Notices: o.Notices}, o.Process.Log)
	if err != nil {
		return err
	}
	return u.parts.Await(ctx)
}

// run starts the roles on the running broker, and waits until ctx ends or one of them fails. It then stops them, and closes the broker.
func (u *up) run(ctx context.Context) (err error) {
	stack := lifecycle.NewStack(u.o.Process.Log)
	defer func() { err = errors.Join(err, stack.Close(u.o.Drain+lifecycle.StopMargin)) }()
	stack.Push("broker", func(context.Context) error { return u.broker.Close() })
	if err := u.start(ctx, stack); err != nil {
		return lifecycle.IgnoreCanceled(ctx, err)
	}
	u.p.Started()
	if u.o.OnReady != nil {
		u.o.OnReady()
	}
	return u.p.Group.Wait(ctx)
}

// start connects the process to its broker, and starts all roles. If the data folder is marked passive, it only starts the server.
func (u *up) start(ctx context.Context, stack *lifecycle.Stack) (err error) {
	embedded.AnnounceSecret(stack, u.o.SecretFolders, u.broker, u.o.Process.Log)
	u.o.OnListen(u.broker.Addrs())
	clusters := u.firstClusters(ctx)
	u.p, err = process.Open(ctx, u.processOptions(), stack, u.parts, clusters)
	if err != nil {
		return err
	}
	embedded.Watch(ctx, u.p, u.broker, u.o.Dir)
	u.p.ReportParts(ctx)
	passive, err := u.p.Admin.Passive(ctx)
	if err != nil {
		return err
	}
	if passive {
		return u.startPassive(ctx)
	}
	if err := recovery.NoteReturn(ctx, u.o.Dir, u.p.Topics); err != nil {
		return err
	}
	return u.startActive(ctx, clusters)
}

// processOptions returns the options of the process, with the address and the login of the embedded broker, which are only
// known once that runs.
func (u *up) processOptions() process.Options {
	o := u.o.Process
	o.Kafka.Brokers = u.broker.Addrs()
	o.Kafka.SASL = kafka.SASL{Mechanism: broker.Mechanism, User: broker.User, Password: u.broker.Secret()}
	o.Kafka.FetchWait = process.EmbeddedFetchWait
	o.FindLogin = nil
	return o
}

// firstClusters returns the clusters whose topics and workers are set up at the start: those of --clusters, or else those in the
// job files, or else the default ones. It ignores job files that are broken or slow, because their source reports them later.
func (u *up) firstClusters(ctx context.Context) []string {
	if len(u.o.Clusters) > 0 {
		return u.o.Clusters
	}
	if len(u.o.Jobs) == 0 {
		return job.DefaultClusters()
	}
	read := func() (jobsource.Files, error) { return jobsource.ReadFiles(ctx, u.o.Depth, u.o.Jobs...) }
	files, err := blocking.Call(ctx, new(blocking.Guard), "", lifecycle.StartWait, read)
	if err != nil {
		return job.DefaultClusters()
	}
	set, err := jobfile.Parse(files.Read)
	if err != nil {
		return job.DefaultClusters()
	}
	return set.Clusters
}

// startPassive starts a belfry up whose data folder is marked passive, as it is after its jobs have moved to a Kafka. It says
// why no job runs, and only starts the server, so that people can still read the history.
func (u *up) startPassive(ctx context.Context) error {
	move, err := recovery.ReadMove(u.o.Dir)
	if err != nil {
		return err
	}
	var details []any
	switch {
	case move == nil:
		details = []any{"do", "belfry passive off " + diagnosis.Flags(u.broker.Addrs(), u.p.Names.Prefix) + ", and start it again"}
	case move.Done:
		details = []any{"moved_to", move.To}
	default:
		details = []any{"moving_to", move.To, "do", "stop it, and run belfry move again"}
	}
	u.p.Log.Warn("jobs are not running because this data folder is marked passive", details...)
	if u.o.HTTP.Addr == "" {
		return nil
	}
	return u.startServer(ctx, serving.Options{MaxConnections: resources.MaxConnections, Ensure: u.p.EnsureTopics, FolderMoved: move != nil})
}

// startActive starts everything that a belfry up normally runs: the scheduler, the listener for hosts, the workers, the source
// of job files, the server and the broker's cleaner. clusters get a worker even if they have no jobs yet.
func (u *up) startActive(ctx context.Context, clusters []string) error {
	o, p := &u.o, u.p
	jobsEnd, err := fetch.EndOffsets(ctx, p.Client, p.Names.Jobs())
	if err != nil {
		return err
	}
	used, err := jobs.Clusters(ctx, p.Topics)
	if err != nil {
		return err
	}
	launcher := workers.NewLauncher(p, u.workerParts)
	if err := launcher.IdentifyTraces(ctx); err != nil { // the scheduler's lines name traces too
		return err
	}
	awaitJobFiles := len(o.Jobs) > 0 && len(used) > 0 // without stored jobs, nothing can run with an old definition
	startScheduler(ctx, p, scheduler.Options{
		Lead: o.Lead, MaxQueuePartitions: o.MaxQueuePartitions, OnEvent: o.OnSchedule, InProcess: launcher.HasStarted,
		Machine: hostclock.ThisMachine(),
	}, awaitJobFiles)

	if err := launcher.OpenExecutors(ctx, true, o.Dir); err != nil {
		return err
	}
	clusters = slices.Compact(slices.Sorted(slices.Values(slices.Concat(clusters, used))))
	shares := resources.FitDescriptors(u.descriptorNeeds(clusters), p.Log)
	ownWorkers := workers.NewPerCluster(launcher, workers.PerClusterOptions{Clusters: o.Clusters, NoWorkers: o.NoWorkers, Worker: u.workerOptions(shares.Calls)})
	if err := hosts.Serve(ctx, p, o.Hosts, u.broker, ownWorkers, used); err != nil {
		return err
	}
	if o.Hosts.Listen != "" && o.HTTP.Addr == "" { // otherwise the server does it
		p.ExportHosts(ctx)
	}
	p.Stack.Push("workers", ownWorkers.Stop)
	if err := ownWorkers.Ensure(ctx, clusters); err != nil {
		return err
	}
	ownWorkers.WarnExcluded(used...)
	p.Group.Start(ctx, "clusters of new jobs", func(ctx context.Context) error { return ownWorkers.Follow(ctx, jobsEnd) })

	if len(o.Jobs) > 0 {
		p.Health.Add(p.Name).Observe(p.JobFiles.UnreadyUntilSettled(p.Name, time.Now()))
		p.WatchJobFiles(ctx, o.Jobs, o.Depth, ownWorkers.Ensure)
	}
	if o.HTTP.Addr == "" {
		serving.StartNotices(ctx, p, u.serverParts, embedded.ServerFolder(o.Dir), u.broker.LowOnSpace)
	} else if err := u.startServer(ctx, serving.Options{MaxConnections: shares.Connections, Ensure: ownWorkers.Ensure}); err != nil {
		return err
	}
	if o.Dir != "" {
		embedded.StartCleaner(ctx, p, u.broker, o.Dir, o.MaxSize, o.HTTP.Addr != "")
	}
	return nil
}

// descriptorNeeds returns what the workers of the clusters and the server ask of the limit of open files. Unless --clusters
// fixes the number of workers, it leaves room for the worker of one more cluster.
func (u *up) descriptorNeeds(clusters []string) resources.DescriptorNeeds {
	o := &u.o
	needs := resources.DescriptorNeeds{Commands: o.Slots + o.RetrySlots + o.HeavySlots, Calls: o.CallSlots, Serves: o.HTTP.Addr != ""}
	if !o.NoWorkers {
		needs.Workers = cmp.Or(len(o.Clusters), len(clusters)+1)
	}
	return needs
}

// workerOptions returns what the workers of all clusters have in common. callSlots is what the limit of open files
// leaves of --call-slots.
func (u *up) workerOptions(callSlots int) worker.Options {
	o := &u.o
	return worker.Options{
		Queues: []run.Queue{run.QueueRuns, run.QueueRetries},
		Slots:  o.Slots, RetrySlots: o.RetrySlots, HeavySlots: o.HeavySlots, CallSlots: callSlots,
		Limits: o.Limits, Labels: o.Labels, Drain: o.Drain, SlowWhenIdle: true,
		// The broker dies with the workers, so no keeper could send their last heartbeat. But whoever gets
		// the lock on the data folder knows that they are dead.
		ReportDeath: false, Successor: true,
		OnEvent: func(ev run.Event, r run.Run) {
			planned := r.NotBefore
			if r.FromTimer() { // a backlog of timers waits before it becomes runs
				planned = r.Due
			}
			u.bursts.Observe(&ev, planned)
			if o.OnRun != nil {
				o.OnRun(ev, r)
			}
		},
	}
}

// startServer starts the web interface and the API, and makes their URL known. It adds to o what is the same for an active and
// a passive belfry up. Without a data folder, the history is kept in a temporary one.
func (u *up) startServer(ctx context.Context, o serving.Options) error {
	o.Data = embedded.ServerFolder(u.o.Dir)
	if o.Data == "" {
		data, err := os.MkdirTemp("", "belfry-server-")
		if err != nil {
			return fmt.Errorf("creating a folder for the history: %w", err)
		}
		u.p.Stack.Push("folder of the history", func(context.Context) error { return os.RemoveAll(data) })
		o.Data = data
	}
	o.Key = embedded.SessionKey(u.broker.Secret())
	o.InUp, o.Local = true, &u.o.Who
	o.EndsAtStart, o.LowOnSpace, o.Burst = u.broker.EndsAtStart(), u.broker.LowOnSpace, u.bursts.Remaining
	server, err := serving.Start(ctx, u.p, u.serverParts, o)
	if err != nil {
		return err
	}
	u.publishURL(ctx, server, o.Key)
	return nil
}

// publishURL stores the server's URL for belfry open, and passes a login URL to OnServe. If another program has the port, it
// does so in the background once the server has it, because opening the URL would hand an admin's login code to that program.
func (u *up) publishURL(ctx context.Context, server *serving.Server, key []byte) {
	url := httpserver.WithHostName(server.URL())
	publish := func() {
		embedded.StoreURL(u.p, u.o.Dir, url)
		u.o.OnServe(auth.OneTimeURL(url, key, time.Now()))
	}
	select {
	case <-server.Listening():
		publish()
		return
	default:
	}
	embedded.RemoveURL(u.o.Dir)
	u.p.Group.Start(ctx, "wait for the web address", func(ctx context.Context) error {
		select {
		case <-server.Listening():
			publish()
		case <-ctx.Done():
		}
		<-ctx.Done() // returning earlier would end the process
		return nil
	})
}
