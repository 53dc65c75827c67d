package system

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// confirmMove asks before a cluster gets its first host, if that takes jobs from the worker of "belfry up".
// Scripts are not asked.
func (c *hostAddCmd) confirmMove(ctx context.Context, s *cmdutil.Session, from admin.Reader, r *host.Registry) error {
	hasMoved := slices.Contains(r.Clusters(), c.Cluster) || slices.Contains(r.Reserved.Clusters, c.Cluster)
	movesJobs := r.Listener.UpChooses() && !hasMoved
	if c.Yes || !movesJobs || !s.StartedOnTerminal() {
		return nil
	}
	statuses, err := from.Jobs(ctx, jobs.Filter{Cluster: c.Cluster})
	if err != nil {
		return fmt.Errorf("listing the jobs that would move: %w", err)
	}
	if len(statuses) == 0 {
		return nil
	}
	var names []string
	for i := range statuses {
		names = append(names, statuses[i].Job.Job.Name)
	}
	s.Note("%s of cluster %s would move from this machine to %s: %s", cmdutil.Counted(len(names), "job"), c.Cluster, c.Name, run.JobList(names))
	s.Note(`running commands finish here. To keep the jobs here, give the host another cluster, or list this one in "belfry up --clusters"`)
	ok, err := s.Confirm(ctx, "Add the host?", false)
	if !ok {
		return cmp.Or(err, errors.New("no host was added"))
	}
	return nil
}
