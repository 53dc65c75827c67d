package shard_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/shard"
)

// BenchmarkBacklog measures a Step that adds a minute of due times to a job whose runs have had no worker
// for a quarter of an hour. A new owner, which has no membership snapshot yet, should be as fast as the old one.
func BenchmarkBacklog(b *testing.B) {
	const outage = 850 * time.Second
	config := shard.Config{Shard: 3, By: "s1", Lead: 35 * time.Second, BatchWindow: 5 * time.Second}
	j := everySecond(0)
	j.Overlap, j.Jitter, j.CatchUp = job.OverlapAllow, time.Second, job.CatchUp{Policy: job.CatchUpAll, Window: time.Hour}
	load := []shard.Input{shard.JobChanged{Name: j.Name, Job: j, AppliedAt: midnight(), Replayed: true}, shard.JobsLoaded{}}

	old := shard.New(config, nil)
	old.Step([]shard.Input{shard.Heartbeats{}, shard.JobChanged{Name: j.Name, Job: j, AppliedAt: midnight()}, shard.JobsLoaded{}}, midnight())
	for passed := time.Duration(0); passed <= outage; passed += 50 * time.Second {
		old.Step([]shard.Input{shard.Heartbeats{}}, midnight().Add(passed))
	}
	for name, snapshots := range map[string][]shard.Input{"with a snapshot": {shard.Heartbeats{}}, "new owner": nil} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				b.StopTimer()
				core := shard.New(config, nil)
				old.States(func(st jobstate.JobState) { core.Restore(&st) })
				core.Step(slices.Concat(load, snapshots), midnight().Add(outage))
				b.StartTimer()
				effects := core.Step(snapshots, midnight().Add(outage+time.Minute))
				require.Len(b, effects.Events, 60)
			}
		})
	}
}
