package admin_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func TestOnlyARequestedPauseExcusesAMissedDeadline(t *testing.T) {
	b := newBackends(t)
	missed := &jobstate.Watch{Success: b.now.Add(-3 * time.Hour), NoSuccess: b.now.Add(-time.Hour)}
	for name, holds := range map[string]jobstate.Adjustments{"after-failures": {PausedAfterFailures: 3}, "requested": {}} {
		b.define(hourly(name, "east"))
		value, err := topic.EncodeState(jobstate.JobState{Job: name, Paused: true, Adjustments: holds, Watch: missed})
		b.put(b.kafka.Topics.Names.State(), name, value, err)
	}

	for name, reader := range b.readers() {
		status, err := reader.Status(t.Context())
		require.NoError(t, err)
		require.Equal(t, 2, status.Counts.Paused, name)
		require.Equal(t, 1, status.Counts.Unmet, name)
	}
}
