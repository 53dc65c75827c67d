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

// Take counts the next run of a list, and reports whether its job is still within the limit of
// runs for one list. Runs on single hosts have a limit of their own.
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

// NewSelection returns an empty selection for a filter. Runs do not record labels, so if the
// filter has any, it calls listJobs to find the jobs that have them now.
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

// WantsJob reports whether the named job has the name, pattern and labels that the filter asks for.
func (s *Selection) WantsJob(name string) bool {
	switch {
	case s.f.Job != "" && name != s.f.Job:
		return false
	case s.labelled != nil:
		return s.labelled[name]
	}
	return s.f.Jobs.MatchesName(name)
}

// JobNames returns names that include all jobs whose runs are wanted, so that a reader can look only
// at those. It returns false if any job may be wanted, as with a pattern.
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

// WantsDue reports whether a run with this due time can still be part of the answer: it is in the
// filter's period and on this page, and not older than a list that is already full.
func (s *Selection) WantsDue(due time.Time) bool {
	f := &s.f
	beforeEnd := f.DueBefore.IsZero() || due.Before(f.DueBefore)
	onEarlierPage := f.After != nil && due.After(f.After.Due)
	return beforeEnd && !onEarlierPage && !due.Before(f.DueFrom) && !due.Before(s.cutoff)
}

// Cutoff returns a due time before which no run can enter the list any more, or zero. Unlike
// EarliestDue it does not sort the list first, so it is faster and may be earlier.
func (s *Selection) Cutoff() time.Time { return s.cutoff }

// EarliestDue returns the due time before which no run can be part of the answer any more, so that a reader
// can stop there. It is zero while the list is not full and the filter has no start.
func (s *Selection) EarliestDue() time.Time {
	if s.f.Limit > 0 {
		s.trim()
	}
	return slices.MaxFunc([]time.Time{s.cutoff, s.f.DueFrom}, time.Time.Compare)
}

// Covers reports whether a run is of a wanted job and period, whatever its state or other details. Such a
// run sets List.Known, which tells "no run matches" from "there are no runs".
func (s *Selection) Covers(r *ledger.Run) bool {
	inPeriod := s.f.AllOf(r.State) || !r.UpdatedAt().Before(s.f.Since)
	hidden := s.f.Hidden != nil && s.f.Hidden(r)
	return inPeriod && !hidden && s.WantsJob(r.Job)
}

// Wants reports whether a run matches the whole filter, and is new enough to be part of the answer still.
func (s *Selection) Wants(r *ledger.Run) bool { return s.Covers(r) && s.matches(r) }

// matches reports whether a run has the due time, the place after the previous page, and the
// details that the filter asks for. Covers checks its job and its period.
func (s *Selection) matches(r *ledger.Run) bool {
	f := &s.f
	onEarlierPage := f.After != nil && ledger.NewestFirst(*r, *f.After) <= 0
	return s.WantsDue(r.Due) && !onEarlierPage && f.Matches(r)
}

// Add adds a copy of a run if the filter selects it. Each run may be added once. From time to time,
// the runs beyond the limit are dropped, so that the memory stays bounded.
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

// withoutSuccessTails returns a copy of attempts in which the successful ones lack the end of their
// output. A history does not keep that, so brief lists leave it out for all readers.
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

// trim sorts the runs, newest first, and removes those beyond the filter's limit or the limit for
// one job. If the list is full, it notes the last due time as the cutoff.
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

// List returns the selected runs, newest due time first and within the limits.
func (s *Selection) List() List {
	s.trim()
	if s.list.Runs == nil {
		s.list.Runs = []ledger.Run{}
	}
	return s.list
}
