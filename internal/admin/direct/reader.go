package direct

import (
	"context"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/notices"
	"github.com/belfry-cron/belfry/internal/admin/output"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/admin/tokens"
	"github.com/belfry-cron/belfry/internal/admin/topics"
	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Reader implements admin.Inspector by reading Kafka. Each method passes its question to the package of the noun.
type Reader struct {
	Topics *scan.Topics
	// History, if set, supplies the runs and the output that Kafka has deleted.
	History *runs.History
	// TimerCache, if set, makes it quick to read the timer of one key.
	TimerCache *timers.Cache
	// Claimed, if set, is faster than reading the states of all jobs. A server asks its history.
	Claimed topics.ClaimedRuns
}

// NewReader returns a reader that has no source but Kafka.
func NewReader(t *scan.Topics) *Reader { return &Reader{Topics: t} }

// WithHistory returns a copy of r that takes from an open history what Kafka has deleted.
func (r *Reader) WithHistory(h runs.HistoryReader) *Reader {
	completed := *r
	completed.History = runs.HistoryOf(h)
	return &completed
}

// runs returns where the reader finds runs: in Kafka, and in its history if it has one.
func (r *Reader) runs() *runs.Source { return &runs.Source{Topics: r.Topics, History: r.History} }

// Job implements admin.Inspector.
func (r *Reader) Job(ctx context.Context, name string) (topic.Job, error) {
	return jobs.Definition(ctx, r.Topics, name)
}

// Jobs implements admin.Inspector.
func (r *Reader) Jobs(ctx context.Context, f jobs.Filter) ([]jobs.JobStatus, error) {
	return jobs.List(ctx, r.Topics, f)
}

// Definitions implements admin.Inspector.
func (r *Reader) Definitions(ctx context.Context) (map[string]topic.Job, error) {
	return jobs.Definitions(ctx, r.Topics)
}

// JobStates implements admin.Inspector.
func (r *Reader) JobStates(ctx context.Context, f jobs.Filter) (jobs.JobStates, error) {
	return jobs.ListStates(ctx, r.Topics, f)
}

// JobStatus implements admin.Inspector.
func (r *Reader) JobStatus(ctx context.Context, name string) (jobs.JobState, error) {
	return jobs.ReadState(ctx, r.Topics, name)
}

// Run implements admin.Inspector.
func (r *Reader) Run(ctx context.Context, prefix string) (ledger.Run, error) {
	return r.runs().Run(ctx, prefix)
}

// Runs implements admin.Inspector.
func (r *Reader) Runs(ctx context.Context, f runs.Filter) (runs.List, error) {
	return r.runs().Runs(ctx, f)
}

// Output implements admin.Inspector.
func (r *Reader) Output(ctx context.Context, ref runs.Ref, attempt int, each func(run.Output) error) error {
	return output.Read(ctx, r.runs(), ref, attempt, each)
}

// Follow implements admin.Inspector.
func (r *Reader) Follow(ctx context.Context, ref runs.Ref, attempt int, each func(run.Output) error) (ledger.Run, error) {
	return output.Follow(ctx, r.runs(), ref, attempt, each)
}

// Backfills implements admin.Inspector.
func (r *Reader) Backfills(ctx context.Context, name string) ([]chains.Backfill, error) {
	return chains.Backfills(ctx, r.Topics, name)
}

// Chain implements admin.Inspector.
func (r *Reader) Chain(ctx context.Context, prefix string) (chain.Status, error) {
	return chains.Status(ctx, r.Topics, prefix)
}

// DeadLetters implements admin.Inspector.
func (r *Reader) DeadLetters(ctx context.Context, f dead.Filter) (dead.Page, error) {
	return dead.Read(ctx, r.Topics, f)
}

// Timers implements admin.Inspector.
func (r *Reader) Timers(ctx context.Context, f timers.Filter) (timers.List, error) {
	return timers.Read(ctx, r.Topics, r.TimerCache, f)
}

// Tokens implements admin.Inspector.
func (r *Reader) Tokens(ctx context.Context) ([]tokens.Token, error) {
	return tokens.Read(ctx, r.Topics)
}

// Members implements admin.Inspector.
func (r *Reader) Members(ctx context.Context, f members.Filter) (member.Roster, error) {
	return members.Read(ctx, r.Topics, f)
}

// Notices implements admin.Inspector.
func (r *Reader) Notices(ctx context.Context, f auditlog.Filter) (auditlog.Page, error) {
	return notices.Read(ctx, r.Topics, f)
}

// Audit implements admin.Inspector.
func (r *Reader) Audit(ctx context.Context, f auditlog.Filter) (auditlog.Page, error) {
	return auditlog.Read(ctx, r.Topics, f)
}

// Status implements admin.Inspector.
func (r *Reader) Status(ctx context.Context) (status.Status, error) {
	return status.Read(ctx, r.Topics, r)
}

// ListTopics implements admin.Inspector.
func (r *Reader) ListTopics(ctx context.Context) ([]topics.Topic, error) {
	return topics.List(ctx, r.Topics, r.Claimed)
}

// Explain implements admin.Inspector.
func (r *Reader) Explain(ctx context.Context, name string, s explain.Span) (explain.Explained, error) {
	sources := func(ctx context.Context, now time.Time) waits.Sources { return explain.WaitSourcesOf(ctx, r, now) }
	explainer := explain.Explainer{Runs: r.runs(), Jobs: r, Waits: sources}
	return explainer.Explain(ctx, name, s)
}

// RunOf returns a run whose job and due time are known. runs.Find prefers it to Run, which may read the events of all jobs.
func (r *Reader) RunOf(ctx context.Context, ref runs.Ref) (ledger.Run, error) {
	return r.runs().RunOf(ctx, ref)
}

// Locks returns the locks that are held. Package explain prefers it to Status, which may read the events of a whole day.
func (r *Reader) Locks(ctx context.Context) ([]states.Lock, error) {
	return states.ReadLocks(ctx, r.Topics)
}
