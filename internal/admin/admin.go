package admin

import (
	"context"

	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/notices"
	"github.com/belfry-cron/belfry/internal/admin/output"
	"github.com/belfry-cron/belfry/internal/admin/recalls"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/admin/tokens"
	"github.com/belfry-cron/belfry/internal/admin/topics"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Reader answers the questions that every backend can answer. Job returns a
// *jobs.NotFoundError, Run a *runs.NotFoundError or a *runs.AmbiguousError, and lists a *paging.CursorError.
type Reader interface {
	jobs.Reader
	runs.Reader
	dead.Reader
	members.Reader
	notices.Reader
	// Status says in one sentence how the jobs are, and which need attention.
	Status(ctx context.Context) (status.Status, error)
	// Audit returns the changes that users made, newest first.
	Audit(ctx context.Context, f auditlog.Filter) (auditlog.Page, error)
}

// Inspector is a Reader that can also answer what only Kafka knows.
type Inspector interface {
	Reader
	timers.Reader
	explain.Reader
	// Definitions returns the records of all jobs, by name.
	Definitions(ctx context.Context) (map[string]topic.Job, error)
	// JobStates returns jobs with what their schedulers know about them.
	JobStates(ctx context.Context, f jobs.Filter) (jobs.JobStates, error)
	// JobStatus is like JobStates for one job, without its runs. It returns a *jobs.NotFoundError.
	JobStatus(ctx context.Context, name string) (jobs.JobState, error)
	// Backfills returns the unfinished backfills of a job, or of all jobs (""), by job
	// and age.
	Backfills(ctx context.Context, name string) ([]chains.Backfill, error)
	// Chain returns the status of the chain whose ID begins with prefix, or a *chains.NotFoundError.
	Chain(ctx context.Context, prefix string) (chain.Status, error)
	// Output calls each with the output of a run so far. Attempt 0 means all attempts.
	Output(ctx context.Context, r runs.Ref, attempt int, each func(run.Output) error) error
	// Follow is like Output, but continues until the run has ended, and returns it.
	Follow(ctx context.Context, r runs.Ref, attempt int, each func(run.Output) error) (ledger.Run, error)
	// Tokens returns the tokens that are not revoked, by name and ID.
	Tokens(ctx context.Context) ([]tokens.Token, error)
	// ListTopics returns Belfry's topics.
	ListTopics(ctx context.Context) ([]topics.Topic, error)
}

// Writer makes changes on behalf of one principal, and writes an audit record for each.
// Its methods return an *access.DeniedError, a *jobs.NotFoundError or a *change.InvalidError.
//
// Most changes are requests to the shard of a job. A receipt only says that a request was sent; the ledger says
// what the shard decided. A key makes a request safe to repeat: the same one from the same principal has no
// further effect for 24 hours.
type Writer interface {
	JobWriter
	RunWriter
	Adjuster
	Starter
	DeadLetterWriter
	TimerWriter
	OutputWriter
	TokenWriter
	MemberWriter
}

// JobWriter changes definitions. PutJob and DeleteJob return an *edits.VersionError unless
// the current version is seen, or an *edits.UnsureError.
type JobWriter interface {
	// PutJob creates or replaces a job. If nothing changes, it writes nothing.
	PutJob(ctx context.Context, j job.Job, seen string) (edits.Put, error)
	// DeleteJob deletes a job. Its started runs go on, and its other runs end. It does not wait
	// for those, but adds them to recalls, which may be nil.
	DeleteJob(ctx context.Context, name, seen string, recalls *recalls.Set) error
	// Apply writes the jobs of a set that differ, whatever their version, and returns
	// the changes. With dryRun it writes nothing.
	Apply(ctx context.Context, s edits.JobSet, dryRun bool) ([]edits.Change, error)
	// Plan returns how Apply would change the due times in a window.
	Plan(ctx context.Context, s edits.JobSet, w plan.Window) (edits.Forecast, error)
}

// RunWriter cancels, repeats and closes runs that exist.
type RunWriter interface {
	// Cancel ends a run, whether it has started or not. Its job may have been deleted.
	// recalls is as in requests.SendOptions.
	Cancel(ctx context.Context, r runs.Ref, recalls *recalls.Set) (requests.Receipt, error)
	// CancelBacklog cancels the runs of a job that wait for an attempt, except those of backfills.
	CancelBacklog(ctx context.Context, name string, recalls *recalls.Set) (requests.Receipt, error)
	// Requeue runs the due time of an ended run again, however often that was done. The
	// new run keeps the variables of the old one, and its definition if that was a replay.
	// If it cannot, Requeue and Replay return a *runs.RerunError.
	Requeue(ctx context.Context, r runs.Ref, o requests.RerunOptions) (requests.Receipt, error)
	// Replay is like Requeue, with the definition that the run had. A server uses its
	// own copy of that.
	Replay(ctx context.Context, r runs.Ref, then job.Job, o requests.RerunOptions) (requests.Receipt, error)
	// Discard decides that a dead run will not run again. Its job may have been deleted. Given the run of a
	// due time that was lost by a need, it dismisses that due time and the lost ones before it.
	Discard(ctx context.Context, r runs.Ref, o requests.SendOptions) (requests.Receipt, error)
	// MarkSucceeded lets a run that has ended without success count as a success for the jobs
	// that need it. outputs are values for outputs that its job declares.
	MarkSucceeded(ctx context.Context, r runs.Ref, outputs map[string]string) (requests.Receipt, error)
}

// Adjuster pauses, holds, skips and mutes jobs.
type Adjuster interface {
	// Adjust pauses, skips or mutes a job, or undoes that.
	Adjust(ctx context.Context, h adjustments.Request) (requests.Receipt, error)
	// HoldAll begins or ends a hold of many jobs at once, and ignores h.Job. It returns the receipts of the jobs for
	// which that has worked. The caller sends the other requests with Adjust, which says what is wrong with them.
	HoldAll(ctx context.Context, h adjustments.Request, jobs []string) []requests.Receipt
}

// Starter starts runs on request: at once, for past due times, or for jobs that belong together.
type Starter interface {
	// Trigger runs a job now. It returns a *runs.SkippedError if the job's overlap policy or its limits leave no room for the run.
	Trigger(ctx context.Context, name string, o requests.RunOptions) (requests.Receipt, error)
	// Backfill runs due times of the past.
	Backfill(ctx context.Context, name string, o chains.BackfillOptions) (chains.BackfillResult, error)
	// ChangeBackfill pauses, resumes or cancels a backfill, and its whole chain if that has the same ID.
	ChangeBackfill(ctx context.Context, name, id string, step chains.BackfillStep) (requests.Receipt, error)
	// StartChain runs, backfills or repairs jobs together. If one part is refused, none is sent.
	StartChain(ctx context.Context, o chains.Options) (chains.Plan, error)
	// ChangeChain is like ChangeBackfill for all steps of a chain. It returns the status before the change.
	ChangeChain(ctx context.Context, prefix string, step chains.BackfillStep) (chain.Status, error)
}

// DeadLetterWriter closes dead letters.
type DeadLetterWriter interface {
	// SettleDead requeues or discards dead letters, and returns a result for each. It needs no key: callers that
	// found a letter open get the same new run. After an error, some letters may have been settled.
	SettleDead(ctx context.Context, letters []dead.Letter, o dead.SettleOptions) ([]dead.Settled, error)
}

// TimerWriter sets and cancels timers.
type TimerWriter interface {
	// ChangeTimers sets and cancels timers of a job, in order and without audit records, and waits for the
	// results. If one request is invalid, none is sent.
	ChangeTimers(ctx context.Context, name string, requests []run.TimerRequest) ([]timers.Result, error)
}

// OutputWriter deletes the output of runs.
type OutputWriter interface {
	// DeleteOutput hides the output of a run that has ended, and all excerpts of it, from every reader. Its job may have been deleted.
	DeleteOutput(ctx context.Context, r runs.Ref) (output.Deleted, error)
}

// TokenWriter manages the tokens of the API.
type TokenWriter interface {
	// CreateToken creates a token with the name, role, scope and end of t. It also
	// returns the token's text, which is not stored.
	CreateToken(ctx context.Context, t access.Token) (access.Token, string, error)
	// RotateToken creates a token with the name, role and scope of another, which then expires. It may
	// return an *access.NoTokenError.
	RotateToken(ctx context.Context, id string, r tokens.Rotation) (tokens.Rotated, error)
	// RevokeToken revokes a token, or returns an *access.NoTokenError.
	RevokeToken(ctx context.Context, id string) error
}

// MemberWriter acts on workers and schedulers.
type MemberWriter interface {
	// Drain has a worker start no more runs, and Undrain ends that. They return a *members.NoWorkerError.
	Drain(ctx context.Context, worker string) error
	Undrain(ctx context.Context, worker string) error
	// AcceptClock tells the schedulers whose jobs wait for their clocks that their time is right.
	AcceptClock(ctx context.Context) (members.AcceptedClock, error)
}

// Backend is all that a command needs: Kafka, or a server.
type Backend struct {
	Reader Inspector
	Writer Writer
	// Close releases the connections.
	Close func()
}
