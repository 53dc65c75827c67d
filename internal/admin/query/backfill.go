package query

import (
	"cmp"
	"context"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/chain"
)

// Backfills implements admin.Inspector.
func (t *Topics) Backfills(ctx context.Context, jobName string) ([]admin.Backfill, error) {
	ctx, release, err := t.Searches.Take(ctx)
	if err != nil {
		return nil, err
	}
	defer release()
	states, err := t.States(ctx, jobName)
	if err != nil {
		return nil, err
	}
	all := []admin.Backfill{}
	var f *chain.Facts
	for name, st := range states.Jobs {
		for i := range st.Backfills {
			if f == nil {
				if f, err = t.Facts(ctx, t.now()); err != nil {
					return nil, err
				}
				f.States = states.Jobs
			}
			b := admin.Backfill{Job: name, Progress: st.Backfills[i].Progress}
			b.Total, b.Blocked, b.BlockedBy = f.Outstanding(name, &st.Backfills[i])
			all = append(all, b)
		}
	}
	slices.SortFunc(all, func(a, b admin.Backfill) int { return cmp.Or(cmp.Compare(a.Job, b.Job), a.At.Compare(b.At)) })
	return all, nil
}
