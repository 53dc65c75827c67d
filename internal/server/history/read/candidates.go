package read

import (
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// indexScan is one way to find runs: an index, and the conditions that bound the search in it.
type indexScan struct {
	index string
	where *conditions
}

// maxJobScans is for how many jobs the runs of each are scanned, and not those of all jobs.
const maxJobScans = 100

// scansFor returns index scans that together have each run of some jobs, or of all (nil), that the states of f may select.
func scansFor(jobs []int64, f *runs.Filter) (scans []indexScan) {
	switch {
	case jobs != nil && len(jobs) <= maxJobScans:
		for _, id := range jobs {
			where := condition("r.job = ?", id)
			inStates(where, f.States)
			scans = append(scans, indexScan{"runs_job", where})
		}
	case f.WantsState(run.StateSucceeded):
		scans = append(scans, indexScan{"runs_due", &conditions{}})
	default:
		for _, s := range slices.Compact(slices.Sorted(slices.Values(runs.CandidateStates(f.States)))) {
			scans = append(scans, indexScan{"runs_state", inState(s)})
		}
	}
	return scans
}

// inState requires a state other than succeeded. SQLite uses the partial index runs_state only if a query repeats its condition.
func inState(s run.State) *conditions {
	return condition("r.state = ? AND r.state <> 5", model.StateColumn(s))
}

// inStates requires one of the candidates for the states, if there are any.
func inStates(where *conditions, states []run.State) {
	var args []any
	for _, s := range runs.CandidateStates(states) {
		args = append(args, model.StateColumn(s))
	}
	if len(args) > 0 {
		where.and("+r.state IN (?"+strings.Repeat(", ?", len(args)-1)+")", args...)
	}
}

// narrow leaves out rows by their columns, so that fewer are decoded. It is only for speed: f.Matches decides.
func narrow(where *conditions, f *runs.Filter) {
	inStates(where, f.States)
	where.equal("r.cluster", f.Cluster)
	where.equal("r.worker", f.Worker)
	where.equal("r.trigger", string(f.Trigger))
	if f.ExitCode != "" {
		where.and("r.exit = ?", f.ExitCode.Int())
	}
	if f.Host != runs.AllHosts {
		where.equal("r.worker", f.Host)
	}
	if f.Host == "" && !runs.SelectsByAttempt(f.States) {
		where.and(model.NotChild)
	}
}
