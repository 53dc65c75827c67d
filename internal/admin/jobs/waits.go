package jobs

import (
	"context"

	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// addWaits sets the Wait of scanned jobs, such as for a slot or a lock. It runs after the scan, because a wait depends on
// the runs of other jobs. work has the unfinished runs and due timers of the jobs that have any.
func (s *jobScan) addWaits(ctx context.Context, jobs []JobState, work map[string]unfinishedWork) (failed error) {
	sources := waits.Sources{
		Job:     func(name string) (*job.Job, error) { return s.known[name], nil },
		Members: func() (member.Roster, error) { return members.Read(ctx, s.t, members.Filter{}) },
		Locks:   func() ([]states.Lock, error) { return s.locks, nil },
		Running: func() ([]ledger.Run, error) { return s.started, nil },
	}
	if s.partitions != nil { // other jobs are only read if a run waits for them
		sources.Locks = func() ([]states.Lock, error) { return states.ReadLocks(ctx, s.t) }
		sources.Running = func() ([]ledger.Run, error) { return s.readAllStarted(ctx) }
	}
	situation := sources.Situation(s.t.CurrentTime(), &failed)
	for i := range jobs {
		j := &jobs[i].Job.Job
		if w, has := work[j.Name]; has {
			s.known[j.Name] = j
			jobs[i].Wait = situation.WaitOfJob(j.Name, w.runs, w.runs, w.timers)
		}
	}
	return failed
}

// readAllStarted reads the running runs of all jobs, and adds their definitions to s.known. A scan of
// only some jobs needs that to say who takes the slots for which they wait.
func (s *jobScan) readAllStarted(ctx context.Context) (started []ledger.Run, err error) {
	var names []string
	err = states.EachOfAll(ctx, s.t, func(st *jobstate.JobState) {
		if runs := startedRuns(st); len(runs) > 0 {
			started, names = append(started, runs...), append(names, st.Job)
		}
	})
	if err != nil {
		return nil, err
	}
	return started, s.readMissing(ctx, names)
}
