package process

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/hosts"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/app/exporter"
	"github.com/belfry-cron/belfry/internal/app/httpserver"
	"github.com/belfry-cron/belfry/internal/app/jobsource"
	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

// EmbeddedFetchWait is how long the embedded broker may hold an empty fetch. The long wait spares an idle belfry up and
// its hosts most of their requests. A fetch still returns with the first record, and there is no other broker to turn to
// if this one hangs.
const EmbeddedFetchWait = 2 * time.Second

// Process is a process that is connected to Kafka, with what its roles share. Its fields do not change after Open.
type Process struct {
	Options Options
	// Name, Names, Log and Registry are those of Options, which nearly everything needs.
	Name     string
	Names    topic.Names
	Log      *slog.Logger
	Registry *prometheus.Registry

	// Kafka is for the clients of the roles. Unlike Options.Kafka, it has the address and the login that have worked,
	// and the metrics.
	Kafka  kafka.Options
	Client *kgo.Client
	Writer *kafka.Writer // writes with Client
	Admin  *topicadmin.Admin
	Topics *scan.Topics

	Stack *lifecycle.Stack
	// Group runs the roles and their helpers, and stops them with Stack.
	Group  *lifecycle.Group
	Parts  *lifecycle.Parts
	Health *lifecycle.Health
	// MetricsMux has the routes of the metrics address. It is unused if there is none.
	MetricsMux *http.ServeMux
	// JobFiles says whether the files of --jobs are applied. It stays empty in a process without them.
	JobFiles *jobsource.Status

	// startup keeps the process unready until all roles have been started.
	startup *lifecycle.Check
}

// StartParts is the first step of every role. It returns the set of optional parts, with the one that watches the log.
// folder is the data or state folder, which remembers the settings that have worked.
func StartParts(ctx context.Context, o Options, stack *lifecycle.Stack, folder string) *lifecycle.Parts {
	parts := lifecycle.NewParts(ctx, o.Name, folder, o.Log)
	if o.LogProblem != nil {
		parts.Open(ctx, stack, lifecycle.Part{Name: lifecycle.PartLog, Try: func(context.Context, *lifecycle.Group) lifecycle.Result {
			return lifecycle.Result{Err: o.LogProblem(), Cause: lifecycle.Outage}
		}})
	}
	return parts
}

// Open prepares a process for its roles. It serves the metrics address, waits for the optional parts that are open so far,
// connects to Kafka, and creates the missing topics of the clusters if the options allow that. What it opens is closed by stack.
func Open(ctx context.Context, o Options, stack *lifecycle.Stack, parts *lifecycle.Parts, clusters []string) (*Process, error) {
	p := &Process{
		Options: o, Name: o.Name, Names: o.Names, Log: o.Log, Registry: o.Registry, Kafka: o.Kafka,
		Stack: stack, Group: parts.NewGroup(stack), Parts: parts, Health: &lifecycle.Health{},
		MetricsMux: http.NewServeMux(), JobFiles: &jobsource.Status{},
	}
	p.Kafka.Metrics = kafka.NewMetrics(o.Registry)
	p.Kafka.DialLimiter = new(kafka.DialLimiter)
	p.Kafka.Refusals = new(kafka.Refusals)
	p.registerMetrics()
	p.addChecks()
	p.openSideAddresses(ctx)
	if err := parts.Await(ctx); err != nil {
		return nil, err
	}
	if err := p.connect(ctx); err != nil {
		return nil, err
	}
	if err := p.openTopics(ctx, clusters); err != nil {
		return nil, err
	}
	if p.isBrokerEmbedded(ctx) {
		p.Kafka.FetchWait = EmbeddedFetchWait
	}
	parts.Worked().StartSaving(ctx)
	return p, nil
}

// Started notes that all roles have been started. From then on, /readyz depends only on what they report.
func (p *Process) Started() { p.Health.Remove(p.startup) }

// OpenPart starts to try an optional part in the background. The part stops with the process, in the reverse order of starts.
func (p *Process) OpenPart(ctx context.Context, part lifecycle.Part) *lifecycle.PartState {
	return p.Parts.Open(ctx, p.Stack, part)
}

// addChecks adds the conditions for /readyz that all roles have: the start is complete, Kafka does not refuse the
// process's writes, and each optional part has been tried.
func (p *Process) addChecks() {
	refusals := p.Kafka.Refusals
	p.startup = p.Health.Add(p.Name)
	p.Health.Add(p.Name).Observe(func(now time.Time) []readiness.Reason {
		return readiness.Writes{Name: p.Name, Refusals: refusals.List()}.Reasons(now)
	})
	p.Health.Add(p.Name).Observe(p.Parts.Reasons)
}

// registerMetrics registers the metrics about the process itself, which all roles have.
func (p *Process) registerMetrics() {
	exporter.RegisterProcess(p.Registry, exporter.Process{
		Version: p.Options.Version, Zones: p.Options.Zones, Crashed: p.Options.Crashed,
		Readiness: p.Health.Status, PartsDown: p.partGauges, MaxParts: lifecycle.PartKinds(),
		CertificateEnd: p.Options.Kafka.TLS.CertificateExpiry,
	})
}

// partGauges returns the values of belfry_part_down. The part for job files only checks that their paths exist, so
// this also counts it as down if what is in them cannot be read.
func (p *Process) partGauges() map[string]float64 {
	values := p.Parts.Gauges()
	if problem := p.JobFiles.Problem(); problem != nil && problem.Reason == member.FilesUnreadable {
		values[lifecycle.PartJobFiles] = 1
	}
	return values
}

// openSideAddresses serves the metrics and the profiles, if the options give them addresses. It comes before the
// connection to Kafka, so that the health checks answer while the process waits for a broker.
func (p *Process) openSideAddresses(ctx context.Context) {
	if addr := p.Options.MetricsAddr; addr != "" {
		p.MetricsMux.Handle("GET /metrics", exporter.Handler(p.Registry))
		httpserver.HandleHealth(p.MetricsMux, p.Health)
		p.OpenPart(ctx, httpserver.MetricsPart(addr, p.Name, p.MetricsMux, p.Log))
	}
	if addr := p.Options.PprofAddr; addr != "" {
		p.OpenPart(ctx, httpserver.ProfilesPart(addr, p.Name, p.Log))
	}
}

// connect waits for a broker, and creates the client that the process shares. It fails if Kafka lacks a feature that
// Belfry needs.
func (p *Process) connect(ctx context.Context) error {
	if err := p.awaitBroker(ctx); err != nil {
		return err
	}
	client, err := p.Kafka.Client()
	if err != nil {
		return err
	}
	p.Stack.Push("Kafka client", func(context.Context) error { client.Close(); return nil })
	if err := kafka.CheckFeatures(ctx, client); err != nil {
		return err
	}
	p.Client = client
	p.Admin = topicadmin.NewAdmin(client, p.Names)
	p.Writer = p.Kafka.Writer(client)
	return nil
}

// isBrokerEmbedded reports whether the Kafka is that of a belfry up, perhaps on another machine. Clients of that broker
// can fetch less often.
func (p *Process) isBrokerEmbedded(ctx context.Context) bool {
	about, err := kadm.NewClient(p.Client).BrokerMetadata(ctx)
	return err == nil && about.Cluster == disk.ClusterID && len(about.Brokers) == 1
}

// ExportHosts registers the metric for the expiry of join files. It keeps the metric up to date only if the process
// has an address at which to scrape it.
func (p *Process) ExportHosts(ctx context.Context) {
	metrics := exporter.NewHosts(p.Registry)
	if p.Options.MetricsAddr != "" {
		p.Group.Start(ctx, "metrics of hosts", func(ctx context.Context) error {
			return metrics.Run(ctx, func(ctx context.Context) (host.Registry, error) {
				return hosts.Read(ctx, p.Topics)
			}, p.Log)
		})
	}
}

// WatchJobFiles applies the job files at paths, and each later change to them, until the process stops. prepare gets the
// clusters in the files before their jobs are written, and must create their topics.
func (p *Process) WatchJobFiles(ctx context.Context, paths []string, depth jobsource.Depth, prepare func(context.Context, []string) error) {
	source := jobsource.NewSource(jobsource.Options{
		Paths: paths, Depth: depth, By: p.Name, Topics: p.Topics, Prepare: prepare,
		Status: p.JobFiles, Registry: p.Registry, Log: p.Log,
	})
	p.Group.Start(ctx, "job files", source.Run)
}
