package edits

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func TestStrandedRuns(t *testing.T) {
	const file = `jobs:
- {name: extract, schedule: "0 2 * * *", command: x}
- {name: rates, schedule: "0 1 * * *", command: x}
- {name: load, needs: [extract, rates], command: x}
- {name: report, schedule: "0 6 * * *", needs: [extract], command: x}
`
	parse := func(text string) []job.Job {
		set, err := jobfile.Parse([]jobfile.File{{Name: "jobs.yaml", Data: []byte(text)}})
		require.NoError(t, err)
		return set.Jobs
	}
	have := map[string]topic.Job{}
	for _, j := range parse(file) {
		have[j.Name] = topic.Job{Job: j}
	}
	due := time.Date(2026, 5, 4, 2, 0, 0, 0, time.UTC)
	states := map[string]jobstate.JobState{"load": {Links: &jobstate.Links{Waiting: []jobstate.Waiting{{Due: due}}}}}
	edit := func(from, to string, after time.Duration) map[string]string {
		changes := Diff(have, parse(strings.ReplaceAll(file, from, to)), func(job.Job) bool { return true })
		return strandedRuns(have, states, changes, due.Add(after))
	}
	renamed := edit("extract", "fetch", time.Hour)
	require.Contains(t, renamed["load"], "(2026-05-04T02:00:00Z) will be blocked or skipped")
	require.Regexp(t, "run due at 2026-05-04T06:00:00Z will wait.*backfill fetch --from 2026-05-04T02:00:00Z", renamed["report"])
	require.Empty(t, edit("extract", "fetch", 5*time.Hour)["report"], "fetch runs before the next report")
	require.Contains(t, edit("name: extract", "outputs: [dir], name: extract", time.Hour)["extract"], "load of 2026-05-04T02:00:00Z, report of 2026-05-04T06:00:00Z")
	require.Contains(t, edit(", rates]", ", report]", 0)["load"], "wait for report")
	require.Contains(t, edit(", rates]", "]", 0)["load"], "may start at once")
	require.Contains(t, edit("load", "store", 0)["load"], "are lost")
	require.Empty(t, edit("command: x", "command: z", 0))
}
