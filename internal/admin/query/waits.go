package query

import (
	"context"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// addWaits sets the Wait of the jobs from their states. definition returns nil for an unknown job.
func (t *Topics) addWaits(ctx context.Context, jobs []admin.JobState, states States, definition func(string) (*job.Job, error)) (failed error) {
	s := explain.WaitSources{
		Job:     definition,
		Members: func() (member.Roster, error) { return t.Members(ctx, admin.MemberFilter{}) },
		Locks:   func() ([]admin.Lock, error) { return states.Locks, nil },
		Running: func() (running []ledger.Run, _ error) {
			for _, st := range states.Jobs {
				running = append(running, slices.DeleteFunc(health.Unfinished(&st), func(r ledger.Run) bool { return r.State != run.StateStarted })...)
			}
			return running, nil
		},
	}.Situation(t.now(), &failed)
	for i := range jobs {
		st := states.Jobs[jobs[i].Job.Job.Name]
		runs := health.Unfinished(&st)
		jobs[i].Wait = s.WaitOfJob(st.Job, runs, runs, st.Timers.WhyDueWait())
	}
	return failed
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
