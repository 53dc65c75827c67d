package runs

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Filter selects runs. Zero fields match everything.
type Filter struct {
	Job string
	// Jobs selects by the names of jobs, also of deleted ones, and by their current labels.
	Jobs   jobs.Selector
	States []run.State // see ParseStates
	Since  time.Time   // with an event at this time or later; see AllOf
	Limit  int         // maximum number, the newest ones
	Conditions
	DueFrom, DueBefore time.Time

	// Brief leaves out the Tail of successful attempts, which a server has to read from Kafka.
	Brief bool

	// After is the last run of the previous page. Hidden selects runs that are left out as if they did
	// not exist. Both may be nil, and are not sent to a server.
	After  *ledger.Run
	Hidden func(*ledger.Run) bool
}

// AllOf reports whether the filter selects the runs in a state however old they are, despite Since. It does for the
// unfinished states that it names, and for the started runs of one job, so that a run which has waited or run for days is
// found.
func (f *Filter) AllOf(s run.State) bool {
	if s == run.StateStarted && f.Job != "" {
		return true
	}
	return slices.Contains(f.States, s) && slices.Contains(statesOf("unfinished"), s)
}

// AllUnstarted reports whether the filter asks for queued, claimed or waiting runs, which it selects however old they are.
func (f *Filter) AllUnstarted() bool { return slices.ContainsFunc(statesOf("unstarted"), f.AllOf) }

// WantsState reports whether the filter selects runs in a state. A filter without states selects all.
func (f *Filter) WantsState(s run.State) bool {
	return len(f.States) == 0 || slices.Contains(f.States, s)
}

// Matches reports whether a run has one of the filter's states, and meets its Conditions. Selection checks its job and
// its time. Every reader asks Matches, and uses its indexes merely to ask about fewer runs.
func (f *Filter) Matches(r *ledger.Run) bool {
	byAttempt := SelectedByAttempt(f.States, r)
	if !f.WantsState(r.State) && !byAttempt {
		return false
	}
	hostImplied := f.Host == "" && byAttempt
	return f.matches(r, f.Host == AllHosts || hostImplied)
}
