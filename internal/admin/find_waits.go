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
	"github.com/belfry-cron/belfry/internal/core/topic"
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
	s, waits := WaitSourcesOf(ctx, from, now).Situation(now, &failed), Waits{}
	for i := range runs {
		if w := s.WaitOf(&runs[i]); w != nil {
			waits[runs[i].ID] = w
		}
	}
	return waits, failed
}

// singleJobs is how many definitions a Situation reads one by one, before it reads all.
const singleJobs = 20

// WaitSourcesOf returns sources that ask a reader.
func WaitSourcesOf(ctx context.Context, from Reader, now time.Time) WaitSources {
	asked := 0
	allJobs := sync.OnceValues(func() ([]JobStatus, error) { return from.Jobs(ctx, JobFilter{}) })
	return WaitSources{
		Members: func() (member.Roster, error) { return from.Members(ctx, MemberFilter{}) },
		Locks:   func() ([]Lock, error) { return readLocks(ctx, from) },
		Running: func() ([]ledger.Run, error) {
			list, err := from.Runs(ctx, RunFilter{States: []run.State{run.StateStarted}, Since: now, Host: AllHosts, Brief: true})
			return list.Runs, err
		},
		Job: func(name string) (*job.Job, error) {
			asked++
			if asked <= singleJobs {
				return JobOrNil(from.Job(ctx, name))
			}
			all, err := allJobs()
			i, found := slices.BinarySearchFunc(all, name, func(j JobStatus, name string) int { return cmp.Compare(j.Job.Job.Name, name) })
			if !found {
				return nil, err
			}
			return &all[i].Job.Job, err
		},
	}
}

// readLocks asks only for the locks if the reader can do that. From Kafka, a status may take the events of a whole day.
func readLocks(ctx context.Context, from Reader) ([]Lock, error) {
	direct, ok := from.(interface {
		Locks(ctx context.Context) ([]Lock, error)
	})
	if ok {
		return direct.Locks(ctx)
	}
	status, err := from.Status(ctx)
	return status.Locks, err
}

// JobOrNil returns the definition in a result of Reader.Job. A missing job is nil, and not an error.
func JobOrNil(j topic.Job, err error) (*job.Job, error) {
	switch {
	case errors.As(err, new(*NoJobError)):
		return nil, nil
	case err != nil:
		return nil, err
	}
	return &j.Job, nil
}
