package mutate

import (
	"context"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
)

// CheckPut returns the *admin.InvalidError with which PutJob would refuse a valid job because of other
// jobs or older members, or nil. before is its current definition, or nil. It writes nothing.
func (s *Mutator) CheckPut(ctx context.Context, who access.Principal, before *job.Job, j job.Job) error {
	j = j.WithDefaults()
	if err := who.MayWith(access.Editor, j.Name, j.Cluster, j.Labels); err != nil {
		return err
	}
	c := admin.Change{Kind: admin.Added, Name: j.Name, Job: j}
	if before != nil {
		c.Kind, c.Fields, c.Before = admin.Changed, differing(*before, j), before
	}
	e := edit{s: s, who: who, name: j.Name}
	if err := e.refuseNeeds(ctx, &c); err != nil {
		return err
	}
	return s.refuseUnreadable(ctx, []admin.Change{c})
}
