package query

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
)

// Backfills implements admin.Inspector.
func (t *Topics) Backfills(ctx context.Context, jobName string) ([]admin.Backfill, error) {
	ctx, release, err := t.Searches.Take(ctx)
	if err != nil {
		return nil, err
	}
	defer release()
	states := map[string]jobstate.JobState{}
	wanted := func(name string) bool { return jobName == "" || name == jobName }
	_, err = t.eachState(ctx, t.shardOf(jobName), wanted, func(st *jobstate.JobState) {
		if len(st.Backfills) > 0 {
			states[st.Job] = *st
		}
	})
	all := []admin.Backfill{}
	if err != nil || len(states) == 0 {
		return all, err
	}
	f, err := t.Facts(ctx, t.now(), slices.Collect(maps.Keys(states))...)
	if err != nil {
		return nil, err
	}
	f.States = states
	for name, st := range states {
		for i := range st.Backfills {
			b := admin.Backfill{Job: name, Progress: st.Backfills[i].Progress}
			b.Total, b.Blocked, b.BlockedBy = f.Outstanding(name, &st.Backfills[i])
			all = append(all, b)
		}
	}
	slices.SortFunc(all, func(a, b admin.Backfill) int { return cmp.Or(cmp.Compare(a.Job, b.Job), a.At.Compare(b.At)) })
	return all, nil
}
