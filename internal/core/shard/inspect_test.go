package shard_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
)

// Commands judge a job by these states. If they cannot find the run that hangs, its job looks fine.
func TestReadersFindEachRunOfAState(t *testing.T) {
	everySecond := func(j *job.Job) { j.Schedule, j.Overlap = "@every 1s", job.OverlapAllow }
	b := newBacklog(1, everySecond, fullWorker("w1", 0))
	runs := 0
	b.core.States(func(st jobstate.JobState) {
		for _, a := range st.Active {
			require.NotNil(t, st.Find(a.ID))
			runs++
		}
	})
	require.GreaterOrEqual(t, runs, 10)
}
