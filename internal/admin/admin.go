package admin

import (
	"context"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Reader answers the questions that every backend can answer. Job returns a
// *NoJobError, Run a *NoRunError or an *AmbiguousError, and lists a *CursorError.
type Reader interface {
	// Job returns the current definition of a job.
	Job(ctx context.Context, name string) (topic.Job, error)
	// Jobs returns jobs in the order of their names.
	Jobs(ctx context.Context, f JobFilter) ([]JobStatus, error)
	// Status says in one sentence how the jobs are, and which need attention.
	Status(ctx context.Context) (Status, error)
	// Run returns the run whose ID begins with prefix, ignoring case.
	Run(ctx context.Context, prefix string) (ledger.Run, error)
	// Runs returns runs, newest due time first.
	Runs(ctx context.Context, f RunFilter) (RunList, error)
	// DeadLetters returns dead letters, newest first.
	DeadLetters(ctx context.Context, f DeadFilter) (DeadPage, error)
	// Members returns the schedulers and workers.
	Members(ctx context.Context, f MemberFilter) (member.Roster, error)
	// Notices returns the records about notices, newest first; see JoinNotices.
	Notices(ctx context.Context, f EntryFilter) (EntryPage, error)
	// Audit returns the changes that users made, newest first.
	Audit(ctx context.Context, f EntryFilter) (EntryPage, error)
}

// Inspector is a Reader that can also answer what only Kafka knows.
type Inspector interface {
	Reader
	// Definitions returns the records of all jobs, by name.
	Definitions(ctx context.Context) (map[string]topic.Job, error)
	// JobStates returns jobs with what their schedulers know about them.
	JobStates(ctx context.Context, f JobFilter) (JobStates, error)
	// JobStatus is like JobStates for one job, without its runs. It returns a *NoJobError.
	JobStatus(ctx context.Context, name string) (JobState, error)
	// Explain says what happened to the due times of a job. It returns a *NoJobError
	// if the job has neither a definition nor events.
	Explain(ctx context.Context, name string, s Span) (Explained, error)
	// Backfills returns the unfinished backfills of a job, or of all jobs (""), by job
	// and age.
	Backfills(ctx context.Context, name string) ([]Backfill, error)
	// Chain returns the status of the chain whose ID begins with prefix, or a *NoChainError.
	Chain(ctx context.Context, prefix string) (chain.Status, error)
	// Output calls each with the output of a run so far. Attempt 0 means all attempts.
	Output(ctx context.Context, r RunRef, attempt int, each func(run.Output) error) error
	// Follow is like Output, but continues until the run has ended, and returns it.
	Follow(ctx context.Context, r RunRef, attempt int, each func(run.Output) error) (ledger.Run, error)
	// Timers lists timers of a job, or returns a *NoJobError. It reads all timers of the job's shard.
	Timers(ctx context.Context, f TimerFilter) (TimerList, error)
	// Tokens returns the tokens that are not revoked, by name and ID.
	Tokens(ctx context.Context) ([]Token, error)
	// ListTopics returns Belfry's topics.
	ListTopics(ctx context.Context) ([]Topic, error)
}

// Writer makes changes on behalf of one principal, and writes an audit record for each.
// Its methods return an *access.DeniedError, a *NoJobError or an *InvalidError.
type Writer interface {
	JobWriter
	Requester
	// ChangeTimers sets and cancels timers of a job, in order and without audit records, and waits for the
	// results. If one request is invalid, none is sent.
	ChangeTimers(ctx context.Context, name string, requests []run.TimerRequest) ([]TimerResult, error)
	// DeleteOutput hides the output of a run that has ended, and all excerpts of it, from every reader. Its job may have been deleted.
	DeleteOutput(ctx context.Context, r RunRef) (OutputDeleted, error)
	// CreateToken creates a token with the name, role, scope and end of t. It also
	// returns the token's text, which is not stored.
	CreateToken(ctx context.Context, t access.Token) (access.Token, string, error)
	// RotateToken creates a token with the name, role and scope of another, which then expires. It may
	// return an *access.NoTokenError.
	RotateToken(ctx context.Context, id string, r Rotation) (Rotated, error)
	// RevokeToken revokes a token, or returns an *access.NoTokenError.
	RevokeToken(ctx context.Context, id string) error
}

// JobWriter changes definitions. PutJob and DeleteJob return a *VersionError unless
// the current version is seen, or an *UnsureError.
type JobWriter interface {
	// PutJob creates or replaces a job. If nothing changes, it writes nothing.
	PutJob(ctx context.Context, j job.Job, seen string) (Put, error)
	// DeleteJob deletes a job. Its started runs go on, and its other runs end. It does not wait
	// for those, but adds them to recalls, which may be nil.
	DeleteJob(ctx context.Context, name, seen string, recalls *Recalls) error
	// Apply writes the jobs of a set that differ, whatever their version, and returns
	// the changes. With dryRun it writes nothing.
	Apply(ctx context.Context, s JobSet, dryRun bool) ([]Change, error)
	// Plan returns how Apply would change the due times in a window.
	Plan(ctx context.Context, s JobSet, w plan.Window) (Forecast, error)
}

// Requester sends requests to the shards of jobs. A receipt only says that a request was
// sent; the ledger says what the shard decided. A key makes a request safe to repeat:
// the same one from the same principal has no further effect for 24 hours.
type Requester interface {
	// Adjust pauses, skips or mutes a job, or undoes that.
	Adjust(ctx context.Context, h AdjustRequest) (Receipt, error)
	// HoldAll begins or ends a hold of many jobs at once, and ignores h.Job. It returns the receipts of the jobs for
	// which that has worked. The caller sends the other requests with Adjust, which says what is wrong with them.
	HoldAll(ctx context.Context, h AdjustRequest, jobs []string) []Receipt
	// Drain has a worker start no more runs, and Undrain ends that. They return a *NoWorkerError.
	Drain(ctx context.Context, worker string) error
	Undrain(ctx context.Context, worker string) error
	// AcceptClock tells the schedulers whose jobs wait for their clocks that their time is right.
	AcceptClock(ctx context.Context) (AcceptedClock, error)
	// Trigger runs a job now. It returns a *SkippedError if the job's overlap policy or its limits leave no room for the run.
	Trigger(ctx context.Context, name string, o RunOptions) (Receipt, error)
	// Cancel ends a run, whether it has started or not. Its job may have been deleted.
	// recalls is as in SendOptions.
	Cancel(ctx context.Context, r RunRef, recalls *Recalls) (Receipt, error)
	// CancelBacklog cancels the runs of a job that wait for an attempt, except those of backfills.
	CancelBacklog(ctx context.Context, name string, recalls *Recalls) (Receipt, error)
	// Requeue runs the due time of an ended run again, however often that was done. The
	// new run keeps the variables of the old one, and its definition if that was a replay.
	// If it cannot, Requeue and Replay return a *RerunError.
	Requeue(ctx context.Context, r RunRef, o RerunOptions) (Receipt, error)
	// Replay is like Requeue, with the definition that the run had. A server uses its
	// own copy of that.
	Replay(ctx context.Context, r RunRef, then job.Job, o RerunOptions) (Receipt, error)
	// SettleDead requeues or discards dead letters, and returns a result for each. It needs no key: callers that
	// found a letter open get the same new run. After an error, some letters may have been settled.
	SettleDead(ctx context.Context, letters []DeadLetter, o SettleOptions) ([]Settled, error)
	// Discard decides that a dead run will not run again. Its job may have been deleted. Given the run of a
	// due time that was lost by a need, it dismisses that due time and the lost ones before it.
	Discard(ctx context.Context, r RunRef, o SendOptions) (Receipt, error)
	// MarkSucceeded lets a run that has ended without success count as a success for the jobs
	// that need it. outputs are values for outputs that its job declares.
	MarkSucceeded(ctx context.Context, r RunRef, outputs map[string]string) (Receipt, error)
	// Backfill runs due times of the past.
	Backfill(ctx context.Context, name string, o BackfillOptions) (BackfillResult, error)
	// ChangeBackfill pauses, resumes or cancels a backfill, and its whole chain if that has the same ID.
	ChangeBackfill(ctx context.Context, name, id string, step BackfillStep) (Receipt, error)
	// StartChain runs, backfills or repairs jobs together. If one part is refused, none is sent.
	StartChain(ctx context.Context, o ChainOptions) (ChainPlan, error)
	// ChangeChain is like ChangeBackfill for all steps of a chain. It returns the status before the change.
	ChangeChain(ctx context.Context, prefix string, step BackfillStep) (chain.Status, error)
}

// Backend is all that a command needs: Kafka, or a server.
type Backend interface {
	Inspector
	Writer
	// Close releases the connections.
	Close()
}

// MemberFilter selects members.
type MemberFilter struct {
	All bool // also those that are gone
	// Runs asks for the IDs of the runs that workers hold, which takes longer. A server
	// always lists them.
	Runs bool
	// Listen waits for up to member.ListenFor if a member may have stopped or have a wrong clock. A server always listens.
	Listen bool
}

// Topic is one of Belfry's topics.
type Topic struct {
	Name        string `json:"name"`
	Cluster     string `json:"cluster,omitempty"`
	Partitions  int32  `json:"partitions"`
	Replication int16  `json:"replication"`
	Offsets     int64  `json:"offsets" doc:"Number of offsets, including transaction markers and compacted records."`
	Group       string `json:"group,omitempty" doc:"For queues, the consumer group of the workers."`
	Waiting     int64  `json:"waiting,omitzero" doc:"For queues, the number of runs that have not been claimed, or that are due and wait on a worker."`
	Wrong       string `json:"wrong,omitempty" doc:"What is wrong with the placement of its partitions."`
	Do          string `json:"do,omitempty" doc:"How to correct that."`
}
