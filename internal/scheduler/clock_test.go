package scheduler_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/scheduler"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

func TestASchedulerOwnsNoShardsWhileItsClockIsOutvoted(t *testing.T) {
	conform(t, func(w *world) {
		ctx, stop := context.WithCancel(w.t.Context())
		defer stop()
		facts, ended := make(chan func() readiness.Scheduler, 1), make(chan error, 1)
		go func() {
			ended <- scheduler.Run(ctx, scheduler.Options{
				Name: "s1", Host: "here", Kafka: w.kafka, Names: w.names, Shards: shards,
				Observe: func(f func() readiness.Scheduler) { facts <- f },
			})
		}()
		state, seq := <-facts, int64(0)
		// Two other hosts send heartbeats, with clocks that are off, until the scheduler has shards or has none.
		heartbeatUntil := func(off time.Duration, owns bool) {
			require.Eventually(w.t, func() bool {
				seq++
				for id, role := range map[string]member.Role{"s2": member.RoleScheduler, "w1": member.RoleWorker} {
					value, err := topic.EncodeHeartbeat(member.Heartbeat{ID: id, Host: id, Role: role, Incarnation: 1, Seq: seq, At: time.Now().Add(off), Reads: job.NewestVersion})
					if err == nil {
						w.cl.Produce(ctx, &kgo.Record{Topic: w.names.Members(), Key: []byte(id), Value: value}, nil)
					}
				}
				return (len(state().Shards) > 0) == owns && (state().ClockOffset == 0) == owns
			}, 30*time.Second, member.SchedulerEvery)
		}
		heartbeatUntil(0, true)
		heartbeatUntil(-time.Hour, false)
		require.Equal(w.t, readiness.ClockWrong, state().Reasons(time.Now())[0].Code)
		heartbeatUntil(0, true)
		stop()
		require.NoError(w.t, <-ended)
	})
}
