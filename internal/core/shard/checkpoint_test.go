package shard_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
)

// TestCheckpointKeepsEventsOfUnreadableState takes over a shard with a job whose
// state cannot be read. The owner that can read it needs the job's events since
// that state. Without them, it would decide their due times again.
func TestCheckpointKeepsEventsOfUnreadableState(t *testing.T) {
	const from, read = 3, 20
	for name, c := range map[string]struct {
		jobs []string // of the events
		want int64
	}{
		"the job has events": {[]string{"readable", "unreadable"}, from},
		"the job has none":   {[]string{"readable", "deleted"}, read},
	} {
		t.Run(name, func(t *testing.T) {
			core := shard.New(shard.Config{Shard: 3, By: "s1"}, []jobstate.JobState{{Job: "readable", Step: 5}})
			for i, job := range c.jobs {
				core.Replay(run.Logged{Offset: int64(from + i), Event: run.Event{
					Type: run.EventSkipped, Job: job, Run: run.NewID(job, midnight(), ""), Due: midnight(), Step: 6,
				}})
			}
			core.EndReplay(read, from)
			core.Step([]shard.Input{shard.SetAside{Job: "unreadable", Reason: run.ReasonUnreadableState}, shard.JobsLoaded{}}, midnight())
			require.True(t, core.Step(nil, midnight().Add(time.Hour)).Checkpoint)
			require.Equal(t, c.want, core.ReplayFrom())
		})
	}
}
