package run_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestAJobOwnsWhatCameAfterItsCreation(t *testing.T) {
	noon := time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)
	before, after := noon.Add(-time.Second), noon.Add(time.Second)
	created := run.Creation{Fence: 7, At: noon}

	require.False(t, created.Owns(7, after), "the deleted job's run may end later")
	require.True(t, created.Owns(8, before), "the clock may have been set back")
	require.False(t, created.Owns(0, before))
	require.True(t, created.Owns(0, noon))
	require.True(t, created.Owns(0, time.Time{}), "an earlier release has sent the request")
	require.True(t, run.Creation{}.Owns(1, before), "an earlier release has created the job")
}

func TestARequestIsForTheJobThatItsSenderHasSeen(t *testing.T) {
	noon := time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)
	before, after := noon.Add(-time.Second), noon.Add(time.Second)
	created := run.Creation{Fence: 7, At: noon}

	require.False(t, (&run.Request{At: before, JobAppliedAt: before}).IsFor(created))
	require.False(t, (&run.Request{At: after, JobAppliedAt: noon, Fence: 7}).IsFor(created))
	require.True(t, (&run.Request{At: before, JobAppliedAt: noon}).IsFor(created), "the clock of the sender is behind")
	require.True(t, (&run.Request{At: after, JobAppliedAt: before}).IsFor(created), "the clock of the last editor is behind")
	require.True(t, (&run.Request{At: before}).IsFor(created))
}
