package shard_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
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
			core.CheckedStep([]shard.Input{shard.SetAside{Job: "unreadable", Reason: run.ReasonUnreadableState}, shard.JobsLoaded{}}, midnight())
			require.True(t, core.CheckedStep(nil, midnight().Add(time.Hour)).Checkpoint)
			require.Equal(t, c.want, core.ReplayFrom())
		})
	}
}

// TestLargeCheckpointIsSpread has many jobs due at 00:01. Their states must not be written at once, but all within two minutes.
func TestLargeCheckpointIsSpread(t *testing.T) {
	const jobs = 10_000
	core := shard.New(shard.Config{By: "s1"}, nil)
	inputs := []shard.Input{shard.JobsLoaded{}, shard.Heartbeats{Workers: []member.Member{fullWorker("w1", 0)}}}
	for i := range jobs {
		j := job.Default()
		j.Name, j.Cluster, j.Schedule, j.Command = fmt.Sprint("job-", i), "cluster-a", "1 0 * * *", []string{"true"}
		inputs = append(inputs, shard.JobChanged{Name: j.Name, Job: new(j.WithDefaults()), AppliedAt: midnight()})
	}
	core.CheckedStep(inputs, midnight())

	bySecond, written := map[int64]int{}, map[string]bool{}
	for now := midnight(); len(written) < jobs; {
		wake, wakes := core.Wake()
		require.True(t, wakes)
		now = instant.Latest(now, wake)
		require.Less(t, now.Sub(midnight()), 3*time.Minute)
		for _, st := range core.CheckedStep(nil, now).States {
			bySecond[now.Unix()]++
			if len(st.Active) > 0 {
				written[st.Job] = true
			}
		}
	}
	delete(bySecond, midnight().Unix()) // these are the states of new jobs
	require.LessOrEqual(t, slices.Max(slices.Collect(maps.Values(bySecond))), jobs/10)
}
