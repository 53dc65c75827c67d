//go:build synctests

package virtual

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// idleSpan is long enough for long polls to begin, and for unused connections to be closed.
const idleSpan = 70 * time.Second

// countRequests counts the requests of one kind for which matches is true.
func (w *world) countRequests(key kmsg.Key, matches func(kmsg.Request) bool) *atomic.Int64 {
	var n atomic.Int64
	w.fake.ControlKey(key.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		w.fake.KeepControl()
		if matches(r) {
			n.Add(1)
		}
		return nil, nil, false
	})
	return &n
}

// timeRequest asks for a run of each job, and returns how long the last one takes to start.
func (w *world) timeRequest(names ...string) (worst time.Duration) {
	w.t.Helper()
	asked := time.Now()
	for _, name := range names {
		w.ask(run.Request{Type: run.RequestRun, Job: name})
	}
	w.pass(20 * time.Second)
	for _, name := range names {
		starts := w.startsOf(name)
		require.NotEmpty(w.t, starts, name)
		took := starts[len(starts)-1].at.Sub(asked)
		require.GreaterOrEqual(w.t, took, time.Duration(0), "%s has not started", name)
		worst = max(worst, took)
	}
	w.t.Logf("started after %s", worst)
	return worst
}

func TestIdleMembersPollLongAndLookUpNoOffsets(t *testing.T) {
	withMembers(t, func(t *testing.T, w *world) {
		w.apply(job.Job{Name: "quick-asked"})
		w.timeRequest("quick-asked")
		w.pass(idleSpan)
		lookUps := w.countRequests(kmsg.ListOffsets, func(kmsg.Request) bool { return true })
		longPolls := w.countRequests(kmsg.Fetch, func(r kmsg.Request) bool { return r.(*kmsg.FetchRequest).MaxWaitMillis == 4000 })
		w.pass(8 * time.Second)
		require.Zero(t, lookUps.Load())
		require.GreaterOrEqual(t, longPolls.Load(), int64(2*shards))

		w.apply(job.Job{Name: "quick-new"})
		require.Less(t, w.timeRequest("quick-asked", "quick-new"), 250*time.Millisecond)
	})
}

// The partition of commands moves to a broker that holds a fetch for the shard's other partitions.
func TestAnIdleShardSeesARequestSoonAfterAnElection(t *testing.T) {
	withMembers(t, func(t *testing.T, w *world) {
		const name = "quick-asked"
		shard := topic.Partition(name, shards)
		busy := w.fake.LeaderFor(w.names.Jobs(), shard)
		require.NoError(t, w.fake.MoveTopicPartition(w.names.Commands(), shard, (busy+1)%3))
		w.apply(job.Job{Name: name})
		w.timeRequest(name)
		w.pass(idleSpan)

		var validations atomic.Int64
		w.fake.ControlKey(kmsg.OffsetForLeaderEpoch.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			w.fake.KeepControl()
			validations.Add(1)
			w.fake.SleepControl(func() { w.pass(300 * time.Millisecond) })
			return nil, nil, false
		})
		require.NoError(t, w.fake.MoveTopicPartition(w.names.Commands(), shard, busy))
		for end := time.Now().Add(time.Minute); validations.Load() == 0; w.pass(10 * time.Millisecond) {
			require.True(t, time.Now().Before(end), "the shard has not noticed the election")
		}
		require.Less(t, w.timeRequest(name), time.Second)
	})
}

// Each limit is the silence after which others act, and what they must then wait for.
func TestFailoverOfAnIdleInstallation(t *testing.T) {
	for victim, limit := range map[string]time.Duration{
		"scheduler-1": 5 * time.Second,  // four heartbeats, the load, and a snapshot
		"worker-1":    12 * time.Second, // ten heartbeats, a recall of 3.5 s, and the snapshots between
	} {
		t.Run(victim, func(t *testing.T) {
			inCluster(t, 16, 4, func(t *testing.T, w *world) {
				var names []string
				for i := range 12 {
					names = append(names, fmt.Sprint("quick-", i))
					w.apply(job.Job{Name: names[i]})
				}
				w.pass(idleSpan)
				w.kill(w.members[victim])
				require.Less(t, w.timeRequest(names...), limit)
			})
		})
	}
}
