package hosts

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/hosts"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// stillReserved returns the clusters that have lost their last host, but must not get a worker of belfry up again. Such
// a cluster has a job that runs on each host. That job would count the worker as a host, and run on this machine.
//
// It runs at the start, and logs what becomes of each cluster. used are the clusters that have jobs.
func (c *reconciler) stillReserved(ctx context.Context, r *host.Registry, used []string) (reserved []string, err error) {
	o := c.workers.Options()
	for _, cluster := range r.Reserved.Clusters {
		if o.NoWorkers || !slices.Contains(used, cluster) || slices.Contains(o.Clusters, cluster) || slices.Contains(r.Clusters(), cluster) {
			continue
		}
		definitions, err := jobs.Definitions(ctx, c.p.Topics)
		if err != nil {
			return nil, err
		}
		onEveryHost := false
		for _, j := range definitions {
			if j.Job.Cluster == cluster && runsOnEach(&j.Job, o.Worker.Labels) {
				onEveryHost = true
			}
		}
		if onEveryHost {
			reserved = append(reserved, cluster)
			c.p.Log.Warn("the hosts of a cluster were removed, so its jobs are waiting. Add a host, or list the cluster in --clusters to run them here", "cluster", cluster)
		} else if len(o.Clusters) == 0 {
			c.p.Log.Warn("the hosts of a cluster were removed, so its jobs run here again; to prevent that, name only other clusters in --clusters", "cluster", cluster)
		}
	}
	return reserved, nil
}

// runsOnEach reports whether a job runs on each host of its cluster, and would count a worker with these labels as one of them.
func runsOnEach(j *job.Job, labels map[string]string) bool {
	return j.Each != "" && len(j.Hosts) == 0 && member.NeedOfJob(j).RunsOn.Matches(labels)
}

// reserve keeps the workers of belfry up out of the clusters that have hosts, so that their jobs do not run on this
// machine. It stores the list of those clusters in Kafka, for the next process.
func (c *reconciler) reserve(ctx context.Context, r *host.Registry) error {
	c.reserved = slices.Compact(slices.Sorted(slices.Values(append(r.Clusters(), c.reserved...))))
	c.workers.LeaveToHosts(c.reserved)
	unnamed := c.workers.Options().NoWorkers || len(c.workers.Options().Clusters) > 0
	if !slices.Equal(c.reserved, r.Reserved.Clusters) || unnamed != r.Reserved.Unnamed {
		value, err := topic.EncodeReserved(host.Reserved{Clusters: c.reserved, Unnamed: unnamed})
		if err == nil {
			err = c.store(ctx, r, host.ReservedKey, value)
		}
		if err != nil {
			return fmt.Errorf("storing the clusters of hosts: %w", err)
		}
	}
	return c.removeOwnWorkers(ctx, c.reserved)
}

// removeOwnWorkers tells the jobs that run on each host to stop expecting the worker of belfry up, in the clusters that
// are left to hosts. It does so a second time once that worker must have stopped, because a job that is applied in
// between still sees the worker.
func (c *reconciler) removeOwnWorkers(ctx context.Context, clusters []string) error {
	stopTime := c.workers.Options().Worker.Drain + lifecycle.StopMargin
	for _, cluster := range clusters {
		drained, again := c.drained[cluster]
		if again && c.workers.IsRunning(cluster) { // it is still finishing its commands
			c.drained[cluster] = time.Now().Add(stopTime)
			continue
		}
		if c.removed[cluster] || !c.workers.IsLeftToHosts(cluster) || time.Now().Before(drained) {
			continue
		}
		if err := removeUpWorker(ctx, c.p.Topics, cluster); err != nil {
			return err
		}
		c.removed[cluster], c.drained[cluster] = again, time.Now().Add(stopTime)
	}
	return nil
}

// removeUpWorker does what belfry host remove would for the worker that belfry up had in a cluster, so that jobs that
// run on each host do not wait for it.
func removeUpWorker(ctx context.Context, t *scan.Topics, cluster string) error {
	_, err := hosts.RemoveFromJobs(ctx, change.NewAuthor(t, access.Principal{Name: "belfry up", Role: access.Admin, Via: access.CLI}, change.Options{}), "up-"+cluster)
	return err
}
