package app

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/query"
	"github.com/belfry-cron/belfry/internal/blocking"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/acl"
	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// stopMargin is how long stopping may take in addition to a worker's drain
// time.
const stopMargin = 30 * time.Second

// Node contains what every role needs.
type Node struct {
	// Name is the member's name. It must be unique among running members and
	// the same after a restart. Host, Version and Zones, the version of the
	// time zone data, are shown to people.
	Name, Host, Version, Zones string

	// Keeper is the command line that starts this program as a keeper. If it is
	// empty, workers have no keeper.
	Keeper []string
	// Shim is the command line that starts it as a shim. If it is empty, no command
	// outlives its worker.
	Shim []string

	// ReportDeath has the keeper tell schedulers if a worker dies.
	ReportDeath bool
	// successor says that the last process under this name is known to be dead.
	successor bool

	// Drivers are the executors that the program has, and Settings is
	// what the flags say to them.
	Drivers  executor.Drivers
	Settings executor.Settings

	// Join is the join file from which a worker has its Kafka, or nil.
	Join *host.File

	Kafka kafka.Options
	// FindLogin returns Kafka.SASL anew while the process waits for a broker. It may be nil.
	FindLogin func() kafka.SASL
	// Wait is how long to wait for a broker at startup.
	Wait  time.Duration
	Names topic.Names

	// CreateTopics allows creating missing topics. Shards is the number of
	// shards; 0 means the existing number, or else the default.
	CreateTopics bool
	Shards       int32

	// HistoryRetention is how long a server's history keeps runs; 0 means the
	// default of package history.
	HistoryRetention time.Duration

	// MetricsAddr is the address of /metrics, /healthz and /readyz, or empty.
	MetricsAddr string
	// PprofAddr is the address of Go's profiles, or empty.
	PprofAddr string
	Registry  *prometheus.Registry
	Log       *slog.Logger
	// Crashed is when the process before this one crashed, zero if it did not.
	Crashed time.Time
	// LogProblem returns why the lines of Log do not reach their reader, or nil. It may be nil itself.
	LogProblem func() error
	// StateDir is a folder of this machine that outlasts a reboot, or empty. A worker records its restarts there,
	// and the machine of its join file. Schedulers and workers record which settings have worked.
	StateDir string

	// parts is set by startParts.
	parts *parts
}

// process is a node with its connections.
type process struct {
	Node
	stack  *stack
	roles  *roles
	health *health
	// metricsMux serves the metrics address. It is unused if there is none.
	metricsMux *http.ServeMux
	// startup counts as starting until all roles have been started.
	startup *component
	client  *kgo.Client
	writer  *kafka.Writer // writes with client
	admin   *topicadmin.Admin
	acls    *acl.Admin
	topics  *query.Topics
	// lowOnSpace is broker.Broker.LowOnSpace in belfry up, and otherwise nil.
	lowOnSpace func() time.Time
	// executors are shared by the workers of this process.
	executors executor.Table
	bursts    burstDetector
	workers   sync.Map // the names of those that were started
	// lockedOut says that the worker can no longer use its topics.
	lockedOut atomic.Bool
	// jobFiles is what the source reports and the scheduler's heartbeats carry.
	jobFiles atomic.Pointer[member.JobFiles]
	// filesSettled is when the source last read job files that it has applied, or has failed to. It is nil at first.
	filesSettled atomic.Pointer[time.Time]
	// folderMoved says that the jobs have left the data folder of this Up.
	folderMoved bool
}

// startParts must be called before the first optional part is opened. folder is the data or state folder.
func (o *Node) startParts(ctx context.Context, st *stack, folder string) {
	o.parts = newParts(ctx, o.Name, folder, o.Log)
	if problem := o.LogProblem; problem != nil {
		o.parts.open(ctx, st, part{partKind: kindOf(partLog), try: func(context.Context, *roles) error { return problem() }})
	}
}

// open connects to Kafka, checks that Kafka has the necessary features, and
// creates missing topics of the clusters if allowed. It pushes what it opens
// onto the stack.
func (o Node) open(ctx context.Context, st *stack, clusters []string) (*process, error) {
	o.Kafka.Metrics, o.Kafka.DialLimiter = kafka.NewMetrics(o.Registry), new(kafka.DialLimiter)
	o.Kafka.Refusals = new(kafka.Refusals)
	n := &process{Node: o, stack: st, roles: &roles{stack: st, failed: o.parts.refused}, health: &health{}}
	n.registerMetrics()
	n.startup = n.health.begin(o.Name)
	n.health.begin(o.Name).observe(func(now time.Time) []readiness.Reason {
		return readiness.Writes{Name: o.Name, Refusals: o.Kafka.Refusals.List()}.Reasons(now)
	})
	n.health.begin(o.Name).observe(n.parts.reasons)
	n.serveMetrics(ctx)
	n.servePprof(ctx)
	if err := n.parts.await(ctx); err != nil {
		return nil, err
	}
	if err := o.await(ctx); err != nil {
		return nil, err
	}
	n.Kafka = o.Kafka
	client, err := o.Kafka.Client()
	if err != nil {
		return nil, err
	}
	st.push("Kafka client", func(context.Context) error { client.Close(); return nil })
	if err := kafka.CheckFeatures(ctx, client); err != nil {
		return nil, err
	}
	if about, err := kadm.NewClient(client).BrokerMetadata(ctx); err == nil && about.Cluster == disk.ClusterID && len(about.Brokers) == 1 {
		n.Kafka.FetchWait = embeddedFetchWait
	}
	n.client, n.admin = client, topicadmin.NewAdmin(client, o.Names)
	n.writer = o.Kafka.Writer(client)
	n.acls = acl.NewAdmin(client, o.Names)
	if err := n.refuseCopy(ctx); err != nil {
		return nil, err
	}
	if err := n.ensure(ctx, clusters); err != nil {
		return nil, err
	}
	shards, err := n.admin.Shards(ctx)
	if err != nil {
		return nil, fmt.Errorf("looking for the topics: %w", err)
	}
	if o.Join == nil { // a host may not ask
		n.checkSettings(ctx, clusters)
	}
	n.topics = &query.Topics{Kafka: o.Kafka, Client: client, Writer: n.writer, Names: o.Names, Shards: shards}
	n.parts.worked.startSaving(ctx)
	return n, nil
}

// started is called when all roles have been started. From then on, each of
// them reports its own state.
func (n *process) started() { n.health.end(n.startup) }

// ensure creates missing topics of the clusters, if allowed.
func (n *process) ensure(ctx context.Context, clusters []string) error {
	if !n.CreateTopics {
		return nil
	}
	made, err := n.admin.EnsureTopics(ctx, clusters, n.Shards, topicadmin.EnsureOptions{SkipHidden: true, Warn: n.warnSetting})
	if err != nil {
		return fmt.Errorf("creating the topics: %w", err)
	}
	if len(made) > 0 {
		n.Log.Info("topics created", "count", len(made))
		n.Log.Debug("topics created", "names", made)
	}
	return nil
}

// settingsWait is how long the check of the topics' settings may delay the start.
const settingsWait = 3 * time.Second

// checkSettings logs unsafe settings of topics, which an administrator may have made. The
// member starts nevertheless, since stopping it would not save a record.
func (n *process) checkSettings(ctx context.Context, clusters []string) {
	ctx, cancel := context.WithTimeout(ctx, settingsWait)
	defer cancel()
	if err := n.admin.CheckSettings(ctx, clusters, n.warnSetting); errors.Is(err, topicadmin.ErrCleanupPolicy) {
		n.Log.Error("a topic is misconfigured: Kafka will delete records that Belfry needs", "error", err)
	} else if err != nil { // the minimum rights do not include it
		n.Log.Debug("the settings of the topics were not checked", "error", err)
	}
}

func (n *process) warnSetting(text string) {
	n.Log.Warn("a topic does not have the recommended setting", "what", text)
}

// watch starts a source for the job files at paths. It calls prepare with the
// clusters in the files before it writes their jobs.
func (n *process) watch(ctx context.Context, paths []string, depth Depth, prepare func(context.Context, []string) error) {
	s := &source{
		paths: paths, depth: depth, by: n.Name, topics: n.topics, prepare: prepare,
		log: n.Log, metrics: newSourceMetrics(n.Registry), status: &n.jobFiles, settled: &n.filesSettled,
	}
	n.roles.start(ctx, "job files", s.run)
}

// openJobPaths refuses a path of --jobs that has never existed. The source reports a path that has gone since.
func (o *Node) openJobPaths(ctx context.Context, st *stack, paths []string) {
	ps := o.parts
	for _, path := range paths {
		ps.open(ctx, st, part{partKind: kindOf(partJobFiles), setting: absolutePaths(path), usage: true, try: func(ctx context.Context, _ *roles) error {
			_, err := blocking.Call(ctx, &ps.files, path, fileWait, func() (os.FileInfo, error) { return os.Stat(path) })
			if err != nil {
				return alreadyReported(fmt.Errorf("--jobs: %w", err))
			}
			return nil
		}})
	}
}

// awaitedJobFiles keeps an Up unready until it has applied its job files, or has reported why it cannot.
// A script that waits for /readyz may run one of their jobs next.
func (n *process) awaitedJobFiles(since time.Time) func(time.Time) []readiness.Reason {
	return func(time.Time) []readiness.Reason {
		if n.filesSettled.Load() != nil {
			return nil
		}
		return []readiness.Reason{{Code: readiness.Starting, Of: n.Name, Detail: "applying the job files", Since: since.UTC()}}
	}
}
