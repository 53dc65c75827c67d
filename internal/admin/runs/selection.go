package runs

import (
	"context"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// AllHosts, as Filter.Host, selects the children on all hosts as well as the other runs.
const AllHosts = "*"

// List contains whole runs, newest due time first. Known says that the jobs have runs in any
// state. Dropped counts the oldest ones, which exceeded MaxPerJob.
type List struct {
	Runs    []ledger.Run `json:"runs"`
	Known   bool         `json:"known"`
	Dropped int          `json:"dropped"`
}

// MaxPerJob limits the runs of one job in a list, and maxChildrenPerJob their parts on hosts.
const MaxPerJob, maxChildrenPerJob = 10_000, 50_000

// Quota counts the runs of a list by job.
type Quota map[quotaKey]int

type quotaKey struct {
	job   string
	child bool
}

// Take counts the next run of the list, and reports whether there is room for it.
func (q Quota) Take(r *ledger.Run) (fits bool) {
	key, most := quotaKey{r.Job, r.IsChild()}, MaxPerJob
	if key.child {
		most = maxChildrenPerJob
	}
	q[key]++
	return q[key] <= most
}

// Selection makes the answer to a Filter from runs in any order, and keeps only those that
// can still be part of it. Every backend uses it, so that they only differ in how they find candidates.
type Selection struct {
	f        Filter
	labelled map[string]bool // the jobs that have the labels; nil if the filter has none
	list     List
	trimmed  int       // the number of runs after the last trim
	cutoff   time.Time // the due time of the last run, if the list was full then
}

// NewSelection returns an empty selection. It asks the reader only if the filter has labels.
func NewSelection(ctx context.Context, listJobs func(context.Context, jobs.Filter) ([]jobs.JobStatus, error), f Filter) (Selection, error) {
	s := Selection{f: f}
	if len(f.Jobs.Labels) == 0 {
		return s, nil
	}
	jobs, err := listJobs(ctx, f.Jobs.Filter())
	s.labelled = map[string]bool{}
	for i := range jobs {
		if j := &jobs[i].Job.Job; f.Jobs.Match(j) {
			s.labelled[j.Name] = true
		}
	}
	return s, err
}

// WantsJob reports whether the filter selects runs of a job.
func (s *Selection) WantsJob(name string) bool {
	switch {
	case s.f.Job != "" && name != s.f.Job:
		return false
	case s.labelled != nil:
		return s.labelled[name]
	}
	return s.f.Jobs.MatchesName(name)
}

// JobNames returns names that include all wanted jobs. It returns false if any job may be wanted.
func (s *Selection) JobNames() (names []string, listed bool) {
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
	return names, len(names) > 0 && !slices.ContainsFunc(names, jobs.IsPattern)
}

// WantsDue reports whether a run with the due time can still be part of the answer.
func (s *Selection) WantsDue(due time.Time) bool {
	f := &s.f
	beforeEnd := f.DueBefore.IsZero() || due.Before(f.DueBefore)
	onEarlierPage := f.After != nil && due.After(f.After.Due)
	return beforeEnd && !onEarlierPage && !due.Before(f.DueFrom) && !due.Before(s.cutoff)
}

// Cutoff is like EarliestDue, but faster, and may be earlier.
func (s *Selection) Cutoff() time.Time { return s.cutoff }

// EarliestDue returns the due time before which no run can be part of the answer any more. It may be zero.
func (s *Selection) EarliestDue() time.Time {
	if s.f.Limit > 0 {
		s.trim()
	}
	return slices.MaxFunc([]time.Time{s.cutoff, s.f.DueFrom}, time.Time.Compare)
}

// Covers reports whether a run is of a wanted job and period, and so counts for List.Known.
func (s *Selection) Covers(r *ledger.Run) bool {
	inPeriod := s.f.AllOf(r.State) || !r.UpdatedAt().Before(s.f.Since)
	hidden := s.f.Hidden != nil && s.f.Hidden(r)
	return inPeriod && !hidden && s.WantsJob(r.Job)
}

// Wants reports whether a run can still be part of the answer.
func (s *Selection) Wants(r *ledger.Run) bool { return s.Covers(r) && s.matches(r) }

func (s *Selection) matches(r *ledger.Run) bool {
	f := &s.f
	onEarlierPage := f.After != nil && ledger.NewestFirst(*r, *f.After) <= 0
	return s.WantsDue(r.Due) && !onEarlierPage && f.Matches(r)
}

// Add adds a run if it is wanted. Each run may be added once.
func (s *Selection) Add(r *ledger.Run) {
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
func (s *Selection) trim() {
	runs := s.list.Runs
	if len(runs) == s.trimmed {
		return
	}
	slices.SortFunc(runs, ledger.NewestFirst)
	kept, quota := runs[:0], Quota{}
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
func (s *Selection) List() List {
	s.trim()
	if s.list.Runs == nil {
		s.list.Runs = []ledger.Run{}
	}
	return s.list
}
