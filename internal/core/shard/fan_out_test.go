package shard_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// fleet is a shard with one job that runs on all its hosts every minute.
type fleet struct {
	step   func(*shard.Shard, []shard.Input, time.Time) shard.Effects
	core   *shard.Shard
	now    time.Time
	offset int64
}

func hostName(i int) string {
	return fmt.Sprintf("host-%03d.rack-17.datacentre-frankfurt.internal.example.org", i)
}

func newFleet(hosts int) *fleet {
	f := &fleet{step: (*shard.Shard).CheckedStep, core: shard.New(shard.Config{By: "s1"}, nil), now: midnight()}
	def := job.Job{Name: "a", Schedule: "* * * * *", Cluster: "cluster-a", Action: job.Action{Command: []string{"true"}}, Each: job.EachWorker}.WithDefaults()
	var live shard.Heartbeats
	for i := range hosts {
		live.Workers = append(live.Workers, member.Member{Status: member.StatusLive, Heartbeat: member.Heartbeat{
			ID: hostName(i), Role: member.RoleWorker, Cluster: def.Cluster, Reads: job.NewestVersion, Runs: member.Slots{Partitions: []int32{int32(i)}},
		}})
	}
	f.step(f.core, []shard.Input{shard.JobsLoaded{}, live, shard.JobChanged{Name: def.Name, Job: &def}}, f.now)
	return f
}

// minute decides the next due time. The first hosts start their runs and hang, and the others succeed.
func (f *fleet) minute(hanging int) (due shard.Effects, succeeded int) {
	f.now = f.now.Add(time.Minute)
	due = f.step(f.core, nil, f.now)
	var reports []shard.Input
	for _, q := range due.Enqueue {
		ev := run.Event{Job: q.Run.Job, Run: q.Run.ID, Fence: q.Run.Fence, By: q.Run.Host, At: f.now, Outcome: &run.Outcome{State: run.StateSucceeded}}
		for _, ev.Type = range []run.EventType{run.EventStarting, run.EventFinished} {
			if f.offset++; ev.Type == run.EventStarting || int(q.Partition) >= hanging {
				reports = append(reports, shard.Reported{Event: ev, Offset: f.offset})
			}
		}
	}
	return due, len(f.step(f.core, reports, f.now).Succeeded)
}

func TestHostsThatHangLeaveRoomForTheOthers(t *testing.T) {
	t.Parallel()
	for name, hanging := range map[string]func(minute int) int{
		"one": func(int) int { return 1 }, "most": func(int) int { return 290 }, "more and more": func(minute int) int { return 2 * minute },
	} {
		f := newFleet(job.MaxHosts)
		for minute := range 120 {
			due, succeeded := f.minute(hanging(minute))
			require.Equal(t, job.MaxHosts-hanging(minute), succeeded, "%s, minute %d", name, minute)
			if minute%20 == 19 {
				value, err := topic.EncodeState(due.States[0])
				require.NoError(t, err)
				require.Less(t, len(value), topic.MaxRecord-run.MaxOverrideBytes)
				_, err = topic.DecodeState(value)
				require.NoError(t, err)
			}
		}
	}
}

func TestTooManyHostsFailTheDueTime(t *testing.T) {
	due, _ := newFleet(job.MaxHosts + 1).minute(0)
	require.Empty(t, due.Enqueue)
	require.Len(t, due.Dead, 1)
	require.Equal(t, run.ReasonHostsFull, due.Dead[0].Letter.Reason)
}

func BenchmarkFanOut(b *testing.B) {
	for _, hosts := range []int{10, 50, 250} {
		b.Run(fmt.Sprint(hosts), func(b *testing.B) {
			f := newFleet(hosts)
			f.step = (*shard.Shard).Step
			for b.Loop() {
				f.minute(0)
			}
			b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*hosts), "µs/host")
		})
	}
}
