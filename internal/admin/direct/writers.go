package direct

import (
	"context"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/output"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/admin/tokens"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// WriterOptions are the settings of Writers. Only Topics is required.
type WriterOptions struct {
	Topics *scan.Topics
	// Changes lets the process watch and stop all changes, and Edits has the settings for changes of definitions.
	Changes change.Options
	Edits   edits.Options

	// Job and State are faster ways than Kafka to read a job and its state; see jobs.NewFinder and requests.Sources.
	Job   jobs.Lookup
	State func(ctx context.Context, name string) (states.At, error)

	// The remaining fields come from a history. History has the runs that Kafka has deleted.
	History *runs.History
	// RanBy and HiddenSkip are as in runs.Finder.
	RanBy      func(ctx context.Context, id run.ID) (ledger.Run, *job.Job, error)
	HiddenSkip func(ctx context.Context, s *ledger.Skip) bool
	// Letters is as in newWebhookWriter.
	Letters func(context.Context, dead.Filter) (dead.Page, error)
}

// Writers makes the writer of each principal, and holds what those share. A process needs one. It is safe for concurrent use.
type Writers struct {
	// author has no principal. Those of principals are copies of it.
	author   *change.Author
	sources  requests.Sources
	memory   *requests.Memory
	edits    edits.Options
	turns    edits.Turns
	webhooks *WebhookWriter
}

// NewWriters returns the writers of an installation. It does not connect to Kafka.
func NewWriters(o WriterOptions) *Writers {
	author := change.NewAuthor(o.Topics, access.Principal{}, o.Changes)
	sources := requests.Sources{
		Jobs:   jobs.NewFinder(o.Topics, o.Job),
		Runs:   &runs.Finder{Source: &runs.Source{Topics: o.Topics, History: o.History}, RanBy: o.RanBy, HiddenSkip: o.HiddenSkip},
		State:  o.State,
		Shards: timers.NewShards(o.Topics),
	}
	return &Writers{
		author: author, sources: sources, memory: requests.NewMemory(), edits: o.Edits,
		webhooks: newWebhookWriter(author, timers.NewWriter(author, sources.Jobs, sources.Shards), o.Letters),
	}
}

// writer is an admin.Writer that is made of the writer of each noun.
type writer struct {
	admin.JobWriter
	admin.Adjuster
	admin.Starter
	admin.RunWriter
	admin.DeadLetterWriter
	admin.TimerWriter
	admin.OutputWriter
	admin.TokenWriter
	admin.MemberWriter
}

// As returns the writer of a principal, which checks its role and its scope for each change.
func (w *Writers) As(who access.Principal) admin.Writer {
	author := w.Author(who)
	sender := requests.NewSender(author, w.sources, w.memory)
	return writer{
		JobWriter:        w.Editor(who),
		Adjuster:         adjustments.NewWriter(sender),
		Starter:          chains.NewWriter(sender, w.sources.Runs.Source),
		RunWriter:        sender,
		DeadLetterWriter: dead.NewWriter(sender),
		TimerWriter:      sender.Timers,
		OutputWriter:     output.NewWriter(author, w.sources.Jobs, w.sources.Runs),
		TokenWriter:      tokens.NewWriter(author),
		MemberWriter:     members.NewWriter(author),
	}
}

// Author returns the author of a principal, for changes that admin.Writer lacks because the API does not offer them, such as those of hosts.
func (w *Writers) Author(who access.Principal) *change.Author { return w.author.As(who) }

// Editor returns the editor of a principal. Beyond admin.JobWriter, it can check an edit and write a prepared list of changes.
func (w *Writers) Editor(who access.Principal) *edits.Editor {
	return edits.NewEditor(w.Author(who), w.edits, &w.turns)
}

// Webhooks returns the writer for the deliveries of webhooks.
func (w *Writers) Webhooks() *WebhookWriter { return w.webhooks }

// TimerWarning says what an edit of a job would do to its pending timers, or returns "".
func (w *Writers) TimerWarning(ctx context.Context, before, after job.Job) string {
	return edits.TimerWarningOf(ctx, w.author, before, after)
}
