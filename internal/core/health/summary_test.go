package health

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestWhichUnstartedWorkMakesAJobLate(t *testing.T) {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	inTime, late := now.Add(-time.Minute), now.Add(-61*time.Second)
	for name, c := range map[string]struct {
		job  Summary
		work Unstarted
		want bool
	}{
		"no work":               {Summary{}, Unstarted{}, false},
		"within a minute":       {Summary{}, Unstarted{Run: inTime, DueTime: inTime, Timer: inTime}, false},
		"a run":                 {Summary{}, Unstarted{Run: late, DueTime: now}, true},
		"a due time":            {Summary{}, Unstarted{DueTime: late}, true},
		"a timer":               {Summary{}, Unstarted{Timer: late}, true},
		"paused":                {Summary{Paused: true}, Unstarted{DueTime: late, Timer: late}, false},
		"suspended":             {Summary{Suspended: true}, Unstarted{DueTime: late, Timer: late}, false},
		"a run of a paused job": {Summary{Paused: true}, Unstarted{Run: late}, true},
	} {
		require.Equal(t, c.want, c.job.WithUnstarted(c.work, now).Late, name)
	}
}
