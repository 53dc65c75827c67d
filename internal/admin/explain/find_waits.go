package explain

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// FindWaits returns what each of the runs waits for, such as a slot or a lock, for lists. It only asks the
// reader for workers and other runs if one of them is overdue or has started.
func FindWaits(ctx context.Context, from Source, runs []ledger.Run, now time.Time) (waits.ByRun, error) {
	var failed error
	s, found := WaitSourcesOf(ctx, from, now).Situation(now, &failed), waits.ByRun{}
	for i := range runs {
		if w := s.WaitOf(&runs[i]); w != nil {
			found[runs[i].ID] = w
		}
	}
	return found, failed
}

// singleJobs is how many definitions a Situation reads one by one, before it reads all.
const singleJobs = 20

// WaitSourcesOf returns the functions with which package waits asks a reader for workers, locks,
// running runs and definitions. After 20 single definitions it reads all at once.
func WaitSourcesOf(ctx context.Context, from Source, now time.Time) waits.Sources {
	asked := 0
	allJobs := sync.OnceValues(func() ([]jobs.JobStatus, error) { return from.Jobs(ctx, jobs.Filter{}) })
	return waits.Sources{
		Members: func() (member.Roster, error) { return from.Members(ctx, members.Filter{}) },
		Locks:   func() ([]states.Lock, error) { return readLocks(ctx, from) },
		Running: func() ([]ledger.Run, error) {
			list, err := from.Runs(ctx, runs.Filter{States: []run.State{run.StateStarted}, Since: now, Host: runs.AllHosts, Brief: true})
			return list.Runs, err
		},
		Job: func(name string) (*job.Job, error) {
			asked++
			if asked <= singleJobs {
				return jobs.OrNil(from.Job(ctx, name))
			}
			all, err := allJobs()
			i, found := slices.BinarySearchFunc(all, name, func(j jobs.JobStatus, name string) int { return cmp.Compare(j.Job.Job.Name, name) })
			if !found {
				return nil, err
			}
			return &all[i].Job.Job, err
		},
	}
}

// readLocks returns the locks that are held. It takes them from the status unless the reader can
// read only them. From Kafka, a status may take the events of a whole day.
func readLocks(ctx context.Context, from Source) ([]states.Lock, error) {
	direct, ok := from.(interface {
		Locks(ctx context.Context) ([]states.Lock, error)
	})
	if ok {
		return direct.Locks(ctx)
	}
	status, err := from.Status(ctx)
	return status.Locks, err
}
