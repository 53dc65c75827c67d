package cmdutil

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/client"
	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/topics"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
)

// BackendFlags contains the settings of commands that can use either Kafka or a
// server.
type BackendFlags struct {
	Connection
	Server    string `group:"server" placeholder:"URL" env:"BELFRY_SERVER" help:"Use this server instead of Kafka, such as https://belfry.example.org."`
	Token     string `group:"server" hidden:"" env:"BELFRY_TOKEN" help:"Token for the server; a variable or a file is safer."`
	TokenFile string `group:"server" name:"token-file" placeholder:"FILE" predictor:"file" env:"BELFRY_TOKEN_FILE" help:"File with a token for the server (or set BELFRY_TOKEN)."`
	ServerCA  string `group:"server" name:"server-ca" placeholder:"FILE" predictor:"file" env:"BELFRY_SERVER_CA" help:"Trust these CA certificates (PEM) of the server instead of the system's."`
}

// Open returns the backend of a command: the server, if one is set, or else Kafka, whose
// topics must exist.
func (c *BackendFlags) Open(ctx context.Context, s *Session) (*admin.Backend, error) {
	return c.OpenWith(ctx, s, c.Connect)
}

// OpenWith is like open, with the function that connects to Kafka.
func (c *BackendFlags) OpenWith(ctx context.Context, s *Session, connect func(context.Context, *Session) (*Connected, error)) (*admin.Backend, error) {
	if c.Server != "" {
		return c.openServer(s)
	}
	k, err := connect(ctx, s)
	if err != nil {
		return nil, err
	}
	return kafkaBackend(s, &k.Topics, nil), nil
}

// kafkaBackend returns the backend that reads and writes Kafka directly. local may be nil.
func kafkaBackend(s *Session, t *scan.Topics, local *lazyHistory) *admin.Backend {
	stalled := func(cause string) { s.Note("waiting up to %s for Kafka: %s", txn.MaxStall, cause) }
	writing := func(prepared, all int) {
		if prepared < all {
			s.Progress.Step("preparing jobs", prepared, all)
		} else {
			s.Progress.Step("writing "+Counted(all, "job"), 0, 0)
		}
	}
	b := &kafkaReader{Reader: direct.NewReader(t), listed: map[string]topic.Job{}, local: local}
	if local != nil {
		b.History = &runs.History{Open: local.reader, Warn: local.warn}
	}
	writers := direct.NewWriters(direct.WriterOptions{
		Topics: t, Job: b.listedJob, History: b.History,
		Changes: change.Options{OnStall: stalled, OnPassive: s.Warn, Moved: topics.CachedFolderMoved(t)},
		Edits:   edits.Options{OnProgress: writing},
	})
	return &admin.Backend{Reader: b, Writer: writers.As(LocalPrincipal()), Close: b.close}
}

// openServer returns the backend that asks the server of --server.
func (c *BackendFlags) openServer(s *Session) (*admin.Backend, error) {
	o := client.Options{URL: c.Server, Token: c.Token, CAFile: c.ServerCA, Wait: c.Wait, Agent: "belfry/" + CurrentVersion().Belfry}
	o.OnTokenExpiry = func(at time.Time) {
		s.NoteAll([]string{"warning: your token expires at " + render.When(at) + ". Ask an administrator for its replacement"})
	}
	if c.TokenFile != "" {
		text, err := textfile.Load(os.Open, c.TokenFile)
		if err != nil {
			return nil, UsageError(fmt.Errorf("--token-file: %w", err))
		}
		o.Token = strings.TrimSpace(string(text))
	}
	server, err := client.New(o)
	if err != nil {
		return nil, UsageError(err)
	}
	s.Progress.Say("asking " + c.Server)
	return &admin.Backend{Reader: server.Reader(), Writer: server.Writer(), Close: server.Close}, nil
}

// Following returns the context for following runs, with which reads outlast a restart of the server.
func Following(ctx context.Context, s *Session) context.Context {
	return client.Following(ctx, func(err error) { s.Note("reconnecting, because %s", render.OneLine(err.Error())) })
}

// Installation names the Belfry that open connects to.
func (c *BackendFlags) Installation() string {
	if u, err := url.Parse(c.Server); err == nil && c.Server != "" {
		u.User = nil
		return u.String()
	}
	return fmt.Sprintf("Kafka at %s, topics %s*", strings.Join(c.Brokers, ","), c.Prefix)
}

// kafkaReader reads Kafka for one command.
type kafkaReader struct {
	*direct.Reader
	listed map[string]topic.Job
	local  *lazyHistory // nil unless it was opened by OpenWithHistory
}

// Jobs implements admin.Reader. It remembers the definitions, so that requests about many of the jobs
// do not each read their shard again.
func (b *kafkaReader) Jobs(ctx context.Context, f jobs.Filter) ([]jobs.JobStatus, error) {
	statuses, err := b.Reader.Jobs(ctx, f)
	for i := range statuses {
		b.listed[statuses[i].Job.Job.Name] = statuses[i].Job
	}
	return statuses, err
}

func (b *kafkaReader) listedJob(ctx context.Context, name string) (topic.Job, error) {
	if j, ok := b.listed[name]; ok {
		return j, nil
	}
	return b.Job(ctx, name)
}

// WaitingSchedulers returns the schedulers that wait on a passive Kafka, if the backend can tell.
func WaitingSchedulers(ctx context.Context, from *admin.Backend) (names []string) {
	if own, ok := from.Reader.(*kafkaReader); ok {
		names, _ = topics.WaitingSchedulers(ctx, own.Topics) // they are only a hint
	}
	return names
}

// PollEvery is the pause between looks for something that was just requested.
const PollEvery = 200 * time.Millisecond

// Poll calls look until it is done, fails, or the time is up.
func Poll(ctx context.Context, limit time.Duration, look func() (done bool, err error)) error {
	for end := time.Now().Add(limit); ; {
		if done, err := look(); done || err != nil || time.Now().After(end) {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(PollEvery):
		}
	}
}

const (
	// idLength is the length of the complete ID that `belfry run` prints.
	idLength = 36
	// appearWait is how long to wait for a run with such an ID. If it was just requested,
	// its shard may not have decided yet.
	appearWait = 5 * time.Second
)

// MayAppear reports whether a missing run with this ID may just have been requested.
func MayAppear(id string) bool { return len(id) == idLength }

// FindRun returns the run whose ID begins with prefix.
func FindRun(ctx context.Context, from admin.Reader, prefix string) (r ledger.Run, err error) {
	interrupted := Poll(ctx, appearWait, func() (bool, error) {
		r, err = from.Run(ctx, prefix)
		return !MayAppear(prefix) || !errors.As(err, new(*runs.NotFoundError)), nil
	})
	mayBeRequested := interrupted == nil && MayAppear(prefix) && errors.As(err, new(*runs.NotFoundError))
	if mayBeRequested && members.NoScheduler(ctx, from, time.Now()) {
		return r, NotFound("%w yet, and no scheduler is running. If the run was requested, it starts when a scheduler does; try again then", err)
	}
	return r, cmp.Or(interrupted, err)
}
