package chains

import (
	"time"

	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// BackfillOptions selects due times of the past to run.
type BackfillOptions struct {
	From       time.Time `json:"from" doc:"Start of the time range."`
	To         time.Time `json:"to" doc:"End of the time range, inclusive."`
	OnlyMissed bool      `json:"only_missed,omitempty" doc:"Omit due times that have already run."`
	Parallel   int       `json:"parallel,omitempty" minimum:"0" maximum:"20" doc:"Maximum number of unfinished runs of the backfill; 0 means 4, or 1 for a repair."`
	DryRun     bool      `json:"dry_run,omitempty" doc:"Only return what would run."`

	IncludeUnknown  bool `json:"include_unknown,omitzero" doc:"With only_missed, also run the due times that may have run without a record, as before a restore or under a deleted job of the same name."`
	CurrentSchedule bool `json:"current_schedule,omitzero" doc:"Use the current schedule, instead of those that the job had in the time range."`
	// Params are values for the job's parameters, for all runs of the backfill.
	Params map[string]string `json:"params,omitempty"`
	// Key is an idempotency key, as in requests.RunOptions.
	Key string `json:"-"`
	// KeyIsShared makes the key count for all users, so that two people who repeat one dead run do so once.
	KeyIsShared bool `json:"-"`
	requests.NeedsOptions
}

// MaxFirst is the maximum number of due times in BackfillResult.First.
const MaxFirst = 100

// BackfillResult says what a backfill runs. It has no ID if nothing was requested.
type BackfillResult struct {
	Backfill string         `json:"backfill,omitempty" doc:"ID of the backfill and of its chain; missing for a dry run."`
	Again    bool           `json:"again,omitempty" doc:"True if this repeats an earlier request with the same key, which has no further effect."`
	DueTimes int            `json:"due_times" doc:"Number of due times to run."`
	First    []time.Time    `json:"first" doc:"The first 100 due times."`
	Period   periods.Period `json:"period,omitzero" doc:"The time range, which includes its end."`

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
