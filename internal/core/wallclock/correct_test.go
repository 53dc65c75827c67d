package wallclock_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/wallclock"
)

func TestCorrectionJustBeforeADueTimeReopensIt(t *testing.T) {
	noon := time.Date(2026, 6, 10, 12, 0, 0, 0, time.UTC)
	now, wrong := noon.Add(-200*time.Microsecond), noon.Add(8*time.Hour)
	missed := jobstate.Period{From: noon.Add(-time.Hour), To: wrong, At: wrong, Skipped: true, Cause: jobstate.CauseMissed}
	st := &jobstate.JobState{Through: wrong, Clock: jobstate.Clock{Unstarted: []jobstate.Period{missed}}}

	open := wallclock.Job{State: st, Seen: &wallclock.Evidence{BackFrom: wrong}}.Correct(now)

	require.Len(t, open, 1)
	require.Equal(t, noon, open[0].From)
}
