package edits_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/core/job"
)

func TestAnUnchangedDeadlineThatShortensTheWindowIsNamed(t *testing.T) {
	stored := job.Default()
	stored.StartDeadline = time.Minute
	change := edits.Change{Before: &stored, Job: stored}
	require.Empty(t, edits.TimingWarning(&change, time.Time{}))
	change.Job.CatchUp.Window = time.Minute
	require.Contains(t, edits.TimingWarning(&change, time.Time{}), "catch_up: {policy: last, window: 1h}")
	stored.StartDeadline = 0
	require.Empty(t, edits.TimingWarning(&change, time.Time{}), "the deadline is new")
}
