package hosts

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"uuid"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// RemoveFromJobs tells all jobs that run on every host, or are pinned to this one, not to wait for the host any more,
// and returns their names. It needs the role admin, and leaves out jobs outside of the scope.
func RemoveFromJobs(ctx context.Context, author *change.Author, host string) (names []string, err error) {
	if err := author.Who.May(access.Admin); err != nil {
		return nil, err
	}
	expecting, errStates := states.ReadWhere(ctx, author.Topics, func(st *jobstate.JobState) bool {
		pinned := slices.ContainsFunc(st.Active, func(a jobstate.Active) bool { return a.PinnedTo == host })
		return pinned || slices.Contains(st.Roster.Expected(), host)
	})
	all, errJobs := jobs.DefinitionsOf(ctx, author.Topics, slices.Collect(maps.Keys(expecting.Jobs)))
	if err := cmp.Or(errJobs, errStates); err != nil {
		return nil, err
	}
	var requests []change.Request
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if j := all[name].Job; author.Who.Scope.Covers(j.Cluster, j.Labels) {
			names, requests = append(names, name), append(requests, change.Request{Action: audit.JobRemoveHost, Record: &run.Request{
				Type: run.RequestRemoveHost, ID: uuid.NewV4().String(), Job: name, Hosts: []string{host}, At: author.Instant(), By: author.Who.Name,
			}})
		}
	}
	if len(requests) == 0 {
		return nil, nil
	}
	if err := author.WriteRequests(ctx, requests...); err != nil {
		return names, err
	}
	return names, members.NewWriter(author).EndDrain(ctx, host, false)
}
