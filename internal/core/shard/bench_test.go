package shard_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// BenchmarkLoad measures what a new owner does for each job: it decodes its
// state and its definition and adds them to the shard. Reading from Kafka is
// not included.
func BenchmarkLoad(b *testing.B) {
	const jobs = 20_000
	states, definitions := make([][]byte, jobs), make([][]byte, jobs)
	for i := range jobs {
		j := job.Default()
		j.Name, j.Cluster, j.Schedule = fmt.Sprintf("job-%06d", i), "cluster-a", fmt.Sprintf("%d %d * * *", i%60, i/60%24)
		j.Command = []string{"/bin/sh", "-c", fmt.Sprintf("report %d", i)}
		j = j.WithDefaults()
		var err error
		definitions[i], err = topic.EncodeJob(topic.Job{AppliedAt: midnight(), Job: j})
		require.NoError(b, err)
		states[i], err = topic.EncodeState(jobstate.JobState{Job: j.Name, Version: j.Version(), Through: midnight(), Fence: 1})
		require.NoError(b, err)
	}
	var table job.FieldTable
	b.ReportAllocs()
	for b.Loop() {
		core := shard.New(shard.Config{Shard: 3, By: "s1"}, nil)
		for _, value := range states {
			var st jobstate.JobState
			require.NoError(b, topic.DecodeStateInto(&st, value))
			core.Restore(&st)
		}
		for _, value := range definitions {
			j, err := topic.DecodeJobWith(&table, value)
			require.NoError(b, err)
			core.Step([]shard.Input{shard.JobChanged{Name: j.Job.Name, Job: &j.Job, Replayed: true}}, midnight())
		}
		core.Step([]shard.Input{shard.JobsLoaded{}}, midnight())
	}
	b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N)/jobs, "µs/job")
}

// BenchmarkFire measures the work for a due time before Kafka gets it: the
// decision, and the encoding of the run and its event.
func BenchmarkFire(b *testing.B) {
	const jobs = 1000
	core, now := shard.New(shard.Config{Shard: 3, By: "s1"}, nil), midnight()
	inputs := []shard.Input{shard.JobsLoaded{}, roomy()}
	for i := range jobs {
		j := everySecond(i)
		inputs = append(inputs, shard.JobChanged{Name: j.Name, Job: j, AppliedAt: now})
	}
	core.Step(inputs, now)
	fires, offset := 0, int64(0)
	b.ReportAllocs()
	for b.Loop() {
		now = now.Add(time.Second)
		effects := core.Step(nil, now)
		for i := range effects.Enqueue {
			_, err := topic.EncodeRun(effects.Enqueue[i].Run)
			require.NoError(b, err)
			_, err = topic.EncodeEvent(effects.Events[i])
			require.NoError(b, err)
		}
		b.StopTimer()
		fires += len(effects.Enqueue)
		var ends []shard.Input
		for i := range effects.Enqueue {
			offset++
			r := &effects.Enqueue[i].Run
			for _, ev := range []run.Event{
				{Type: run.EventClaimed}, {Type: run.EventFinished, Outcome: &run.Outcome{State: run.StateSucceeded}},
			} {
				ev.Job, ev.Run, ev.Fence, ev.Attempt, ev.By, ev.Incarnation, ev.At = r.Job, r.ID, r.Fence, 1, "worker-1", 1, now
				ends = append(ends, shard.Reported{Offset: offset, Event: ev})
			}
		}
		core.Step(ends, now)
		b.StartTimer()
	}
	require.Equal(b, jobs*b.N, fires)
	b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(fires), "µs/fire")
}

// roomy returns a membership snapshot with a worker that has room for all runs.
func roomy() shard.Heartbeats {
	return shard.Heartbeats{Workers: []member.Member{{Status: member.StatusLive, Heartbeat: member.Heartbeat{
		ID: "worker-1", Role: member.RoleWorker, Incarnation: 1, Cluster: "cluster-a",
		Runs: member.Slots{Total: 1 << 20, Free: 1 << 20, Partitions: []int32{0, 1, 2, 3}},
	}}}}
}
