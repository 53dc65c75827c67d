package admin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// RunRef identifies a run and says where its records are.
type RunRef struct {
	ID      run.ID    `json:"run"`
	Job     string    `json:"job"`
	Due     time.Time `json:"due"`
	Cluster string    `json:"cluster,omitempty"`
}

// RefOf returns the reference to a run.
func RefOf(r *ledger.Run) RunRef { return RunRef{r.ID, r.Job, r.Due, r.Cluster} }

// OnlyRun returns the run whose ID begins with prefix, among candidates of which the
// first of each run counts. It returns a *NoRunError or an *AmbiguousError unless there is exactly one.
func OnlyRun(prefix string, candidates []ledger.Run) (ledger.Run, error) {
	matches := slices.DeleteFunc(slices.Clone(candidates), func(r ledger.Run) bool {
		return prefix == "" || !strings.HasPrefix(strings.ToLower(string(r.ID)), strings.ToLower(prefix))
	})
	slices.SortStableFunc(matches, func(a, b ledger.Run) int { return cmp.Compare(a.ID, b.ID) })
	matches = slices.CompactFunc(matches, func(a, b ledger.Run) bool { return a.ID == b.ID && a.Job == b.Job })
	switch len(matches) {
	case 0:
		return ledger.Run{}, &NoRunError{prefix}
	case 1:
		return matches[0], nil
	}
	several := &AmbiguousError{Prefix: prefix}
	for i := range min(len(matches), MaxMatches) {
		several.Runs = append(several.Runs, RefOf(&matches[i]))
	}
	return ledger.Run{}, several
}

// RerunError says why a run cannot be requeued or replayed with the variables or the
// definition that it had of its own. Denied means that another role could do it.
type RerunError struct {
	Run    run.ID
	Reason string
	Denied bool
}

// Error implements error.
func (e *RerunError) Error() string {
	return fmt.Sprintf("run %s cannot be repeated: %s", e.Run, e.Reason)
}

// RunFilter selects runs. Zero fields match everything.
type RunFilter struct {
	Job    string
	States []run.State // see ParseStates
	Since  time.Time   // with an event at this time or later; see AllRunning
	Limit  int         // maximum number, the newest ones
	// Host selects the children on that host, or is AllHosts. Without it, children are left out.
	Host string
}

// AllRunning reports whether the filter selects started runs whatever Since says. It does
// if it names a job or that state, so that a command which has run for days is found.
func (f *RunFilter) AllRunning() bool {
	return f.Job != "" || slices.Contains(f.States, run.StateStarted)
}

// RunList contains runs, newest due time first. Known says that there are runs in any
// state. Dropped counts the oldest ones, which exceeded the limit of a backend.
type RunList struct {
	Runs    []ledger.Run `json:"runs"`
	Known   bool         `json:"known"`
	Dropped int          `json:"dropped"`
}

// Select returns the matching runs among those of f.Job. It reorders all.
func (f *RunFilter) Select(all []ledger.Run) RunList {
	all = slices.DeleteFunc(all, func(r ledger.Run) bool {
		return r.UpdatedAt().Before(f.Since) && (r.State != run.StateStarted || !f.AllRunning())
	})
	list := RunList{Runs: []ledger.Run{}, Known: len(all) > 0}
	slices.SortFunc(all, ledger.NewestFirst)
	for _, r := range all {
		if r.Host != f.Host && f.Host != AllHosts {
			continue
		}
		if (len(f.States) == 0 || slices.Contains(f.States, r.State)) && (f.Limit <= 0 || len(list.Runs) < f.Limit) {
			list.Runs = append(list.Runs, r)
		}
	}
	return list
}
