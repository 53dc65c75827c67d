package notify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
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
	Registry prometheus.Registerer
	Log      *slog.Logger
}

// Service delivers notices as a member of the servers' consumer group.
type Service struct {
	o       Options
	sender  sender
	outbox  map[string]*outbox
	metrics *metrics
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
	s := &Service{o: o, sender: newSender(o.Settings, p.requestTimeout), outbox: map[string]*outbox{}, metrics: newMetrics(o.Registry, o.Settings.Names())}
	s.sender.refreshTokens = refreshTokens{o.Data, o.Log}
	for name, t := range o.Settings.Targets {
		s.outbox[name] = &outbox{
			target: t, origin: origin{prefix: o.Names.Prefix, url: o.URL}, sender: s.sender, metrics: s.metrics, timing: p,
			wake: make(chan struct{}, 1),
		}
	}
	return s
}

// Targets returns the targets in the order of their names.
func (s *Service) Targets() []Info {
	var all []Info
	for _, b := range s.outbox {
		all = append(all, Info{Name: b.target.Name, Kind: b.target.Kind, Host: b.target.URL.Host})
	}
	slices.SortFunc(all, func(a, b Info) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// NoTargetError means that the settings contain no such target.
type NoTargetError struct {
	Name  string
	Known []string
}

func (e *NoTargetError) Error() string {
	if len(e.Known) == 0 {
		return fmt.Sprintf("there is no target %q; the server's settings contain no targets", e.Name)
	}
	return fmt.Sprintf("there is no target %q; known targets: %s", e.Name, strings.Join(e.Known, ", "))
}

// Test sends a test notice to a target, once and immediately. It returns a
// NoTargetError or the error of the target. For PagerDuty, it opens and closes
// an incident.
func (s *Service) Test(ctx context.Context, name string) error {
	b := s.outbox[name]
	if b == nil {
		e := &NoTargetError{Name: name}
		for _, t := range s.Targets() {
			e.Known = append(e.Known, t.Name)
		}
		return e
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
	if b.target.Kind == KindPagerDuty {
		notices = append(notices, resolve)
	}
	for _, n := range notices {
		if err := b.send(ctx, []*item{{notice: n}}); err != nil {
			return fmt.Errorf("target %s: %w", name, err)
		}
	}
	return nil
}

// Run delivers notices until ctx ends.
func (s *Service) Run(ctx context.Context) error {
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
	d.cl = cl
	defer cl.Close()
	defer d.writing.Wait()
	var outboxes sync.WaitGroup
	defer outboxes.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	for _, b := range s.outbox {
		outboxes.Go(func() { b.run(ctx) })
	}
	return d.consume(ctx)
}

var errNoTarget = errors.New("no server has a target with this name; add it to their settings")
