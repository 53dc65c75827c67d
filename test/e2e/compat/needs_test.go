package compat

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestReleaseNeverIgnoresNeeds gives b836665 jobs with needs, before and after a later scheduler has
// run them, and then takes the needs away again.
func TestReleaseNeverIgnoresNeeds(t *testing.T) {
	t.Parallel()
	old, c := released(t, Releases()[1]), newTopics(t)
	c.version = current()
	c.belfry("topics", "create")
	plain := everySecond("tick") + everySecond("extract")
	withNeeds := plain + strings.Replace(everySecond("load"), "{", "{needs: [extract], ", 1) + "  - {name: report, needs: [load], command: 'NOTE'}\n"
	c.belfry("apply", "-f", c.jobFile(withNeeds))

	c.start(old)
	oldScheduler := c.members[0]
	token := query[struct{ Token string }](c, "token", "create", "ci", "--role", "viewer").Token
	c.awaitRunning("tick", "extract")
	require.NoError(t, oldScheduler.Leave(patience))
	require.Empty(t, c.journal("load"))
	require.Empty(t, c.journal("report"))

	// The old server and the old commands read the events of a later scheduler.
	scheduler := c.startScheduler(current(), "new-scheduler")
	c.startWorker(current(), "new-worker")
	c.awaitRunning("load", "report")
	last := c.journal("report")[len(c.journal("report"))-1].run
	c.awaitState("report", last, "succeeded")
	c.await("the old server to know the run", func() bool {
		status, body := c.get(token, "/api/v1/runs/"+last)
		return status == http.StatusOK && strings.Contains(body, `"succeeded"`)
	})
	for _, job := range []string{"extract", "load", "report"} {
		require.False(t, slices.ContainsFunc(c.runs(job), func(r runInfo) bool { return r.Run == "" }), "a signal is shown as a run of %s", job)
		c.belfry("explain", job)
	}
	c.belfry("jobs")
	require.NoError(t, scheduler.Leave(patience))

	// A rollback with the needs in place stops the jobs on both sides of a need.
	stopped := time.Now()
	oldScheduler = c.startScheduler(old, "old-scheduler")
	c.awaitDueAfter("tick", stopped.Add(2*stagedAhead))
	require.NoError(t, oldScheduler.Leave(patience))
	for _, job := range []string{"extract", "load", "report"} {
		c.requireIdleSince(job, stopped)
	}

	// A later scheduler must see the needs go.
	c.version = current()
	scheduler = c.startScheduler(current(), "new-scheduler")
	c.belfry("apply", "--prune", "-f", c.jobFile(plain+everySecond("load")))
	c.await("the states to lose their links", func() bool {
		return !slices.ContainsFunc([]string{"extract", "load"}, func(job string) bool {
			return strings.Contains(string(c.lastRecords("state", job)[0].Value), `"links"`)
		})
	})
	require.NoError(t, scheduler.Leave(patience))
	c.version = old
	c.startScheduler(old, "old-scheduler")
	for _, job := range []string{"extract", "load"} {
		c.awaitDueAfter(job, time.Now().Add(stagedAhead))
		c.requireNoRepeat(job)
	}
}
