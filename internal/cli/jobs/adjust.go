package jobs

import (
	"time"

	"github.com/belfry-cron/belfry/internal/admin/outcome"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
)

// adjusted returns the result of a request about a job. done is the word for a change, as in the JSON output.
func adjusted(c *cmdutil.JobTargets, a outcome.Adjustment, done string) cmdutil.JobResult {
	a.StateKnown = a.StateKnown || c.KnowsState()
	a.Now, a.Clock = time.Now(), render.When
	o := a.Outcome()
	if o.Result == outcome.NothingToDo {
		done = unchanged
	}
	return cmdutil.JobResult{Result: done, Text: o.Text, Warnings: a.Sent.Warnings}
}

// unchanged is the result of a request that has nothing to do.
const unchanged = "unchanged"
