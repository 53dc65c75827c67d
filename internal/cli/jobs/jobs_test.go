package jobs

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
)

func TestPipedListSaysThatAJobIsStalled(t *testing.T) {
	j := jobAnswer{JobState: &jobs.JobState{}}
	j.Job.Job.Name, j.Stall = "hung", &jobstate.Stall{}
	for output, inTable := range map[string]bool{"table": false, "wide": true} {
		var stdout, stderr strings.Builder
		s := cmdutil.NewSession("info", "text", &stdout, &stderr)
		s.Output = output
		require.NoError(t, s.Table(jobsTable(s, []jobAnswer{j}, "", time.Now()), ""))
		noteConditions(s, []jobAnswer{j})
		require.Equal(t, inTable, strings.Contains(stdout.String(), " stalled "), stdout.String())
		require.Contains(t, stderr.String(), "stalled: hung")
	}
}
