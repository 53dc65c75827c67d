package admin

import (
	"context"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// RunFilter selects runs. Zero fields match everything.
type RunFilter struct {
	Job string
	// Jobs selects by the names of jobs, also of deleted ones, and by their current labels.
	Jobs   Selector
	States []run.State // see ParseStates
	Since  time.Time   // with an event at this time or later; see AllOf
	Limit  int         // maximum number, the newest ones
	// Host selects the children on that host, or is AllHosts. Without it, children are left out.
	Host string

	Cluster, TimerKey  string
	Trigger            run.Trigger
	Worker             string // of the last attempt
	ExitCode           *int   // of the last attempt
	DueFrom, DueBefore time.Time

	// Brief leaves out the Tail of successful attempts, which a server has to read from Kafka.
	Brief bool

	// After is the last run of the previous page. Hidden selects runs that are left out as if they did
	// not exist. Both may be nil, and are not sent to a server.
	After  *ledger.Run
	Hidden func(*ledger.Run) bool
}

// AllOf reports whether the filter selects the runs in a state whatever Since says. It does for the unfinished
// states that it names, and for the started runs of a job, so that a run which has waited or run for days is found.
func (f *RunFilter) AllOf(s run.State) bool {
	if s == run.StateStarted && f.Job != "" {
		return true
	}
	return slices.Contains(f.States, s) && slices.Contains(statesOf("unfinished"), s)
}

// AllUnstarted reports whether AllOf holds for a state of the runs that wait for an attempt.
func (f *RunFilter) AllUnstarted() bool { return slices.ContainsFunc(statesOf("unstarted"), f.AllOf) }

// WantsState reports whether the filter selects runs in a state.
func (f *RunFilter) WantsState(s run.State) bool {
	return len(f.States) == 0 || slices.Contains(f.States, s)
}

// RunList contains whole runs, newest due time first. Known says that the jobs have runs in any
// state. Dropped counts the oldest ones, which exceeded MaxRunsPerJob.
type RunList struct {
	Runs    []ledger.Run `json:"runs"`
	Known   bool         `json:"known"`
	Dropped int          `json:"dropped"`
}

// MaxRunsPerJob limits the runs of one job in a list, and maxChildrenPerJob their parts on hosts.
const MaxRunsPerJob, maxChildrenPerJob = 10_000, 50_000

// RunQuota counts the runs of a list by job.
type RunQuota map[quotaKey]int

type quotaKey struct {
	job   string
	child bool
}

// Take counts the next run of the list, and reports whether there is room for it.
func (q RunQuota) Take(r *ledger.Run) (fits bool) {
	key, most := quotaKey{r.Job, r.IsChild()}, MaxRunsPerJob
	if key.child {
		most = maxChildrenPerJob
	}
	q[key]++
	return q[key] <= most
}

// RunSelection makes the answer to a RunFilter from runs in any order, and keeps only those that
// can still be part of it. Every backend uses it, so that they only differ in how they find candidates.
type RunSelection struct {
	f        RunFilter
	labelled map[string]bool // the jobs that have the labels; nil if the filter has none
	list     RunList
	trimmed  int       // the number of runs after the last trim
	cutoff   time.Time // the due time of the last run, if the list was full then
}

// NewRunSelection returns an empty selection. It asks the reader only if the filter has labels.
func NewRunSelection(ctx context.Context, from Reader, f RunFilter) (RunSelection, error) {
	s := RunSelection{f: f}
	if len(f.Jobs.Labels) == 0 {
		return s, nil
	}
	jobs, err := from.Jobs(ctx, f.Jobs.Filter())
	s.labelled = map[string]bool{}
	for i := range jobs {
		if j := &jobs[i].Job.Job; f.Jobs.Match(j) {
			s.labelled[j.Name] = true
		}
	}
	return s, err
}

// WantsJob reports whether the filter selects runs of a job.
func (s *RunSelection) WantsJob(name string) bool {
	switch {
	case s.f.Job != "" && name != s.f.Job:
		return false
	case s.labelled != nil:
		return s.labelled[name]
	}
	return s.f.Jobs.MatchesName(name)
}

// JobNames returns names that include all wanted jobs. It returns false if any job may be wanted.
func (s *RunSelection) JobNames() (names []string, listed bool) {
	switch {
	case s.f.Job != "":
		return []string{s.f.Job}, true
	case s.labelled != nil:
		for name := range s.labelled {
			names = append(names, name)
		}
		return names, true
	}
	names = s.f.Jobs.Names
	return names, len(names) > 0 && !slices.ContainsFunc(names, IsPattern)
}

// WantsDue reports whether a run with the due time can still be part of the answer.
func (s *RunSelection) WantsDue(due time.Time) bool {
	f := &s.f
	beforeEnd := f.DueBefore.IsZero() || due.Before(f.DueBefore)
	onEarlierPage := f.After != nil && due.After(f.After.Due)
	return beforeEnd && !onEarlierPage && !due.Before(f.DueFrom) && !due.Before(s.cutoff)
}

// Cutoff is like EarliestDue, but faster, and may be earlier.
func (s *RunSelection) Cutoff() time.Time { return s.cutoff }

// EarliestDue returns the due time before which no run can be part of the answer any more. It may be zero.
func (s *RunSelection) EarliestDue() time.Time {
	if s.f.Limit > 0 {
		s.trim()
	}
	return slices.MaxFunc([]time.Time{s.cutoff, s.f.DueFrom}, time.Time.Compare)
}

// Covers reports whether a run is of a wanted job and period, and so counts for RunList.Known.
func (s *RunSelection) Covers(r *ledger.Run) bool {
	inPeriod := s.f.AllOf(r.State) || !r.UpdatedAt().Before(s.f.Since)
	hidden := s.f.Hidden != nil && s.f.Hidden(r)
	return inPeriod && !hidden && s.WantsJob(r.Job)
}

// Wants reports whether a run can still be part of the answer.
func (s *RunSelection) Wants(r *ledger.Run) bool { return s.Covers(r) && s.matches(r) }

func (s *RunSelection) matches(r *ledger.Run) bool {
	f := &s.f
	onEarlierPage := f.After != nil && ledger.NewestFirst(*r, *f.After) <= 0
	return s.WantsDue(r.Due) && !onEarlierPage && f.Matches(r)
}

// Matches applies the filters that are not about a run's job or its time. A new filter only needs a case here:
// every reader asks Matches, and uses its indexes merely to ask about fewer runs.
func (f *RunFilter) Matches(r *ledger.Run) bool {
	last, _ := r.Last()
	exited := last.Outcome != nil && last.Outcome.Status == ""
	byAttempt := SelectedByAttempt(f.States, r)
	hostImplied := f.Host == "" && byAttempt
	anyHost := f.Host == AllHosts || hostImplied
	switch {
	case !f.WantsState(r.State) && !byAttempt:
	case !anyHost && r.Host != f.Host:
	case f.Cluster != "" && r.Cluster != f.Cluster:
	case f.TimerKey != "" && r.TimerKey != f.TimerKey:
	case f.Trigger != "" && r.Trigger != f.Trigger:
	case f.Worker != "" && last.Worker != f.Worker:
	case f.ExitCode != nil && !exited:
	case f.ExitCode != nil && last.Outcome.ExitCode != *f.ExitCode:
	default:
		return true
	}
	return false
}

// Add adds a run if it is wanted. Each run may be added once.
func (s *RunSelection) Add(r *ledger.Run) {
	if !s.Covers(r) {
		return
	}
	s.list.Known = true
	if !s.matches(r) {
		return
	}
	kept := *r
	if s.f.Brief {
		kept.Attempts = withoutSuccessTails(r.Attempts)
	}
	s.list.Runs = append(s.list.Runs, kept)
	if len(s.list.Runs) >= max(2*s.trimmed, s.f.Limit) {
		s.trim()
	}
}

func withoutSuccessTails(attempts []ledger.Attempt) []ledger.Attempt {
	attempts = slices.Clone(attempts)
	for i := range attempts {
		if o := attempts[i].Outcome; o != nil && o.State == run.StateSucceeded {
			brief := *o
			brief.Tail, attempts[i].Outcome = "", &brief
		}
	}
	return attempts
}

// trim sorts the runs, and removes those beyond the limits.
func (s *RunSelection) trim() {
	runs := s.list.Runs
	if len(runs) == s.trimmed {
		return
	}
	slices.SortFunc(runs, ledger.NewestFirst)
	kept, quota := runs[:0], RunQuota{}
	for i := range runs {
		if !quota.Take(&runs[i]) {
			s.list.Dropped++
			continue
		}
		kept = append(kept, runs[i])
		if len(kept) == s.f.Limit {
			s.cutoff = runs[i].Due
			break
		}
	}
	clear(runs[len(kept):])
	s.list.Runs, s.trimmed = kept, len(kept)
}

// List returns the answer.
func (s *RunSelection) List() RunList {
	s.trim()
	if s.list.Runs == nil {
		s.list.Runs = []ledger.Run{}
	}
	return s.list
}
