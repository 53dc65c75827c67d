package compat

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestRollingUpgrade replaces the members of the last release one after the other,
// while jobs in all shards are due every second.
func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	old, c := released(t, Latest()), newTopics(t)
	c.version = old
	c.lead = "6s" // workers hold runs for more heartbeats than a shard waits for them to be listed
	jobs := c.applyEverySecond(4)
	oldScheduler, oldWorker := c.startScheduler(old, "old-scheduler"), c.startWorker(old, "old-worker")
	c.awaitRunning(jobs...)
	require.Len(t, c.lastRecords("state", "~shard"), shards, "each shard has jobs")

	c.version = current()
	scheduler := c.startScheduler(current(), "new-scheduler")
	c.awaitOwners("new-scheduler", "old-scheduler")
	c.awaitRunning(jobs...)
	c.startWorker(current(), "new-worker")
	c.awaitWorkers("new-worker", "old-worker")

	scheduler.Kill()
	c.awaitOwners("old-scheduler")
	c.awaitRunning(jobs...)
	c.startScheduler(current(), "new-scheduler")
	c.awaitOwners("new-scheduler", "old-scheduler")
	require.NoError(t, oldScheduler.Leave(patience))
	c.awaitOwners("new-scheduler")
	c.awaitWorkers("new-worker", "old-worker")

	require.NoError(t, oldWorker.Leave(patience))
	c.requireEverySecond(jobs...)
	c.requireAllReadable()
}

// TestOlderSchedulerIsRefused starts a scheduler beside one of an older release. The older one must keep
// its shards. When it has been killed, the new one starts, although no heartbeat says that the other has left.
func TestOlderSchedulerIsRefused(t *testing.T) {
	t.Parallel()
	all := Releases()
	for _, r := range []Release{all[0], all[len(all)-2]} {
		t.Run(r.Commit, func(t *testing.T) {
			t.Parallel()
			old, c := released(t, r), newTopics(t)
			c.version = old
			jobs := c.applyEverySecond(1)
			oldScheduler, oldWorker := c.startScheduler(old, "old-scheduler"), c.startWorker(old, "old-worker")
			c.awaitRunning(jobs...)

			_, err := c.site(current()).Run(t.Context(), "scheduler", "--name", "new-scheduler")
			require.ErrorContains(t, err, "exit status 1")
			require.ErrorContains(t, err, "cannot run beside scheduler old-scheduler, which is older than release 0.12")
			c.version = current()
			require.NotContains(t, c.belfry("members"), "new-scheduler")
			c.awaitRunning(jobs...)

			require.NoError(t, oldWorker.Leave(patience))
			oldScheduler.Kill()
			c.startScheduler(current(), "new-scheduler")
			c.startWorker(current(), "new-worker")
			c.awaitWorkers("new-worker")
			c.requireNoRepeat(jobs[0])
		})
	}
}

// TestReleasedWorkersOnGrownQueues runs workers of the last release beside a new one. They are more than
// a queue has partitions at first. The release then takes over the grown queues.
func TestReleasedWorkersOnGrownQueues(t *testing.T) {
	t.Parallel()
	old, c := released(t, Latest()), newTopics(t)
	c.version = current()
	jobs := c.applyEverySecond(4)
	scheduler := c.startScheduler(current(), "new-scheduler")
	workers := []string{"new-worker", "old-1", "old-2", "old-3", "old-4"}
	for _, name := range workers[1:] {
		c.startWorker(old, name)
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
	c.startScheduler(old, "old-scheduler")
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
