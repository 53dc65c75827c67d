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
	"github.com/belfry-cron/belfry/internal/admin/client"
	"github.com/belfry-cron/belfry/internal/admin/mutate"
	"github.com/belfry-cron/belfry/internal/admin/query"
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
func (c *BackendFlags) Open(ctx context.Context, s *Session) (admin.Backend, error) {
	return c.OpenWith(ctx, s, c.Connect)
}

// OpenWith is like open, with the function that connects to Kafka.
func (c *BackendFlags) OpenWith(ctx context.Context, s *Session, connect func(context.Context, *Session) (*Connected, error)) (admin.Backend, error) {
	if c.Server == "" {
		k, err := connect(ctx, s)
		if err != nil {
			return nil, err
		}
		stalled := func(cause string) { s.Note("waiting up to %s for Kafka: %s", txn.MaxStall, cause) }
		writing := func(prepared, all int) {
			if prepared < all {
				s.Progress.Step("preparing jobs", prepared, all)
			} else {
				s.Progress.Step("writing "+Counted(all, "job"), 0, 0)
			}
		}
		b := &kafkaBackend{Topics: &k.Topics, listed: map[string]topic.Job{}}
		b.Writer = mutate.New(mutate.Options{
			Topics: b.Topics, Job: b.listedJob, OnStall: stalled, OnProgress: writing, OnPassive: s.Warn, Moved: b.CachedFolderMoved(),
		}).As(LocalPrincipal())
		return b, nil
	}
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
	return server, nil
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

// kafkaBackend reads and writes Kafka directly.
type kafkaBackend struct {
	*query.Topics
	admin.Writer
	listed map[string]topic.Job
	local  *lazyHistory // nil unless it was opened by OpenWithHistory
}

// Jobs implements admin.Reader. It remembers the definitions, so that requests about many of the jobs
// do not each read their shard again.
func (b *kafkaBackend) Jobs(ctx context.Context, f admin.JobFilter) ([]admin.JobStatus, error) {
	jobs, err := b.Topics.Jobs(ctx, f)
	for i := range jobs {
		b.listed[jobs[i].Job.Job.Name] = jobs[i].Job
	}
	return jobs, err
}

func (b *kafkaBackend) listedJob(ctx context.Context, name string) (topic.Job, error) {
	if j, ok := b.listed[name]; ok {
		return j, nil
	}
	return b.Job(ctx, name)
}

// WaitingSchedulers returns the schedulers that wait on a passive Kafka, if the backend can tell.
func WaitingSchedulers(ctx context.Context, from admin.Backend) (names []string) {
	if direct, ok := from.(*kafkaBackend); ok {
		names, _ = direct.WaitingSchedulers(ctx) // they are only a hint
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
		return !MayAppear(prefix) || !errors.As(err, new(*admin.NoRunError)), nil
	})
	mayBeRequested := interrupted == nil && MayAppear(prefix) && errors.As(err, new(*admin.NoRunError))
	if mayBeRequested && admin.NoScheduler(ctx, from, time.Now()) {
		return r, NotFound("%w yet, and no scheduler is running. If the run was requested, it starts when a scheduler does; try again then", err)
	}
	return r, cmp.Or(interrupted, err)
}
