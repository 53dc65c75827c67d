//go:build synctests

package virtual

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/job"
)

func inIdleUp(t *testing.T, f func(t *testing.T, w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 3)
		defer w.stopAll()
		w.start(upScheduler)
		w.start(upWorker)
		w.apply(job.Job{Name: "quick-asked"})
		w.pass(20 * time.Second)
		f(t, w)
	})
}

// writtenInAMinute lets a minute pass. It counts the heartbeats in one lane by member, and the records in control under "control".
func (w *world) writtenInAMinute() map[string]int {
	from, counts := time.Now(), map[string]int{}
	cl, err := w.kafka.Client(kgo.ConsumeTopics(w.names.Members(), w.names.Control()))
	require.NoError(w.t, err)
	defer cl.Close()
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	for ctx.Err() == nil {
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			switch {
			case r.Timestamp.Before(from):
			case r.Topic == w.names.Control():
				counts["control"]++
			case r.Partition == 0:
				counts[string(r.Key)]++
			}
		})
	}
	return counts
}

func TestIdleUpWritesLessOnlyWhileItIsIdleAndAlone(t *testing.T) {
	inIdleUp(t, func(t *testing.T, w *world) {
		idle := map[string]int{upScheduler: 30, upWorker: 30, "control": 30}
		require.InDeltaMapValues(t, idle, w.writtenInAMinute(), 1)

		w.start("worker-1")
		w.pass(10 * time.Second)
		require.InDeltaMapValues(t, map[string]int{upScheduler: 120, upWorker: 30, "worker-1": 60, "control": 60}, w.writtenInAMinute(), 1)

		w.kill(w.members["worker-1"])
		w.pass(40 * time.Second) // it is gone after 30 s, as on Kafka
		require.InDeltaMapValues(t, idle, w.writtenInAMinute(), 1)

		w.apply(job.Job{Name: "quick-staged", Schedule: "*/5 * * * * *", Seconds: true})
		w.pass(10 * time.Second)
		busy := w.writtenInAMinute()
		require.InDelta(t, 120, busy[upScheduler], 1)
		require.GreaterOrEqual(t, busy[upWorker], 59)
	})
}

func TestIdleUpStartsARequestedRunAtAnyPointBetweenHeartbeats(t *testing.T) {
	inIdleUp(t, func(t *testing.T, w *world) {
		for range 20 {
			require.Less(t, w.timeRequest("quick-asked"), 250*time.Millisecond)
			w.pass(110 * time.Millisecond)
		}
	})
}

// A second scheduler takes all shards from one that is silent for two seconds, which an idle one is.
func TestIdleUpWakesUpForASecondScheduler(t *testing.T) {
	inIdleUp(t, func(t *testing.T, w *world) {
		w.start("scheduler-2")
		require.GreaterOrEqual(t, w.writtenInAMinute()[upScheduler], 118)
		require.Less(t, w.timeRequest("quick-asked"), 250*time.Millisecond)
	})
}
