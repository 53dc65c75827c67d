package query

import (
	"context"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// addWaits sets the Wait of jobs that s has scanned. work has that of those with any.
func (s *jobScan) addWaits(ctx context.Context, jobs []admin.JobState, work map[string]unfinishedWork) (failed error) {
	sources := explain.WaitSources{
		Job:     func(name string) (*job.Job, error) { return s.known[name], nil },
		Members: func() (member.Roster, error) { return s.t.Members(ctx, admin.MemberFilter{}) },
		Locks:   func() ([]admin.Lock, error) { return s.locks, nil },
		Running: func() ([]ledger.Run, error) { return s.started, nil },
	}
	if s.partitions != nil { // other jobs are only read if a run waits for them
		sources.Locks = func() ([]admin.Lock, error) { return s.t.Locks(ctx) }
		sources.Running = func() ([]ledger.Run, error) { return s.readAllStarted(ctx) }
	}
	situation := sources.Situation(s.t.now(), &failed)
	for i := range jobs {
		j := &jobs[i].Job.Job
		if w, has := work[j.Name]; has {
			s.known[j.Name] = j
			jobs[i].Wait = situation.WaitOfJob(j.Name, w.runs, w.runs, w.timers)
		}
	}
	return failed
}

// readAllStarted returns the started runs of all jobs, and adds their definitions to known.
func (s *jobScan) readAllStarted(ctx context.Context) (started []ledger.Run, err error) {
	var names []string
	err = s.t.eachStateOfAll(ctx, func(st *jobstate.JobState) {
		if runs := startedRuns(st); len(runs) > 0 {
			started, names = append(started, runs...), append(names, st.Job)
		}
	})
	if err != nil {
		return nil, err
	}
	return started, s.readMissing(ctx, names)
}

// addVerdictWaits sets the Wait of the verdicts whose run has not started.
func (t *Topics) addVerdictWaits(ctx context.Context, verdicts []admin.Verdict) (failed error) {
	now := t.now()
	s := explain.WaitSourcesOf(ctx, t, now).Situation(now, &failed)
	for i := range verdicts {
		for k := range verdicts[i].Hosts {
			child := &verdicts[i].Hosts[k]
			child.Wait = s.WaitOf(&child.Run)
		}
		if r := verdicts[i].Run; r != nil {
			verdicts[i].Wait = s.WaitOf(r)
		}
	}
	return failed
}
