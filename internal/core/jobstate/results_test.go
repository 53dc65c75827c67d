package jobstate_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestAnEarlyRunIsOrderedByItsStart(t *testing.T) {
	noon := time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC)
	success := jobstate.Summary{Due: noon, State: run.StateSucceeded, EndedAt: noon.Add(time.Minute)}
	early := jobstate.Summary{Due: noon.AddDate(0, 1, 0), State: run.StateDead, EndedAt: noon.Add(time.Hour)}

	early.Took = 2 * time.Hour
	require.Empty(t, jobstate.FailuresInRow([]jobstate.Summary{success, early}))

	early.Took = time.Minute
	require.Equal(t, []jobstate.Summary{early}, jobstate.FailuresInRow([]jobstate.Summary{success, early}))
}
