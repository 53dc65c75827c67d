package jobs

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
)

func TestWaitForRunsIncludesLostCommands(t *testing.T) {
	for name, c := range map[string]struct {
		lost        admin.LostCommand
		pause, hold bool
	}{
		"its worker is silent":     {admin.LostCommand{}, false, true},
		"it was cancelled":         {admin.LostCommand{Cancelled: true}, false, false},
		"its worker still runs it": {admin.LostCommand{Running: true, Cancelled: true}, true, true},
	} {
		j := &admin.JobState{JobStatus: admin.JobStatus{LostCommands: admin.LostCommands{c.lost}}}
		require.Equal(t, c.pause, stop{}.leavesRuns(j), name)
		require.Equal(t, c.hold, stop{hold: "deploy"}.leavesRuns(j), name)
	}
}
