package jobstate

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestStuckAfter(t *testing.T) {
	var st JobState
	now, count := time.Date(2027, 1, 9, 0, 0, 0, 0, time.UTC), 0
	// end lets some runs end together.
	end := func(runs int, state run.State, took time.Duration) time.Duration {
		now = now.Add(took + time.Minute)
		for range runs {
			count++
			a := st.Insert(Active{ID: run.ID(fmt.Sprint(count)), Due: now.Add(-took), Trigger: run.TriggerManual})
			st.Remember(Summary{ID: a.ID, Due: a.Due, State: state, Took: took, EndedAt: now}, "")
			st.Remove(a.ID)
		}
		return st.StuckAfter(0)
	}
	require.Zero(t, st.StuckAfter(0))
	require.Equal(t, time.Hour, st.StuckAfter(time.Hour))
	require.Zero(t, end(1, run.StateDead, time.Hour))

	require.Equal(t, 10*time.Second, end(1, run.StateSucceeded, time.Millisecond))
	require.Equal(t, 24*time.Second, end(1, run.StateSucceeded, 8*time.Second))
	require.Equal(t, time.Minute, st.StuckAfter(time.Minute))
	require.Equal(t, 24*time.Second, st.StuckAfter(time.Second))

	require.Equal(t, 72*time.Second, end(8, run.StateSucceeded, 2*time.Hour), "after a hang")
	require.Equal(t, 72*time.Second, end(20, run.StateSucceeded, time.Second))

	require.Equal(t, 216*time.Second, end(1, run.StateSucceeded, 3*time.Minute), "the job has become slower")
	require.Equal(t, 9*time.Minute, end(1, run.StateSucceeded, 3*time.Minute))
}
