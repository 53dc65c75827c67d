package notify

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/blocking"
	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/text/terminal"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// Options are the settings of a Service. Name is the member that writes the
// results of notices. URL is that of the web interface; without it, notices have no links.
type Options struct {
	Name     string
	URL      string
	Data     string // the server's data folder
	Kafka    kafka.Options
	Names    topic.Names
	Settings Settings
	Output   OutputReader // without it, mail only has the end of an output
	// Deletions is like auditlog.ReadDeletions. It may be nil.
	Deletions func(ctx context.Context, due time.Time) (auditlog.Deletions, error)
	Registry  prometheus.Registerer
	Log       *slog.Logger
}

// Service delivers notices as a member of the servers' consumer group.
type Service struct {
	o       Options
	timing  timing
	metrics *metrics
	// mended gets a value when a target has changed or works again. The Monitor then resends the notices of open
	// incidents that were not delivered.
	mended chan struct{}
	// client is nil until the service joins the group.
	client    atomic.Pointer[kgo.Client]
	writer    *kafka.Writer // set before client
	reloading sync.Mutex
	reads     blocking.Guard
	// writeDenied says that Kafka's ACLs forbid writing to the topic of notices. A Monitor sets it.
	writeDenied atomic.Bool

	mu        sync.Mutex
	settings  *Settings
	fileError error
	outbox    map[string]*outbox
}

// Info describes a target without its address, which can be secret.
type Info struct {
	Name string `json:"name"`
	Kind Kind   `json:"kind"`
	Host string `json:"host"`
}

// New returns a service. Run starts it.
func New(o Options) *Service { return newService(o, defaultTiming()) }

func newService(o Options, p timing) *Service {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Registry == nil {
		o.Registry = prometheus.NewRegistry()
	}
	s := &Service{o: o, timing: p, outbox: map[string]*outbox{}, metrics: newMetrics(o.Registry, o.Settings.Names()), mended: make(chan struct{}, 1)}
	s.apply(&o.Settings)
	return s
}

// File returns the path of the file that defines the targets.
func (s *Service) File() string { return s.o.Settings.path }

// current returns the settings that are in use.
func (s *Service) current() *Settings {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.settings
}

// outboxOf returns the outbox of a target, or nil. A target that was removed from the settings keeps its outbox for
// maxAge.
func (s *Service) outboxOf(name string) *outbox {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.outbox[name]
}

// Names returns the names of the targets, sorted. s may be nil.
func (s *Service) Names() []string {
	if s == nil {
		return nil
	}
	return s.current().Names()
}

// Targets returns the targets in the order of their names.
func (s *Service) Targets() (all []Info) {
	settings := s.current()
	for _, name := range settings.Names() {
		info := Info{Name: name, Kind: settings.broken[name].kind}
		if t, works := settings.Targets[name]; works {
			info.Kind, info.Host = t.Kind, t.URL.Host
		}
		all = append(all, info)
	}
	return all
}

// report returns the state of each target, for belfry status and doctor. It returns nil if s is nil, or is still
// waiting for its file.
func (s *Service) report() *run.DeliveryReport {
	if s == nil || s.client.Load() == nil {
		return nil
	}
	r := &run.DeliveryReport{Server: s.o.Name, File: s.File(), Targets: map[string]string{}, WriteDenied: s.writeDenied.Load()}
	r.Member, _ = s.client.Load().GroupMetadata()
	s.mu.Lock()
	defer s.mu.Unlock()
	r.FileError = errorText(s.fileError)
	for name := range s.settings.Targets {
		r.Targets[name] = errorText(s.outbox[name].lastError())
	}
	for name, t := range s.settings.broken {
		r.Targets[name] = errorText(t.err)
	}
	return r
}

// errorText returns err as one short line for a report, or "" if it is nil.
func errorText(err error) string {
	const most = 1000
	if err == nil {
		return ""
	}
	return truncate(oneLine(terminal.Plain(err.Error())), most)
}

// NoTargetError means that the settings contain no such target.
type NoTargetError struct {
	Name  string
	File  string
	Known []string
}

func (e *NoTargetError) Error() string {
	if len(e.Known) == 0 {
		return fmt.Sprintf("there is no target %q; %s defines none", e.Name, e.File)
	}
	return fmt.Sprintf("there is no target %q; known targets: %s", e.Name, strings.Join(e.Known, ", "))
}

// Test sends a test notice to a target, once and immediately. It returns a
// NoTargetError or the error of the target. For PagerDuty, it opens and closes
// an incident.
func (s *Service) Test(ctx context.Context, name string) error {
	return s.AuditedTest(ctx, name, func() error { return nil })
}

// AuditedTest is like Test, and calls audit once the target is known. If that fails, nothing is sent.
func (s *Service) AuditedTest(ctx context.Context, name string, audit func() error) error {
	s.reload(ctx)
	if t, broken := s.current().broken[name]; broken {
		return t.err
	}
	b := s.outboxOf(name)
	if b == nil || b.missingFor(0) {
		return &NoTargetError{Name: name, File: filepath.Base(s.File()), Known: s.Names()}
	}
	if err := audit(); err != nil {
		return err
	}
	now := time.Now().UTC()
	incident := run.NoticeID("test", s.o.Name, name, now.Format(time.RFC3339Nano))
	n := run.Notice{
		Type: run.NoticeTold, ID: incident, Job: "belfry", At: now, By: s.o.Name, To: []string{name},
		When: run.WhenTest, Incident: incident,
	}
	resolve := n
	resolve.ID, resolve.When, resolve.Incident, resolve.Closes = run.NoticeID("test over", incident), job.WhenRecovered, "", []string{incident}
	notices := []run.Notice{n}
	if t, _ := b.route(); t.Kind == KindPagerDuty {
		notices = append(notices, resolve)
	}
	for _, n := range notices {
		if err := b.send(ctx, []*item{{notice: n}}); err != nil {
			return fmt.Errorf("target %s: %w", name, err)
		}
	}
	signal(b.retryNow)
	signal(s.mended)
	return nil
}

// Run delivers notices until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	for s.reload(ctx); s.waitsForFile(); s.reload(ctx) {
		if !clock.Tick(ctx, reloadInterval) {
			return nil
		}
	}
	d := &consumer{Service: s, partitions: map[int32]*partition{}, completed: map[string]bool{}}
	cl, err := s.o.Kafka.Client(
		kgo.ConsumerGroup(s.o.Names.NoticesGroup()), kgo.ConsumeTopics(s.o.Names.Notices()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.DisableAutoCommit(),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.Balancers(kgo.CooperativeStickyBalancer()),
		kgo.OnPartitionsRevoked(d.revoked), kgo.OnPartitionsLost(d.revoked), kgo.BlockRebalanceOnPoll(),
	)
	if err != nil {
		return fmt.Errorf("delivering notices: %w", err)
	}
	defer cl.Close()
	d.cl = cl
	s.writer, err = s.o.Kafka.NewWriter()
	if err != nil {
		return fmt.Errorf("delivering notices: %w", err)
	}
	defer s.writer.Close()
	s.client.Store(cl)
	defer d.writing.Wait()
	defer d.background.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	d.background.Go(func() {
		for clock.Tick(ctx, reloadInterval) {
			s.reload(ctx)
		}
	})
	for s.o.Settings.optional && len(s.Names()) == 0 && ctx.Err() == nil {
		clock.Tick(ctx, pollTimeout)
	}
	return d.consume(ctx)
}

// waitsForFile reports whether the service must stay out of the consumer group, because it has not read its file yet.
// In the group, it would get notices that it cannot deliver and another server could. If the file is optional and has
// an error, the service joins anyway, so that its report can name the error.
func (s *Service) waitsForFile() bool {
	if !s.current().unread {
		return false
	}
	return !s.o.Settings.optional || s.FileError() == nil
}

var errNoTarget error = &sendError{message: "no server has a target with this name; add it to the targets file"}
