package admin

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Waits has the waits of the runs that have not started.
type Waits map[run.ID]*Wait

// WaitingRun is a run with its wait, which is nil unless it has one.
type WaitingRun struct {
	ledger.Run
	Wait *Wait `json:"wait,omitempty"`
}

// With returns the runs with their waits.
func (w Waits) With(runs []ledger.Run) []WaitingRun {
	all := make([]WaitingRun, len(runs))
	for i, r := range runs {
		all[i] = WaitingRun{r, w[r.ID]}
	}
	return all
}

// FindWaits returns what the runs wait for. It asks the reader only if one of them is overdue or has started.
func FindWaits(ctx context.Context, from Reader, runs []ledger.Run, now time.Time) (Waits, error) {
	var failed error
	s, waits := ReadSituation(ctx, from, now, &failed), Waits{}
	for i := range runs {
		if w := s.WaitOf(&runs[i]); w != nil {
			waits[runs[i].ID] = w
		}
	}
	return waits, failed
}

// singleJobs is how many definitions a Situation reads one by one, before it reads all.
const singleJobs = 20

// ReadSituation returns a Situation that asks the reader for each part when it first needs it.
// It stores the first error in failed.
func ReadSituation(ctx context.Context, from Reader, now time.Time, failed *error) *Situation {
	jobs, complete := map[string]*job.Job{}, false
	return &Situation{
		Now: now,
		Members: sync.OnceValue(func() []member.Listed {
			roster, err := from.Members(ctx, MemberFilter{})
			*failed = cmp.Or(*failed, err)
			return roster.Members
		}),
		Locks: sync.OnceValue(func() []Lock {
			status, err := from.Status(ctx)
			*failed = cmp.Or(*failed, err)
			return status.Locks
		}),
		Running: sync.OnceValue(func() []ledger.Run {
			list, err := from.Runs(ctx, RunFilter{States: []run.State{run.StateStarted}, Since: now, Host: AllHosts, Brief: true})
			*failed = cmp.Or(*failed, err)
			return slices.SortedFunc(slices.Values(list.Runs), OldestFirst)
		}),
		Job: func(name string) *job.Job {
			if j, known := jobs[name]; known || complete {
				return j
			}
			if complete = len(jobs) == singleJobs; complete {
				all, err := from.Jobs(ctx, JobFilter{})
				*failed = cmp.Or(*failed, err)
				for i := range all {
					jobs[all[i].Job.Job.Name] = &all[i].Job.Job
				}
				return jobs[name]
			}
			j, err := from.Job(ctx, name)
			if jobs[name] = nil; err == nil {
				jobs[name] = &j.Job
			} else if !errors.As(err, new(*NoJobError)) {
				*failed = cmp.Or(*failed, err)
			}
			return jobs[name]
		},
	}
}
