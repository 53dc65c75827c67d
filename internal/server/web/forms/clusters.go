package forms

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/site"
)

// ClusterList has the clusters that have a job or a worker. A job that names no cluster gets the first.
// The list is empty in a new installation, where the editor accepts what a job file would.
type ClusterList []string

// ClustersInUse returns the clusters for the editor of a job, or of a new one if have is nil. The job's
// own cluster comes first, then those in the reader's scope, each by their number of jobs.
func ClustersInUse(ctx context.Context, s *site.Env, rd site.Reader, have *history.JobRow) (ClusterList, error) {
	ahead, err := s.Forecasts.Current(ctx)
	if err != nil {
		return nil, err
	}
	roster, err := s.Reader.Members(ctx, members.Filter{})
	if err != nil {
		return nil, fmt.Errorf("reading the workers: %w", err)
	}
	jobs := map[string]int{}
	for _, name := range roster.HostClusters {
		jobs[name] = 0
	}
	for i := range roster.Members {
		if m := &roster.Members[i]; m.Role == member.RoleWorker {
			jobs[m.Cluster] = 0
		}
	}
	for _, j := range ahead.Jobs {
		jobs[j.Job.Cluster]++
	}
	if have != nil {
		jobs[have.Job.Job.Cluster] = len(ahead.Jobs) + 1
	}
	for name := range jobs {
		if !rd.CoversCluster(name) {
			jobs[name] = -1
		}
		if job.CheckCluster(name) != nil {
			delete(jobs, name) // a worker can send any name
		}
	}
	return slices.SortedFunc(maps.Keys(jobs), func(a, b string) int { return cmp.Or(jobs[b]-jobs[a], cmp.Compare(a, b)) }), nil
}

// Offered returns the clusters that the reader may use, by name.
func (c ClusterList) Offered(rd site.Reader) []string {
	names := slices.Sorted(slices.Values(c))
	return slices.DeleteFunc(names, func(name string) bool { return !rd.CoversCluster(name) })
}
