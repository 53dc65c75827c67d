package query

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Members implements admin.Reader.
func (t *Topics) Members(ctx context.Context, f admin.MemberFilter) (member.Roster, error) {
	var view member.View
	err := t.readAll(ctx, t.Names.Members(), nil, func(r *kgo.Record) error {
		if b, err := topic.DecodeHeartbeat(r.Value); r.Value != nil && err == nil {
			view.Observe(r.Partition, b)
		}
		return nil
	})
	if err != nil {
		return member.Roster{}, fmt.Errorf("reading the heartbeats: %w", err)
	}
	roster := view.Roster(t.Shards, f.All, t.now())
	if f.Runs {
		err = roster.ListRuns(func() ([]member.Holding, error) { return t.holdings(ctx) })
	}
	return roster, err
}

// holdings returns the runs that workers hold. It reads the states of all jobs.
func (t *Topics) holdings(ctx context.Context) ([]member.Holding, error) {
	var all []member.Holding
	err := t.eachStateOfAll(ctx, func(st *jobstate.JobState) {
		for _, a := range st.Active {
			if started := a.Phase == phase.Running; started || a.Phase == phase.Claimed {
				all = append(all, member.Holding{Worker: a.Holder, Job: st.Job, Key: run.Key{ID: a.ID, Fence: a.Fence}, Started: started})
			}
		}
	})
	return all, err
}

// claimedRuns returns the runs that workers have claimed and not started.
func (t *Topics) claimedRuns(ctx context.Context) ([]admin.ClaimedRun, error) {
	if t.Claimed != nil {
		return t.Claimed(ctx)
	}
	var all []admin.ClaimedRun
	err := t.eachStateOfAll(ctx, func(st *jobstate.JobState) {
		for _, a := range st.Active {
			if a.Phase == phase.Claimed {
				all = append(all, admin.ClaimedRun{Cluster: a.Cluster, Attempt: a.Attempt, NotBefore: a.NotBefore})
			}
		}
	})
	return all, err
}
