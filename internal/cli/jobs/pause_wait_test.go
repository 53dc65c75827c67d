package jobs

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
)

func TestWaitForRunsIncludesLostCommands(t *testing.T) {
	for name, c := range map[string]struct {
		lost        jobs.LostCommand
		pause, hold bool
	}{
		"its worker is silent":     {jobs.LostCommand{}, false, true},
		"it was cancelled":         {jobs.LostCommand{Cancelled: true}, false, false},
		"its worker still runs it": {jobs.LostCommand{Running: true, Cancelled: true}, true, true},
	} {
		j := &jobs.JobState{JobStatus: jobs.JobStatus{LostCommands: jobs.LostCommands{c.lost}}}
		require.Equal(t, c.pause, stop{}.leavesRuns(j), name)
		require.Equal(t, c.hold, stop{hold: "deploy"}.leavesRuns(j), name)
	}
}
