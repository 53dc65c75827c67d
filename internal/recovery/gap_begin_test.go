package recovery

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func TestTheGapOfAnIdleShardBeginsWithTheBackup(t *testing.T) {
	july, backup := time.Date(2026, 7, 1, 0, 0, 0, 0, time.UTC), time.Date(2026, 12, 5, 0, 0, 0, 0, time.UTC)
	for times, want := range map[string]time.Time{"": backup, "@yearly": backup, "@monthly": july.AddDate(0, 1, 0)} {
		r := newShardReset(ResetOptions{Cause: CauseRestored, Now: backup.Add(time.Hour)}, nil, 0)
		r.lastCommit = backup
		if times != "" {
			def := job.Job{Name: "a", Cluster: "east", Schedule: times, Action: job.Action{Command: []string{"true"}}}
			value, err := topic.EncodeJob(topic.Job{Job: def.WithDefaults()})
			require.NoError(t, err)
			r.record.At, r.definitions["a"], r.states["a"] = july, value, jobstate.JobState{Through: july}
		}
		require.WithinDuration(t, want, r.gap().From, 0, times)
	}
}
