package app

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/query"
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
	"github.com/belfry-cron/belfry/internal/server/auth"
	"github.com/belfry-cron/belfry/internal/server/notify"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

// UpOptions are the options for running everything in one process. The embedded
// broker replaces the brokers in Node.
type UpOptions struct {
	Node

	// Dir is the data folder of the embedded broker, and Listen its address.
	Dir, Listen string
	// MaxSize limits the bytes in Dir. If it is 0, the folder keeps the limit that it has.
	MaxSize int64

	Hosts HostsOptions

	// SecretFolders are where other commands of the same user look for the
	// broker's secret. Up uses the first one that is writable.
	SecretFolders []string

	// Jobs are the job files and folders whose jobs are kept current.
	Jobs  []string
	Depth Depth

	// Clusters are the clusters that get a worker. If it is empty, these are
	// the clusters in the job files and those with jobs.
	Clusters []string
	// NoWorkers denies every cluster its worker.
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
	HTTP HTTPOptions
	// Login is nil without single sign-on.
	Login *Login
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

	// provider and targets are set by openParts.
	provider *auth.Provider
	targets  *noticeTargets
}

// embeddedFetchWait spares an idle Up and its hosts most of their empty fetches. A fetch still returns with the
// first record, and there is no other broker to turn to if this one hangs.
const embeddedFetchWait = 2 * time.Second

// Up runs a broker, a scheduler, and a worker for each cluster until ctx ends.
// It stops the server first, then the workers, the scheduler and the broker, so
// that the scheduler still receives what the workers return and report.
//
// If the disk fails, Up returns at once, and the process must exit. The roles could record nothing
// while they stop, and the folder must stay locked for as long as a worker lives.
func Up(ctx context.Context, o UpOptions) error {
	early := &stack{log: o.Log}
	defer func() { _ = early.close(stopMargin) }() // these parts only read files
	if err := o.openParts(ctx, early); err != nil {
		return unlessEnded(ctx, err)
	}
	b, err := broker.Start(ctx, o.brokerOptions())
	if err != nil {
		return unlessEnded(ctx, err)
	}
	ended := make(chan error, 1)
	go func() { ended <- o.runOn(ctx, b) }()
	select {
	case err := <-ended:
		return cmp.Or(b.Err(), err)
	case <-b.Failed():
		return b.Err()
	}
}

// openParts opens the optional parts that need no broker, so that a mistake is refused before a data folder is made.
func (o *UpOptions) openParts(ctx context.Context, st *stack) (err error) {
	o.startParts(ctx, st, o.Dir)
	o.openJobPaths(ctx, st, o.Jobs)
	o.openWorkerParts(ctx, st, &o.Commands.Secrets)
	o.targets = o.openNotices(ctx, st, o.Notices)
	o.provider, err = o.openWebParts(ctx, st, &o.HTTP, o.Login)
	if err != nil {
		return err
	}
	return o.parts.await(ctx)
}

// runOn runs the roles on a broker, and closes it.
func (o *UpOptions) runOn(ctx context.Context, b *broker.Broker) (err error) {
	st := &stack{log: o.Log}
	defer func() { err = errors.Join(err, st.close(o.Drain+stopMargin)) }()

	st.push("broker", func(context.Context) error { return b.Close() })
	o.Kafka.Brokers = b.Addrs()
	// The broker dies with the workers, so no keeper could send their last heartbeat. But whoever gets
	// the lock on the data folder knows that they are dead.
	o.ReportDeath, o.successor = false, true
	o.Kafka.SASL = kafka.SASL{Mechanism: broker.Mechanism, User: broker.User, Password: b.Secret()}
	o.FindLogin = nil
	o.Kafka.FetchWait = embeddedFetchWait
	o.announce(st, b)
	o.OnListen(b.Addrs())

	clusters := o.firstClusters(ctx)
	n, err := o.open(ctx, st, clusters)
	if err != nil {
		return unlessEnded(ctx, err)
	}
	n.health.begin("broker").observe(func(now time.Time) []readiness.Reason {
		full, failing := b.WriteFailures()
		return readiness.Broker{Accepting: b.Accepting(), Full: full, Failing: failing}.Reasons(now)
	})
	n.lowOnSpace = b.LowOnSpace
	n.parts.open(ctx, st, diskPart(o.Dir, b))
	n.reportParts(ctx)
	switch passive, err := n.admin.Passive(ctx); {
	case err != nil:
		return unlessEnded(ctx, err)
	case passive:
		return unlessEnded(ctx, o.runPassive(ctx, n, b))
	}
	if err := recovery.NoteReturn(ctx, o.Dir, n.topics); err != nil {
		return unlessEnded(ctx, err)
	}
	return o.runActive(ctx, n, b, clusters)
}

// diskPart is down while the broker refuses output to save space.
func diskPart(dir string, b *broker.Broker) part {
	return part{partKind: kindOf(partDisk), try: func(context.Context, *roles) error {
		if b.LowOnSpace().IsZero() {
			return nil
		}
		return fmt.Errorf("the disk of %s is full. Delete other files there", dir)
	}}
}

// runActive starts the roles, and returns when ctx ends or one of them fails.
func (o *UpOptions) runActive(ctx context.Context, n *process, b *broker.Broker, clusters []string) error {
	after, err := fetch.EndOffsets(ctx, n.client, n.Names.Jobs())
	if err != nil {
		return unlessEnded(ctx, err)
	}
	used, err := n.topics.Clusters(ctx)
	if err != nil {
		return unlessEnded(ctx, err)
	}
	if err := n.identifyTraces(ctx, o.Commands); err != nil { // the scheduler's lines name traces too
		return unlessEnded(ctx, err)
	}
	so := SchedulerOptions{Lead: o.Lead, MaxQueuePartitions: o.MaxQueuePartitions, OnEvent: o.OnSchedule, inProcess: n.runsWorker}
	if len(used) > 0 { // without stored jobs, it need not wait for the files
		so.Jobs = o.Jobs
	}
	n.startScheduler(ctx, so)
	if err := n.openExecutors(ctx, o.Commands.Rules, o); err != nil {
		return unlessEnded(ctx, err)
	}
	clusters = slices.Compact(slices.Sorted(slices.Values(slices.Concat(clusters, used))))
	o.fitDescriptors(clusters)
	w := &upWorkers{n: n, o: *o, running: map[string]func(context.Context) error{}, warned: map[string]bool{}, ofHosts: map[string]bool{}, finish: map[string]chan struct{}{}}
	if err := o.serveHosts(ctx, n, b, w, used); err != nil {
		return unlessEnded(ctx, err)
	}
	n.stack.push("workers", w.stop)
	if err := w.ensure(ctx, clusters); err != nil {
		return unlessEnded(ctx, err)
	}
	w.warnExcluded(used...)
	n.roles.start(ctx, "clusters of new jobs", func(ctx context.Context) error { return w.follow(ctx, after) })
	if len(o.Jobs) > 0 {
		n.health.begin(n.Name).observe(n.awaitedJobFiles(time.Now()))
		n.watch(ctx, o.Jobs, o.Depth, w.ensure)
	}
	if o.HTTP.Addr != "" {
		if err := o.serve(ctx, n, b, w.ensure); err != nil {
			return unlessEnded(ctx, err)
		}
	} else {
		notices := n.deliver(ctx, o.targets, "", o.serverData(), nil)
		n.reportEnds(ctx, notices.Ends)
	}
	o.startCleaner(ctx, n, b)
	return o.wait(ctx, n)
}

// fitDescriptors lowers the call slots and the connections to what the limit of open files allows. Unless the
// options name the clusters, it leaves room for the worker of one more.
func (o *UpOptions) fitDescriptors(clusters []string) {
	needs := descriptorNeeds{workers: cmp.Or(len(o.Clusters), len(clusters)+1), serves: o.HTTP.Addr != ""}
	if o.NoWorkers {
		needs.workers = 0
	}
	needs.commands, needs.calls = o.Slots+o.RetrySlots+o.HeavySlots, o.CallSlots
	shares := affordable(needs, o.Log)
	o.CallSlots, o.HTTP.connections = shares.calls, shares.connections
}

// wait reports that the roles have started, and returns when ctx ends or one of them fails.
func (o *UpOptions) wait(ctx context.Context, n *process) error {
	n.started()
	if o.OnReady != nil {
		o.OnReady()
	}
	return n.roles.wait(ctx)
}

// serverFolder is the folder of the history within the data folder.
const serverFolder = "server"

// startCleaner starts the broker's cleaner. The server, if there is one, must be running.
func (o *UpOptions) startCleaner(ctx context.Context, n *process, b *broker.Broker) {
	if o.Dir == "" {
		return
	}
	r := readers{kafka: n.Kafka, admin: kadm.NewClient(n.client), names: n.Names}
	if o.HTTP.Addr != "" {
		r.history = filepath.Join(o.Dir, serverFolder, "history.db")
	}
	n.roles.start(ctx, "cleaner", func(ctx context.Context) error {
		return b.RunCleaner(ctx, broker.CleanerOptions{MaxSize: o.MaxSize, Beside: filepath.Join(o.Dir, serverFolder), Positions: r.positions})
	})
}

// addressFile is the file in the data folder that contains the URL of the web
// interface.
const addressFile = "http"

// serve starts the web interface and the API. The session key is derived from
// the broker's secret, which everybody who can read the data folder knows.
func (o *UpOptions) serve(ctx context.Context, n *process, b *broker.Broker, ensure func(context.Context, []string) error) error {
	key, data := upKey(b.Secret()), o.serverData()
	if o.Dir == "" { // everything is in memory except the history
		var err error
		if data, err = os.MkdirTemp("", "belfry-server-"); err != nil {
			return fmt.Errorf("creating a folder for the history: %w", err)
		}
		n.stack.push("folder of the history", func(context.Context) error { return os.RemoveAll(data) })
	}
	listening := make(chan struct{})
	url, err := n.startServer(ctx, serving{
		HTTPOptions: o.HTTP, data: data, key: key, provider: o.provider, local: &o.Who, targets: o.targets,
		ensure: ensure, endsAtStart: b.EndsAtStart(), inUp: true, listening: listening,
	})
	if err != nil {
		return err
	}
	url = withHostName(url)
	publish := func() {
		o.storeAddress(n, url)
		o.OnServe(auth.OneTimeURL(url, key, time.Now()))
	}
	select {
	case <-listening:
		publish()
	default:
		o.publishLater(ctx, n, listening, publish)
	}
	return nil
}

// storeAddress tells `belfry open` the URL of the web interface, until the process stops.
func (o *UpOptions) storeAddress(n *process, url string) {
	if o.Dir == "" {
		return
	}
	path := filepath.Join(o.Dir, addressFile)
	if err := os.WriteFile(path, []byte(url+"\n"), 0o600); err != nil {
		o.Log.Warn("cannot store the address of the web interface, so belfry open does not work", "error", err)
		return
	}
	n.stack.push("address of the pages", func(context.Context) error { return os.Remove(path) })
}

// publishLater is called if another program has the port. Until that ends there must be no URL, because
// opening it would hand an admin's login code to that program.
func (o *UpOptions) publishLater(ctx context.Context, n *process, listening <-chan struct{}, publish func()) {
	if o.Dir != "" {
		_ = os.Remove(filepath.Join(o.Dir, addressFile)) // a process that was killed has left it
	}
	n.roles.start(ctx, "wait for the web address", func(ctx context.Context) error {
		select {
		case <-listening:
			publish()
		case <-ctx.Done():
		}
		<-ctx.Done()
		return nil
	})
}

// serverData returns the server's data folder, or "" if everything is in memory.
func (o *UpOptions) serverData() string {
	if o.Dir == "" {
		return ""
	}
	return filepath.Join(o.Dir, serverFolder)
}

// upKey derives the session key from the broker's secret.
func upKey(secret string) []byte {
	sum := sha256.Sum256([]byte("belfry pages " + secret))
	return sum[:]
}

// OpenUp returns a one-time URL of the web interface of the Up that uses the
// folder.
func OpenUp(dir string) (string, error) {
	url, err := os.ReadFile(filepath.Join(dir, addressFile))
	if err != nil {
		return "", fmt.Errorf("looking for a \"belfry up\" that runs in %s: %w", dir, err)
	}
	secret, err := os.ReadFile(broker.SecretIn(dir))
	if err != nil {
		return "", fmt.Errorf("reading the secret of the broker: %w", err)
	}
	return auth.OneTimeURL(strings.TrimSpace(string(url)), upKey(strings.TrimSpace(string(secret))), time.Now()), nil
}

// announce stores where other commands of this user find the broker's secret.
// If that fails, users must pass the secret themselves.
func (o *UpOptions) announce(st *stack, b *broker.Broker) {
	for _, addr := range b.Addrs() {
		err := announce(st, o.SecretFolders, addr, b.SecretFile())
		if err != nil {
			o.Log.Warn("other belfry commands cannot find the broker's password automatically. Pass it with --sasl-password-file", "error", err, "sasl_mechanism", broker.Mechanism,
				"sasl_user", broker.User, "sasl_password_file", b.SecretFile())
		}
	}
}

// EmbeddedSASL returns the credentials for the embedded broker at addr, if its
// secret can be found through one of the folders. Otherwise it returns the zero
// value.
func EmbeddedSASL(folders []string, addr string) kafka.SASL {
	// The folders are below HOME and TMPDIR, which a role does not need otherwise.
	path, err := blocking.Call(context.Background(), new(blocking.Guard), addr, fileWait, func() (string, error) {
		if path, ok := broker.SecretFile(folders, addr); ok {
			return path, nil
		}
		return "", fs.ErrNotExist
	})
	if err != nil {
		return kafka.SASL{}
	}
	return kafka.SASL{Mechanism: broker.Mechanism, User: broker.User, PasswordFile: path}
}

// firstClusters returns the clusters in the options, or else those in the job
// files. It ignores files that cannot be read in time, because the source reports them.
func (o *UpOptions) firstClusters(ctx context.Context) []string {
	if len(o.Clusters) > 0 {
		return o.Clusters
	}
	if len(o.Jobs) > 0 {
		files, err := blocking.Call(ctx, new(blocking.Guard), "", coreWait, func() (Files, error) { return ReadFiles(ctx, o.Depth, o.Jobs...) })
		if err == nil {
			if set, err := jobfile.Parse(files.Read); err == nil {
				return set.Clusters
			}
		}
	}
	return job.DefaultClusters()
}

// upWorkers contains the workers of an Up, one per cluster.
type upWorkers struct {
	n *process
	o UpOptions

	mu      sync.Mutex
	running map[string]func(context.Context) error // functions that stop the workers
	stopped bool
	ofHosts map[string]bool // the clusters that are left to hosts
	// finish has a channel for each worker that has not stopped. It is closed when the cluster is left to hosts.
	finish map[string]chan struct{}

	warned map[string]bool // by cluster; only follow uses it after the start
}

// excluded reports whether the options deny a cluster its worker.
func (w *upWorkers) excluded(cluster string) bool {
	if len(w.o.Clusters) > 0 {
		return !slices.Contains(w.o.Clusters, cluster)
	}
	return w.o.NoWorkers
}

// warnExcluded warns once of each cluster that has jobs and is missing from the list of clusters.
func (w *upWorkers) warnExcluded(clusters ...string) {
	for _, c := range clusters {
		if w.excluded(c) && !w.warned[c] && !w.o.NoWorkers {
			w.warned[c] = true
			w.n.Log.Warn("not starting a worker for this cluster because it is not in --clusters. Its jobs wait for another worker", "cluster", c)
		}
	}
}

// ensure creates the topics of new clusters and starts a worker for each,
// unless the options exclude it.
func (w *upWorkers) ensure(ctx context.Context, clusters []string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	fresh := slices.DeleteFunc(slices.Clone(clusters), func(c string) bool { return w.running[c] != nil })
	if len(fresh) == 0 || w.stopped {
		return nil
	}
	if err := w.n.ensure(ctx, fresh); err != nil {
		return err
	}
	for _, c := range fresh {
		name := w.n.Name + "-" + c
		onlyOnHosts := w.ofHosts[c] && !w.hasKeptCommands(ctx, name)
		if w.excluded(c) || onlyOnHosts {
			w.running[c] = func(context.Context) error { return nil }
			continue
		}
		wo := WorkerOptions{
			Cluster: c, Queues: []run.Queue{run.QueueRuns, run.QueueRetries},
			Slots: w.o.Slots, RetrySlots: w.o.RetrySlots, HeavySlots: w.o.HeavySlots, CallSlots: w.o.CallSlots,
			Limits: w.o.Limits, Labels: w.o.Labels, Drain: w.o.Drain, Commands: w.o.Commands, slowWhenIdle: true,
			OnEvent: func(ev run.Event, r run.Run) {
				w.n.bursts.observe(&ev, r.NotBefore)
				if w.o.OnRun != nil {
					w.o.OnRun(ev, r)
				}
			},
		}
		wo.leftToHosts = func() bool { return w.leftToHosts(c) }
		wo.Name = name
		w.finish[c] = make(chan struct{})
		wo.finish, wo.finished = w.finish[c], func() { go w.stopFinished(c) }
		if w.ofHosts[c] {
			close(w.finish[c])
		}
		w.running[c] = w.n.runWorker(ctx, wo)
	}
	return nil
}

// untilFollowing is the pause after following the jobs has failed.
const untilFollowing = time.Second

// follow starts workers for the clusters of jobs that others apply. after
// contains the offsets behind the known jobs.
func (w *upWorkers) follow(ctx context.Context, after map[int32]int64) error {
	for {
		err := w.followJobs(ctx, after)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		w.n.Log.Warn("cannot watch for job changes; retrying", "error", err)
		if fetch.OffsetsInvalid(err) {
			after = nil
		}
		select {
		case <-ctx.Done():
		case <-time.After(untilFollowing):
		}
	}
}

func (w *upWorkers) followJobs(ctx context.Context, after map[int32]int64) error {
	checked := map[string]bool{} // the clusters that a readable job has named
	return fetch.Follow(ctx, w.n.Kafka, w.n.Names.Jobs(), after, fetch.ReadCommitted, func(r *kgo.Record) error {
		if r.Value == nil {
			return nil // the job was deleted
		}
		cluster, err := query.ClusterOf(r.Value, checked)
		if err == nil {
			w.warnExcluded(cluster)
			err = w.ensure(ctx, []string{cluster})
		}
		if kafka.Classify(err) != kafka.ClassOther {
			return err // nil, or worth another try
		}
		w.n.Log.Warn("cannot start a worker for a job's cluster, so the job does not run", "job", string(r.Key), "error", err)
		return nil
	})
}

// stop stops all workers at the same time.
func (w *upWorkers) stop(limit context.Context) error {
	w.mu.Lock()
	w.stopped = true
	w.mu.Unlock()
	var all sync.WaitGroup
	failed := make(chan error, len(w.running))
	for _, stop := range w.running {
		all.Go(func() { failed <- stop(limit) })
	}
	all.Wait()
	close(failed)
	var errs []error
	for err := range failed {
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
