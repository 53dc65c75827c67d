package shard_test

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// backlog is a shard whose jobs were all due a minute after midnight, and have not started.
type backlog struct {
	core    *shard.Shard
	now     time.Time
	workers []member.Member
	offset  int64
}

func fullWorker(name string, partition int32) member.Member {
	return member.Member{Status: member.StatusLive, Heartbeat: member.Heartbeat{
		ID: name, Role: member.RoleWorker, Incarnation: 1, Cluster: "cluster-a", Reads: job.NewestVersion,
		Runs: member.Slots{Total: 4, Partitions: []int32{partition}},
	}}
}

// newBacklog lets the workers claim all runs, and waits until the shard has written their states.
func newBacklog(jobs int, change func(*job.Job), workers ...member.Member) *backlog {
	b := &backlog{core: shard.New(shard.Config{By: "s1"}, nil), now: midnight(), workers: workers}
	inputs := []shard.Input{shard.JobsLoaded{}}
	for i := range jobs {
		j := job.Default()
		j.Name, j.Cluster, j.Schedule, j.Command = fmt.Sprint("job-", i), "cluster-a", "1 0 * * *", []string{"true"}
		if change != nil {
			change(&j)
		}
		inputs = append(inputs, shard.JobChanged{Name: j.Name, Job: new(j.WithDefaults()), AppliedAt: b.now})
	}
	b.core.CheckedStep(inputs, b.now)
	for range 200 {
		b.second()
	}
	return b
}

// second passes a membership snapshot, and returns the number of runs that the shard has recalled or enqueued.
func (b *backlog) second() (recalled, enqueued int) {
	b.now = b.now.Add(time.Second)
	since := b.now.Sub(midnight())
	for i := range b.workers {
		b.workers[i].Seq++
	}
	inputs := []shard.Input{shard.Heartbeats{Workers: b.workers, Asked: since}}
	for {
		effects := b.core.CheckedStep(inputs, b.now)
		recalled, enqueued = recalled+len(effects.Control), enqueued+len(effects.Enqueue)
		inputs = nil
		for _, q := range effects.Enqueue {
			inputs = append(inputs, b.claim(&b.workers[q.Partition], &q.Run))
		}
		wake, wakes := b.core.Wake()
		decidedAll := !wakes || wake.After(b.now)
		if len(inputs) == 0 && decidedAll {
			return recalled, enqueued
		}
	}
}

func (b *backlog) claim(w *member.Member, r *run.Run) shard.Input {
	b.offset++
	w.Claims.Last++
	w.Claims.Held = []run.Row{{1, w.Claims.Last}}
	return shard.Reported{Offset: b.offset, Event: run.Event{
		Type: run.EventClaimed, Job: r.Job, Run: r.ID, Cluster: r.Cluster, Due: r.Due, Attempt: 1, Fence: r.Fence,
		At: b.now, By: w.ID, Incarnation: 1, Heartbeat: w.Seq, Claim: w.Claims.Last,
	}}
}

// allocated returns the bytes that a minute of snapshots allocates. Each visit of a job adds to them.
func (b *backlog) allocated() uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range 60 {
		b.second()
	}
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestTenTimesTheBacklogIsNoMoreWork(t *testing.T) {
	for name, workers := range map[string]int{"no worker": 0, "a full worker": 1, "three full workers": 3} {
		t.Run(name, func(t *testing.T) {
			work := func(jobs int) uint64 {
				var all []member.Member
				for i := range int32(workers) {
					all = append(all, fullWorker(fmt.Sprint("w", i), i))
				}
				b := newBacklog(jobs, nil, all...)
				require.Equal(t, jobs, b.core.Unfinished())
				return b.allocated()
			}
			require.Less(t, work(10*store.SweepRuns), 2*work(store.SweepRuns))
		})
	}
}

func TestALargeBacklogFollowsItsWorkersAtOnce(t *testing.T) {
	const jobs = 3 * store.SweepRuns
	justSwept := func(workers ...member.Member) *backlog {
		b := newBacklog(jobs, nil, workers...)
		for !b.core.GaugesAreDue() {
			b.second()
		}
		return b
	}
	t.Run("the first worker comes", func(t *testing.T) {
		b := justSwept()
		b.workers = []member.Member{fullWorker("w0", 0)}
		_, enqueued := b.second()
		require.Equal(t, jobs, enqueued)
	})
	t.Run("the holder falls silent", func(t *testing.T) {
		b := justSwept(fullWorker("w0", 0))
		b.workers[0].Status = member.StatusSilent
		recalled, _ := b.second()
		require.Equal(t, jobs, recalled)
	})
	t.Run("another worker has free slots", func(t *testing.T) {
		b := justSwept(fullWorker("w0", 0), fullWorker("w1", 1))
		b.workers[1].Runs.Free, b.workers[1].Runs.Total = 2000, 2000
		recalled, _ := b.second()
		require.Positive(t, recalled)
	})
}

func TestASweepFindsAClaimThatIsNotListed(t *testing.T) {
	b := newBacklog(3*store.SweepRuns, nil, fullWorker("w0", 0))
	b.workers[0].Claims.Held[0][0] = 2
	recalled := 0
	for range 3 {
		n, _ := b.second()
		recalled += n
	}
	require.Equal(t, 1, recalled)
}

func TestABlackoutRecallsALargeBacklogWhenItBegins(t *testing.T) {
	const jobs = 3 * store.SweepRuns
	for second := range 3 { // one of them is a sweep
		begins := midnight().Add(5*time.Minute + time.Duration(second)*time.Second)
		b := newBacklog(jobs, func(j *job.Job) {
			j.Blackouts = []job.Blackout{{Name: "freeze", From: begins, To: begins.Add(time.Hour)}}
		}, fullWorker("w0", 0))
		recalled := 0
		for recalled == 0 && b.now.Before(begins) {
			recalled, _ = b.second()
		}
		require.Equal(t, begins, b.now)
		require.Equal(t, jobs, recalled)
	}
}
