package shard_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
)

// TestARunMayWaitUntilAnyYear uses all years that RFC 3339 allows. A run that
// waits for a past year is dispatched, and one that waits for a distant year
// continues to wait.
func TestARunMayWaitUntilAnyYear(t *testing.T) {
	now := time.Date(2026, 11, 21, 10, 0, 0, 0, time.UTC)
	for year, waits := range map[int]bool{
		0: false, 2: false, 1200: false, 1500: false, 1677: false, 1678: false, 1969: false, 1970: false, 2025: false,
		2030: true, 2200: true, 2201: true, 2262: true, 2263: true, 2600: true, 9999: true,
	} {
		t.Run(fmt.Sprint(year), func(t *testing.T) {
			j := job.Default()
			j.Name, j.Cluster, j.Command = "a", "cluster-a", []string{"true"}
			j = j.WithDefaults()
			start := time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)
			s := shard.New(shard.Config{By: "s", Lead: 5 * time.Second}, []jobstate.JobState{{
				Job: "a", Version: j.Version(), Through: now, Active: []jobstate.Active{{
					ID: run.NewID("a", now, ""), Due: now.Add(-time.Minute), NotBefore: start, Trigger: run.TriggerManual,
					Attempt: 2, Fence: 1, Phase: phase.Waiting, Cluster: "cluster-a",
				}},
			}})
			effects := s.CheckedStep([]shard.Input{shard.JobChanged{Name: "a", Job: &j, Replayed: true}, shard.JobsLoaded{}}, now)
			if waits {
				require.Empty(t, effects.Enqueue)
				return
			}
			require.Len(t, effects.Enqueue, 1)
		})
	}
}
