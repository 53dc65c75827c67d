package explain

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// WaitSources read the parts of a Situation. Running may have any order.
type WaitSources struct {
	Members func() (member.Roster, error)
	Running func() ([]ledger.Run, error)
	Job     func(name string) (*job.Job, error)
	Locks   func() ([]admin.Lock, error)
}

// Situation returns the situation at now. It reads each part when that is first needed, and stores the first error in failed.
func (s WaitSources) Situation(now time.Time, failed *error) *Situation {
	roster, running := readOnce(s.Members, failed), readOnce(s.Running, failed)
	return &Situation{
		Now:     now,
		Members: func() []member.Listed { return roster().Members },
		Running: sync.OnceValue(func() []ledger.Run { return slices.SortedFunc(slices.Values(running()), OldestFirst) }),
		Job:     admin.ReadOncePerJob(s.Job, failed),
		Locks:   readOnce(s.Locks, failed),
	}
}

// FindWaits returns what the runs wait for. It asks the reader only if one of them is overdue or has started.
func FindWaits(ctx context.Context, from admin.Reader, runs []ledger.Run, now time.Time) (admin.Waits, error) {
	var failed error
	s, waits := WaitSourcesOf(ctx, from, now).Situation(now, &failed), admin.Waits{}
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
func WaitSourcesOf(ctx context.Context, from admin.Reader, now time.Time) WaitSources {
	asked := 0
	allJobs := sync.OnceValues(func() ([]admin.JobStatus, error) { return from.Jobs(ctx, admin.JobFilter{}) })
	return WaitSources{
		Members: func() (member.Roster, error) { return from.Members(ctx, admin.MemberFilter{}) },
		Locks:   func() ([]admin.Lock, error) { return readLocks(ctx, from) },
		Running: func() ([]ledger.Run, error) {
			list, err := from.Runs(ctx, admin.RunFilter{States: []run.State{run.StateStarted}, Since: now, Host: admin.AllHosts, Brief: true})
			return list.Runs, err
		},
		Job: func(name string) (*job.Job, error) {
			asked++
			if asked <= singleJobs {
				return admin.JobOrNil(from.Job(ctx, name))
			}
			all, err := allJobs()
			i, found := slices.BinarySearchFunc(all, name, func(j admin.JobStatus, name string) int { return cmp.Compare(j.Job.Job.Name, name) })
			if !found {
				return nil, err
			}
			return &all[i].Job.Job, err
		},
	}
}

// readLocks asks only for the locks if the reader can do that. From Kafka, a status may take the events of a whole day.
func readLocks(ctx context.Context, from admin.Reader) ([]admin.Lock, error) {
	direct, ok := from.(interface {
		Locks(ctx context.Context) ([]admin.Lock, error)
	})
	if ok {
		return direct.Locks(ctx)
	}
	status, err := from.Status(ctx)
	return status.Locks, err
}

func readOnce[T any](read func() (T, error), failed *error) func() T {
	return sync.OnceValue(func() T {
		value, err := read()
		*failed = cmp.Or(*failed, err)
		return value
	})
}
