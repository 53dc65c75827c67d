package history

import (
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// RunSearch selects runs by more than an admin.RunFilter can. Zero fields match everything.
type RunSearch struct {
	Job, Cluster string
	JobPart      string            // a substring of the job's name; ignores the case of ASCII letters
	Worker       string            // of the last attempt
	Labels       map[string]string // all must match the current labels of the job
	States       []run.State
	Trigger      run.Trigger
	ExitCode     *int      // of the last attempt
	From, To     time.Time // due at From or later, and before To, in microseconds
	Text         string    // a substring of the stored output; ignores case
	TimerKey     string
	// Host selects the children on that host. Otherwise only Worker, ExitCode and Text find children.
	Host string
	// WithSkips includes due times that were skipped together, unless the
	// filter has a worker, trigger, exit code or text. Their state is skipped.
	WithSkips bool
	After     string // RunPage.Next of the previous page
	Limit     int    // at most 500; default: 100
}

// RunRow is a run, or several due times that were skipped together. For these,
// only Skip, Job, Due, State and Reason are set.
type RunRow struct {
	ID      run.ID      `json:"run,omitempty"`
	Job     string      `json:"job"`
	Cluster string      `json:"cluster,omitempty"`
	Due     time.Time   `json:"due"`
	Trigger run.Trigger `json:"trigger,omitempty"`
	State   run.State   `json:"state"`
	Reason  string      `json:"reason,omitempty"`
	// MissedBy is as in run.Event. A range of skips has its own.
	MissedBy run.MissedBy `json:"-"`

	NotBefore time.Time `json:"not_before,omitzero"`
	// StartedAt, EndedAt and the fields after them describe the last attempt.
	// If it has no end, EndedAt is that of the run.
	StartedAt time.Time     `json:"started_at,omitzero"`
	EndedAt   time.Time     `json:"ended_at,omitzero"`
	Duration  time.Duration `json:"duration_ms,omitzero"`
	Lateness  time.Duration `json:"lateness_ms,omitzero"`
	Attempts  int           `json:"attempts,omitzero"`
	ExitCode  *int          `json:"exit_code,omitempty"`
	Status    string        `json:"status,omitempty"` // instead of ExitCode, for runs that are not commands
	Worker    string        `json:"worker,omitempty"`
	// Why says in a sentence how the last attempt ended, unless it succeeded. It quotes
	// a line of the output.
	Why string `json:"why,omitempty"`
	// Version is the version of the definition that was current when the last
	// attempt was enqueued, or empty if unknown.
	Version string `json:"version,omitempty"`

	// Params are the values of the job's parameters.
	Params map[string]string `json:"params,omitempty"`
	// TimerKey is the key of the timer that has made the run.
	TimerKey string `json:"timer_key,omitempty"`

	// Parent and Host are set on the part of a run that is on one host. That parent has the number
	// of its Hosts and, at its end, HostResults.
	Parent      run.ID           `json:"parent,omitempty"`
	Host        string           `json:"host,omitempty"`
	Hosts       int              `json:"host_count,omitzero"`
	HostResults *run.HostResults `json:"host_results,omitzero"`
	// WaitsFor lists the jobs whose results a waiting run lacks. Marked says that somebody marked
	// the run as succeeded.
	WaitsFor []string `json:"waits_for,omitempty"`
	Marked   bool     `json:"marked,omitzero"`

	// Wait says what the run waits for, unless it has started. Rows in changes do not have it.
	Wait *admin.Wait `json:"wait,omitempty"`

	Skip *ledger.Skip `json:"skip,omitempty"`
}

// RunPage is a page of runs, latest due time first. Next is empty on the last
// page. A page can contain fewer rows than requested, or none, and still have a
// Next, because the number of searched runs is limited. Until is how far back
// the search went.
type RunPage struct {
	Runs  []RunRow  `json:"runs"`
	Next  string    `json:"next,omitempty"`
	Until time.Time `json:"until,omitzero"`
	// Warning is set by the API, if the request has a text.
	Warning string `json:"warning,omitempty" doc:"Says which output a search for text does not cover."`
	// Period is set by the API, if the request has one.
	Period admin.Period `json:"period,omitzero" doc:"The time range, which excludes its end."`
}

// Tail is the end of the output of a run, over all attempts.
type Tail struct {
	// Chunks are in the order of the attempts, with at most TailBytes in total.
	Chunks []run.Output `json:"chunks"`
	// Before is the number of bytes before them.
	Before int64 `json:"before,omitzero"`
}

// TailBytes is the maximum size of the stored output of a run.
const TailBytes = 64 << 10

// RunDetail is everything known about a run.
type RunDetail struct {
	Row RunRow     `json:"row"`
	Run ledger.Run `json:"ledger"`
	// Definition is the definition that the run used, or nil if unknown.
	Definition *Definition `json:"definition,omitempty"`
	// Tail is empty for successful runs that are not among the last 20 of their
	// job.
	Tail Tail `json:"tail"`
	// Hosts has the children of a parent.
	Hosts []RunRow `json:"hosts,omitempty"`
}
