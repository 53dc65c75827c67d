package store

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// TestPackedStatesAreSmall checks the size for a typical idle job, because
// there may be a million.
func TestPackedStatesAreSmall(t *testing.T) {
	now := time.Date(2026, 11, 21, 10, 0, 0, 123456789, time.UTC)
	st := jobstate.JobState{V: 1, Job: "backup", Version: "0123456789ab", Through: now, Fence: now.UnixMicro()}
	require.Less(t, len(pack(&st)), 40)
	for range jobstate.MaxRecent {
		st.Remember(jobstate.Summary{ID: run.NewID("backup", now, ""), Due: now, State: run.StateSucceeded, Attempts: 1, EndedAt: now}, "")
	}
	require.Less(t, len(pack(&st)), 450)
	require.Equal(t, &st, pack(&st).unpack(st.Job))
}
