package compat

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestRollingUpgrade replaces the members of a release one after the other,
// while jobs in all shards are due every second. Schedulers without Rollback are
// stopped first, as docs/operating/upgrade.md demands.
func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	for _, r := range sampledReleases() {
		t.Run(r.Commit, func(t *testing.T) {
			t.Parallel()
			old, c := released(t, r), newTopics(t)
			c.version = old
			c.lead = "6s" // workers hold runs for more heartbeats than a shard waits for them to be listed
			jobs := c.applyEverySecond(4)
			oldScheduler, oldWorker := c.startScheduler(old, "old-scheduler"), c.startWorker(old, "old-worker")
			c.awaitRunning(jobs...)
			require.Len(t, c.lastRecords("state", "~shard"), shards, "each shard has jobs")

			owners := []string{"new-scheduler", "old-scheduler"}
			if !r.Rollback {
				require.NoError(t, oldScheduler.Leave(patience))
				owners = owners[:1]
			}
			c.version = current()
			scheduler := c.startScheduler(current(), "new-scheduler")
			c.awaitOwners(owners...)
			c.awaitRunning(jobs...)
			c.startWorker(current(), "new-worker")
			c.awaitWorkers("new-worker", "old-worker")

			if r.Rollback {
				scheduler.Kill()
				c.awaitOwners("old-scheduler")
				c.awaitRunning(jobs...)
				c.startScheduler(current(), "new-scheduler")
				c.awaitOwners(owners...)
				require.NoError(t, oldScheduler.Leave(patience))
				c.awaitOwners("new-scheduler")
				c.awaitWorkers("new-worker", "old-worker")
			}

			require.NoError(t, oldWorker.Leave(patience))
			c.requireEverySecond(jobs...)
			c.requireAllReadable()
		})
	}
}

// TestReleasedWorkersOnGrownQueues runs a worker of each release beside a new one. They are more than
// a queue has partitions at first. The latest release then takes over the grown queues.
func TestReleasedWorkersOnGrownQueues(t *testing.T) {
	t.Parallel()
	c := newTopics(t)
	c.version = current()
	jobs := c.applyEverySecond(4)
	scheduler := c.startScheduler(current(), "new-scheduler")
	workers := []string{"new-worker"}
	var latest version
	for _, r := range Releases() {
		latest, workers = released(t, r), append(workers, r.Commit)
		c.startWorker(latest, r.Commit)
	}
	c.startWorker(current(), workers[0])
	type slots struct{ Partitions []int }
	type member struct{ Runs, Retries slots }
	c.await("each worker to own partitions", func() bool {
		owners := slices.DeleteFunc(query[struct{ Members []member }](c, "members").Members, func(m member) bool {
			return len(m.Runs.Partitions) == 0 || len(m.Retries.Partitions) == 0
		})
		return len(owners) == len(workers)
	})
	c.awaitWorkers(workers...)

	require.NoError(t, scheduler.Leave(patience))
	c.startScheduler(latest, "old-scheduler")
	c.awaitDueAfter(jobs[0], time.Now().Add(stagedAhead))
	c.requireEverySecond(jobs...)
	c.requireAllReadable()
}

// applyEverySecond creates n everySecond jobs, with their topics, and returns their names.
func (c *cluster) applyEverySecond(n int) (names []string) {
	c.t.Helper()
	var jobs string
	for i := range n {
		names = append(names, fmt.Sprintf("tick-%d", i))
		jobs += everySecond(names[i])
	}
	if !c.folder {
		c.belfry("topics", "create")
	}
	c.belfry("apply", "-f", c.jobFile(jobs))
	return names
}

// awaitOwners waits until exactly these schedulers, in alphabetical order, own
// the shards.
func (c *cluster) awaitOwners(want ...string) {
	c.t.Helper()
	type member struct {
		ID, Status string
		Shards     []int
	}
	c.await(fmt.Sprint(want, " to own the shards"), func() bool {
		var owners []string
		owned := 0
		for _, m := range query[struct{ Members []member }](c, "members").Members {
			if m.Status == "live" && len(m.Shards) > 0 {
				owners, owned = append(owners, m.ID), owned+len(m.Shards)
			}
		}
		slices.Sort(owners)
		return owned == shards && slices.Equal(owners, want)
	})
}

// awaitWorkers waits until each worker has succeeded with a due time that is
// still to come.
func (c *cluster) awaitWorkers(workers ...string) {
	c.t.Helper()
	type run struct {
		runInfo

		Attempts []struct{ Worker string }
	}
	now := time.Now()
	c.await(fmt.Sprint(workers, " to run jobs"), func() bool {
		for _, r := range query[[]run](c, "runs", "--state", "succeeded") {
			if r.Due.After(now) {
				workers = slices.DeleteFunc(workers, func(w string) bool { return w == r.Attempts[0].Worker })
			}
		}
		return len(workers) == 0
	})
}
