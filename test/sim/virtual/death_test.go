//go:build synctests

package virtual

import (
	"fmt"
	"log/slog"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/job"
	membership "github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/heartbeat"
)

// killWithKeeper kills a worker and sends its last heartbeat, as its keeper would.
func (w *world) killWithKeeper(name string) {
	w.t.Helper()
	w.kill(w.members[name])
	var last membership.Heartbeat
	require.NoError(w.t, w.read(w.names.Members(), func(r *kgo.Record) (err error) {
		if string(r.Key) == name {
			last, err = topic.DecodeHeartbeat(r.Value)
		}
		return err
	}))
	last.Died, last.Seq, last.At, last.Claims = true, math.MaxInt64, time.Now().UTC(), run.Claims{Announced: last.Claims.Announced}
	sender, err := heartbeat.New(heartbeat.Options{Kafka: w.kafka, Topic: w.names.Members(), Lanes: last.Lanes, Log: slog.New(slog.DiscardHandler)})
	require.NoError(w.t, err)
	defer sender.Close()
	require.True(w.t, sender.Last(last))
}

// The dead worker holds the runs of a whole lead. Those that are due must not wait behind the others.
func TestRunsOfAKilledWorkerStartElsewhereSoon(t *testing.T) {
	const jobs = 30
	for name, phase := range map[string]time.Duration{"between claims": 2700 * time.Millisecond, "during a claim": 4800 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 16, 16, func(t *testing.T, w *world) {
				w.pass(10 * time.Second)
				for i := range jobs {
					w.apply(job.Job{Name: fmt.Sprint("quick-", i), Schedule: "* * * * * *", Seconds: true, Jitter: time.Second, OnLost: job.LostRetry})
				}
				w.pass(5 * time.Second)
				w.slowCommits(200 * time.Millisecond)
				w.pass(time.Until(time.Now().Truncate(5 * time.Second).Add(5*time.Second + phase)))
				from := time.Now()
				w.killWithKeeper("worker-1")
				w.pass(15 * time.Second)
				var worst time.Duration
				for i := range jobs {
					dues := map[int64]bool{}
					for _, s := range w.startsOf(fmt.Sprint("quick-", i)) {
						if s.due.After(from) && s.due.Before(from.Add(10*time.Second)) {
							worst, dues[s.due.Unix()] = max(worst, s.at.Sub(s.due)), true
						}
					}
					require.Len(t, dues, 10)
				}
				t.Logf("at worst %s late", worst)
				require.LessOrEqual(t, worst, 3*time.Second, "two seconds, and the jitter")
			})
		})
	}
}

// Taking a run from a worker needs two membership snapshots. Ticks would bring them within two seconds.
func TestSchedulersDoNotWaitForATickAfterADeath(t *testing.T) {
	const jobs = 10
	inCluster(t, 16, 16, func(t *testing.T, w *world) {
		w.pass(10 * time.Second)
		for i := range jobs {
			w.apply(job.Job{Name: fmt.Sprint("quick-", i), Schedule: "* * * * * *", Seconds: true, OnLost: job.LostRetry})
		}
		w.pass(10 * time.Second)
		due := time.Now().Truncate(time.Second).Add(2 * time.Second)
		w.pass(time.Until(due.Add(-10 * time.Millisecond)))
		w.killWithKeeper("worker-1")
		w.pass(5 * time.Second)
		var lateness []time.Duration
		for i := range jobs {
			for _, s := range w.startsOf(fmt.Sprint("quick-", i)) {
				if s.due.Equal(due) {
					lateness = append(lateness, s.at.Sub(due))
				}
			}
		}
		require.Len(t, lateness, jobs)
		require.Less(t, slices.Max(lateness), 700*time.Millisecond)
	})
}

// While events stand still, only heartbeats say that a command has started. Compaction replaces them with
// those of the worker's next process, and here it does so before any scheduler has read them.
func TestStartAnnouncedInCompactedHeartbeatsIsNotRepeated(t *testing.T) {
	for _, restarts := range []int{1, 2} {
		t.Run(fmt.Sprint("restarts=", restarts), func(t *testing.T) {
			inCluster(t, 16, 16, func(t *testing.T, w *world) {
				due := time.Now().Truncate(time.Hour).Add(30 * time.Second)
				w.stop(w.members["worker-2"])
				w.apply(job.Job{Name: "quick-0", Schedule: "30 0 * * * *", Seconds: true})
				w.pass(time.Until(due.Add(-2 * time.Second)))
				w.kill(w.members["scheduler-1"])
				w.kill(w.members["scheduler-2"])
				stall := w.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: w.names.Events(), Err: kerr.NotEnoughReplicas, Count: -1})
				w.pass(time.Until(due.Add(2 * time.Second)))
				require.Len(t, w.startsOf("quick-0"), 1)

				for range restarts {
					w.kill(w.members["worker-1"])
					w.start("worker-1")
					w.pass(5 * time.Second)
					w.fake.Compact()
				}
				stall.Remove()
				w.start("scheduler-1")
				w.pass(time.Minute)

				require.Len(t, w.startsOf("quick-0"), 1, w.eventsOf("quick-0", due))
				require.Contains(t, w.eventsOf("quick-0", due), run.ReasonWorkerLost)
			})
		})
	}
}
