package admin

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// Receipt says that a request was sent to a shard.
type Receipt struct {
	Job     string `json:"job"`
	Request string `json:"request" doc:"ID of the request, or of the backfill."`
	Run     run.ID `json:"run,omitempty" doc:"The affected run, or the run that the request creates."`
	Again   bool   `json:"again" doc:"True if this repeats an earlier request, so that it has no further effect."`
	// EnvNames never contains values, which may be secret.
	EnvNames []string `json:"env_names,omitempty" doc:"Names of the environment variables that are set only for this run."`
	// Params are those of a new run or backfill.
	Params map[string]string `json:"params,omitempty" doc:"Values of the job's parameters, including defaults."`
	Hosts  []string          `json:"hosts,omitempty" doc:"The hosts to which the new run is limited."`
	Timer  *TimerResult      `json:"timer,omitzero" doc:"The timer of a run that was requested for later."`
	// Downstream has the requests for the other jobs of a chain.
	Downstream []Receipt `json:"downstream,omitempty" doc:"The runs of the downstream jobs."`
	Chain      string    `json:"chain,omitempty" doc:"ID of the chain of a run with its downstream jobs."`
	Warnings   []string  `json:"warnings,omitempty" doc:"Which jobs are left out, and which runs are left waiting."`
	// Stopped is counted before the request is sent, so it can be off by the runs of that moment.
	Stopped int       `json:"stopped,omitzero" doc:"For a pause or the cancellation of a job's backlog, the number of waiting runs that it stops."`
	Skip    time.Time `json:"skip,omitzero" doc:"The due time that is skipped, or that runs after all. In the dry run of a run, set if overlap would skip it."`

	Unchanged bool             `json:"unchanged,omitzero" doc:"True if the job keeps its pause or mute, or if a resume finds no pause with its reason. In a dry run, also if there is nothing to undo."`
	Until     time.Time        `json:"until,omitzero" doc:"The end of the pause or mute that the job keeps. In a dry run, also of the one that it would get."`
	Held      []string         `json:"held,omitempty" doc:"For a resume or the end of a hold, the holds that remain."`
	Waiting   int              `json:"waiting,omitzero" doc:"For the end of a hold, the number of runs that have waited."`
	Skipped   *SkippedDueTimes `json:"skipped,omitzero" doc:"For a resume or the end of a hold, the due times that have not run because of it."`
	// Due and Cluster are those of a new run. A server leaves them out.
	Due     time.Time `json:"-"`
	Cluster string    `json:"-"`
}

// Unsent returns what r says about a request that is not sent. It names no request and no run.
func (r *Receipt) Unsent() Receipt {
	unsent := *r
	unsent.Request, unsent.Run, unsent.Chain, unsent.Downstream = "", "", "", nil
	for i := range r.Downstream {
		unsent.Downstream = append(unsent.Downstream, r.Downstream[i].Unsent())
	}
	return unsent
}

// Ref returns the run that the request creates, for Follow of the same backend.
func (r *Receipt) Ref() RunRef { return RunRef{ID: r.Run, Job: r.Job, Due: r.Due, Cluster: r.Cluster} }

// RunOptions are the options of a requested run.
type RunOptions struct {
	// Key is an idempotency key. A repeated request with the same key, from the
	// same principal for the same job, has no effect for 24 hours. It may be
	// empty.
	Key string
	// Env adds variables to the job's environment or replaces them: at most
	// run.MaxOwnEnvNames with run.MaxOwnEnv bytes.
	Env map[string]string
	// Params are values for the parameters that the job declares.
	Params map[string]string
	// Hosts limits the run of a job with each to these hosts.
	Hosts []string
	// At, unless it is zero, makes the request set a timer. It only goes with Key and Params.
	At time.Time
	NeedsOptions
	SendOptions
}

// MaxDownstream is how many downstream jobs a run or a backfill can include.
const MaxDownstream = 1000

// NeedsOptions say how a requested run or a backfill treats the jobs up and down the chain.
type NeedsOptions struct {
	Downstream  bool `json:"downstream,omitempty" doc:"Include all jobs that need this one, directly or not, except paused ones. They get the parameters that they declare, and wait for the new results. The token needs access to all of them."`
	IgnoreNeeds bool `json:"ignore_needs,omitempty" doc:"Do not wait for the jobs that this one needs. Their outputs are not set."`
}

// RerunOptions are the options of a requeue or a replay.
type RerunOptions struct {
	// Key is an idempotency key, as in RunOptions.
	Key string
	// IgnoreNeeds lets the new run start without its needs.
	IgnoreNeeds bool
	// Letter is the open dead letter of a run that is replayed, or nil. All who find it open then get the same
	// new run, as with SettleDead, and Key is not used. It is not sent to a server.
	Letter *DeadLetter
	SendOptions
}

// BackfillOptions selects due times of the past to run.
type BackfillOptions struct {
	From       time.Time `json:"from" doc:"Start of the time range."`
	To         time.Time `json:"to" doc:"End of the time range, inclusive."`
	OnlyMissed bool      `json:"only_missed,omitempty" doc:"Omit due times that have already run."`
	Parallel   int       `json:"parallel,omitempty" minimum:"0" maximum:"20" doc:"Maximum number of unfinished runs of the backfill; 0 means 4, or 1 for a repair."`
	DryRun     bool      `json:"dry_run,omitempty" doc:"Only return what would run."`

	IncludeUnknown bool `json:"include_unknown,omitzero" doc:"With only_missed, also run the due times that may have run before a restore or a recovery."`
	// Params are values for the job's parameters, for all runs of the backfill.
	Params map[string]string `json:"params,omitempty"`
	// Key is an idempotency key, as in RunOptions.
	Key string `json:"-"`
	// KeyIsShared makes the key count for all users, so that two people who repeat one dead run do so once.
	KeyIsShared bool `json:"-"`
	NeedsOptions
}

// MaxFirst is the maximum number of due times in BackfillResult.First.
const MaxFirst = 100

// BackfillResult says what a backfill runs. It has no ID if nothing was requested.
type BackfillResult struct {
	Backfill string      `json:"backfill,omitempty" doc:"ID of the backfill and of its chain; missing for a dry run."`
	Again    bool        `json:"again,omitempty" doc:"True if this repeats an earlier request with the same key, which has no further effect."`
	DueTimes int         `json:"due_times" doc:"Number of due times to run."`
	First    []time.Time `json:"first" doc:"The first 100 due times."`
	Period   Period      `json:"period,omitzero" doc:"The time range, which includes its end."`

	Downstream []DownstreamBackfill `json:"downstream,omitempty" doc:"The backfills of the downstream jobs whose due times need these."`
	Warnings   []string             `json:"warnings,omitempty" doc:"Warnings about runs that are left out or would be blocked."`
}

// DownstreamBackfill is the part of a chain's backfill that belongs to a downstream job.
type DownstreamBackfill struct {
	Job      string      `json:"job"`
	Backfill string      `json:"backfill,omitempty" doc:"ID of its backfill; missing for a dry run."`
	DueTimes int         `json:"due_times" doc:"Number of its due times to run."`
	First    []time.Time `json:"first,omitempty" doc:"The first 100 due times."`
}

// BackfillStep is a change to an unfinished backfill.
type BackfillStep string

// The steps.
const (
	BackfillPause  BackfillStep = "pause"
	BackfillResume BackfillStep = "resume"
	BackfillCancel BackfillStep = "cancel"
)

// Backfill is a backfill that has not ended.
type Backfill struct {
	Job string `json:"job"`
	run.Progress
	Total     int      `json:"total,omitzero" doc:"Number of its runs, including those that have yet to begin."`
	Blocked   int      `json:"blocked,omitzero" doc:"Number of runs that are blocked until a user intervenes."`
	BlockedBy []string `json:"blocked_by,omitempty" doc:"The jobs that the blocked runs wait for."`
}

// KeyReused is the warning about a request under the idempotency key of a different one.
const KeyReused = "this idempotency key was already used for a different request, which remains in effect. Send this request with a new key"
