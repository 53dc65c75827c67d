package read

import (
	"context"
	"math"

	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/topics"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Members implements admin.Reader. Members that are gone are known for an hour. Unowned
// shards are only included if Options.Shards is set.
func (d *Reader) Members(ctx context.Context, f members.Filter) (roster member.Roster, err error) {
	roster = d.members.Roster(d.o.Shards, f.All, d.o.Now())
	if access.Of(ctx).Scope.LimitsRights() {
		for i := range roster.Members { // heartbeats of earlier releases list the runs of all jobs
			roster.Members[i].Held, roster.Members[i].Started = nil, nil
			roster.Members[i].JobFiles = roster.Members[i].JobFiles.Concealed()
			roster.Members[i].Expiring, roster.Members[i].Down = nil, nil
		}
	}
	if !access.Of(ctx).Scope.Whole() {
		err = d.view(ctx, func(q *snapshot) {
			for i := range roster.Members {
				roster.Members[i].ConcealJobs(q.hidesJob)
			}
		})
	}
	if f.Runs && err == nil {
		err = roster.ListRuns(func() ([]member.Holding, error) { return d.Holdings(ctx) })
	}
	return roster, err
}

// Holdings returns the runs that workers hold.
func (d *Reader) Holdings(ctx context.Context) ([]member.Holding, error) {
	return view(ctx, d, func(q *snapshot) (all []member.Holding) {
		for _, r := range append(q.runsIn(run.StateClaimed, math.MaxInt), q.runsIn(run.StateStarted, math.MaxInt)...) {
			if a, ok := r.Last(); ok && !r.IsParent() {
				all = append(all, member.Holding{
					Worker: a.Worker, Job: r.Job, Key: run.Key{ID: r.ID, Fence: a.Fence}, Started: r.State == run.StateStarted,
				})
			}
		}
		return all
	})
}

// ClaimedRuns returns the runs that workers have claimed and not started.
func (d *Reader) ClaimedRuns(ctx context.Context) ([]topics.ClaimedRun, error) {
	return view(ctx, d, func(q *snapshot) (all []topics.ClaimedRun) {
		for _, r := range q.runsIn(run.StateClaimed, math.MaxInt) {
			last, _ := r.Last()
			all = append(all, topics.ClaimedRun{Cluster: r.Cluster, Attempt: last.Number, NotBefore: r.NotBefore})
		}
		return all
	})
}

func (q *snapshot) hidesJob(name string) bool { return !q.visibility.Job(name) }
