package admin_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func TestOnlyARequestedPauseExcusesAMissedDeadline(t *testing.T) {
	b := newBackends(t)
	missed := &jobstate.Watch{Success: b.now.Add(-3 * time.Hour), NoSuccess: b.now.Add(-time.Hour)}
	for name, holds := range map[string]jobstate.Holds{"after-failures": {PausedAfterFailures: 3}, "requested": {}} {
		b.define(hourly(name, "east"))
		value, err := topic.EncodeState(jobstate.JobState{Job: name, Paused: true, Holds: holds, Watch: missed})
		b.put(b.kafka.Names.State(), name, value, err)
	}

	for name, reader := range b.readers() {
		jobs, err := reader.Jobs(t.Context(), admin.JobFilter{})
		require.NoError(t, err)
		overdue := map[string]bool{}
		for i := range jobs {
			overdue[jobs[i].Job.Name] = jobs[i].NotInTime
		}
		require.Equal(t, map[string]bool{"after-failures": true, "requested": false}, overdue, name)
	}
}
