package chains

import (
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/core/advice"
	"github.com/belfry-cron/belfry/internal/core/chain"
)

// Options ask for a run, a backfill or a repair of jobs that belong together.
type Options struct {
	Kind chain.Kind `json:"kind" enum:"run,backfill,repair" doc:"A repair runs what failed or was lost in these jobs and downstream of them."`
	Jobs []string   `json:"jobs" minItems:"1" maxItems:"1000" doc:"The jobs at which the chain starts."`
	// Env is as in requests.RunOptions. From is the earliest due time of a repair, or zero.
	Env map[string]string `json:"env,omitempty" doc:"For a run, environment variables of the first jobs. They need the role editor."`

	ExcludePaused bool `json:"exclude_paused,omitzero" doc:"For a repair, leave out the due times that a pause has skipped."`
	IncludeMissed bool `json:"include_missed,omitzero" doc:"For a repair, also run what jobs without needs have skipped, as in an outage."`
	BackfillOptions
}

// Plan says what a chain runs. It has no ID if nothing was requested.
type Plan struct {
	Chain    string         `json:"chain,omitempty" doc:"ID of the chain; missing for a dry run, and if there is nothing to run."`
	Again    bool           `json:"again,omitzero" doc:"True if this repeats an earlier request, so that it has no further effect."`
	Parts    []Part         `json:"parts" doc:"Each part comes after those that it needs."`
	Warnings []string       `json:"warnings,omitempty" doc:"Warnings about runs that are left out or would be blocked."`
	Period   periods.Period `json:"period,omitzero" doc:"The time range of a backfill, which includes its end."`

	IncludesPaused bool `json:"includes_paused,omitzero" doc:"True if a repair has due times that a pause has skipped."`

	// Actions are those that the warnings advise.
	Actions advice.Index `json:"-"`
}

// Part is what one job runs in a chain.
type Part struct {
	requests.Receipt
	Needs    []string    `json:"needs,omitempty" doc:"The jobs of the chain that it waits for."`
	DueTimes int         `json:"due_times" doc:"Number of its runs."`
	First    []time.Time `json:"first" doc:"The first 100 of their due times."`
	Zone     string      `json:"timezone"`
}

// Total returns the number of runs of all jobs of the chain.
func (p *Plan) Total() (n int) {
	for i := range p.Parts {
		n += p.Parts[i].DueTimes
	}
	return n
}

// ReceiptOf returns the plan as the receipt of a requested run of one of its first jobs. The
// jobs that need that one, directly or not, are listed as downstream.
func (p *Plan) ReceiptOf(name string) (r requests.Receipt) {
	reached := map[string]bool{name: true}
	for i := range p.Parts {
		if part := &p.Parts[i]; part.Job == name {
			r = part.Receipt
		} else if slices.ContainsFunc(part.Needs, func(need string) bool { return reached[need] }) {
			reached[part.Job], r.Downstream = true, append(r.Downstream, part.Receipt)
		}
	}
	r.Chain, r.Warnings = p.Chain, p.Warnings
	return r
}

// BackfillOf returns the plan as the result of a backfill of one of its first jobs. All other jobs are listed as downstream.
func (p *Plan) BackfillOf(name string) BackfillResult {
	r := BackfillResult{Backfill: p.Chain, Again: p.Again, Period: p.Period, Warnings: p.Warnings}
	for i := range p.Parts {
		if part := &p.Parts[i]; part.Job == name {
			r.DueTimes, r.First = part.DueTimes, part.First
		} else {
			r.Downstream = append(r.Downstream, DownstreamBackfill{part.Job, part.Request, part.DueTimes, part.First})
		}
	}
	return r
}

// ChainStop, as a step of ChangeChain, is like BackfillCancel and also stops the runs that were dispatched.
const ChainStop BackfillStep = "stop"

// NotFoundError says that not exactly one chain has an ID with the prefix.
type NotFoundError struct{ Prefix string }

// Error implements error.
func (e *NotFoundError) Error() string {
	return fmt.Sprintf("there is no chain %.60q, or that ID is too short to be unique", e.Prefix)
}

// MaxDownstream is how many downstream jobs a run or a backfill can include.
const MaxDownstream = 1000
