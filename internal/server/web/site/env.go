package site

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/server/auth"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/ingest"
	"github.com/belfry-cron/belfry/internal/server/notify"
	"github.com/belfry-cron/belfry/internal/server/web/forecast"
	"github.com/belfry-cron/belfry/internal/server/web/static"
)

// Options are the parts that the pages use.
type Options struct {
	// Reader answers the common questions; in a server it is the history.
	Reader admin.Reader
	// History answers searches and statistics.
	History *history.DB
	// Ingester reports changes. Without it, pages are not live and do not say whether
	// history is up to date.
	Ingester *ingest.Ingester
	// Writer returns the writer of a principal. Without it, pages have no buttons.
	Writer func(access.Principal) admin.Writer
	// Hosts adds and removes hosts, and checks what the editor would save. Without it, the pages only list hosts.
	Hosts *direct.Writers
	// TimerWarning says what an edit would do to pending timers. It may be nil.
	TimerWarning func(ctx context.Context, before, after job.Job) string
	// Notices delivers notices. Without it, no target can be tested.
	Notices *notify.Service
	// Direct reads the whole output of runs, and the state of Kafka. Without it,
	// pages show neither.
	Direct *direct.Reader
	// Installation goes into the IDs of traces. Without it, pages do not show them.
	Installation string
	// Auth says which ways to log in the login page offers.
	Auth *auth.Authenticator
	// DecisionWait is how long an action waits for its effect. The default is 5 seconds.
	DecisionWait time.Duration
	// Now returns the time: time.Now, if nil.
	Now func() time.Time
	Log *slog.Logger // nil discards
}

// Env is what all pages are made with: the sources of their data, and the templates.
type Env struct {
	Options
	Forecasts *forecast.Source
	Assets    static.Files

	templates pageSet
	sent      sentForms

	mu    sync.Mutex
	zones map[string]*time.Location
}

// New returns an Env with these templates. An error means that the embedded files are broken.
func New(o Options, t Templates) (*Env, error) {
	if o.Now == nil {
		o.Now = time.Now
	}
	o.DecisionWait = cmp.Or(o.DecisionWait, 5*time.Second)
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	s := &Env{Options: o, zones: map[string]*time.Location{}}
	// A server spends at most a tenth of its time on keeping forecasts current.
	s.Forecasts = &forecast.Source{History: o.History, Direct: o.Direct, Now: o.Now, Reuse: 10}
	var err error
	s.Assets, err = static.Load()
	if err != nil {
		return nil, err
	}
	s.templates, err = newPages(s.Assets, t)
	return s, err
}

// Client returns the client for Kafka, which principals with a scope need if there is an Ingester.
func (s *Env) Client() *kgo.Client {
	if s.Direct == nil {
		return nil
	}
	return s.Direct.Topics.Client
}

// WriterOf returns the reader's writer, whose changes are marked as coming from the pages.
func (s *Env) WriterOf(rd Reader) admin.Writer { return s.Writer(rd.Author()) }
