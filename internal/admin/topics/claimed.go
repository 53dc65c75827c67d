package topics

import (
	"context"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// ClaimedRun is a run that a worker has claimed and not started.
type ClaimedRun struct {
	Cluster   string
	Attempt   int
	NotBefore time.Time
}

// claimedGrace is how long after its start time a claimed run is still no backlog.
const claimedGrace = time.Second

// ClaimedBacklog counts the runs that workers have claimed and that are overdue, by the topic of their queue. Workers claim
// more runs than they have slots for, so a consumer group's lag is only a part of its backlog.
func ClaimedBacklog(names topic.Names, runs []ClaimedRun, now time.Time) map[string]int64 {
	backlog := map[string]int64{}
	for _, r := range runs {
		switch {
		case now.Sub(r.NotBefore) < claimedGrace:
		case r.Attempt > 1:
			backlog[names.Retries(r.Cluster)]++
		default:
			backlog[names.Runs(r.Cluster)]++
		}
	}
	return backlog
}

// claimedRuns returns the runs that workers have claimed and not started. It asks quick,
// unless that is nil, and otherwise reads the states of all jobs.
func claimedRuns(ctx context.Context, t *scan.Topics, quick ClaimedRuns) ([]ClaimedRun, error) {
	if quick != nil {
		return quick(ctx)
	}
	var all []ClaimedRun
	err := states.EachOfAll(ctx, t, func(st *jobstate.JobState) {
		for _, a := range st.Active {
			if a.Phase == phase.Claimed {
				all = append(all, ClaimedRun{Cluster: a.Cluster, Attempt: a.Attempt, NotBefore: a.NotBefore})
			}
		}
	})
	return all, err
}

// ClaimedRuns lists the runs that workers have claimed and not started.
type ClaimedRuns func(context.Context) ([]ClaimedRun, error)
