package admin_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/mutate"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func TestBatchDoesNotReadKafkaForEachJob(t *testing.T) {
	b := newBroker(t)
	var reads atomic.Int64
	b.kafka.OnTopic = func(name string) {
		if name != b.kafka.Names.Jobs() { // the check of the scope reads the definition
			reads.Add(1)
		}
	}
	b.serve()
	const jobs = 30
	for i := range jobs {
		name := fmt.Sprint("job-", i)
		b.define(hourly(name, "east"))
		value, err := topic.EncodeState(jobstate.JobState{Job: name, Paused: true, Holds: jobstate.Holds{PausedUntil: b.ago(-30)}})
		b.put(b.kafka.Names.State(), name, value, err)
	}
	b.readers()
	for way, w := range map[string]admin.Writer{"kafka": b.steer.As(ann()), "server": b.client} {
		for verb, send := range map[string]func(context.Context, string) (admin.Receipt, error){
			"pause": func(ctx context.Context, name string) (admin.Receipt, error) {
				return w.PauseUntil(ctx, name, "", b.ago(-60))
			},
			"mute": func(ctx context.Context, name string) (admin.Receipt, error) { return w.Mute(ctx, name, b.ago(-60)) },
			"run": func(ctx context.Context, name string) (admin.Receipt, error) {
				return w.Trigger(ctx, name, admin.RunOptions{})
			},
			"skip":   w.Skip,
			"unskip": w.Unskip,
		} {
			reads.Store(0)
			ctx, _ := admin.CollectRecalls(admin.WithBatch(t.Context()))
			for i := range jobs {
				_, err := send(admin.WithDryRun(ctx), fmt.Sprint("job-", i))
				require.ErrorIs(t, err, admin.ErrWouldSend)
				sent, err := send(ctx, fmt.Sprint("job-", i))
				require.NoError(t, err)
				if verb == "pause" {
					require.Regexp(t, fmt.Sprintf("replaces the end of an earlier pause of job-%d ", i), sent.Warnings)
				}
			}
			require.Less(t, reads.Load(), int64(jobs), "%s with %s", verb, way)
		}
	}
}

func TestBatchOnlyUsesRecentReadsThatBeganAfterIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var server admin.SharedReads
		pass := func(d time.Duration) { <-time.After(d) }
		reads, takes := 0, time.Millisecond
		read := func(ctx context.Context) int {
			n, err := admin.ShareRead(ctx, "key", 8, func(context.Context) (int, error) {
				pass(takes)
				reads++
				return reads, nil
			})
			require.NoError(t, err)
			return n
		}
		first := server.JoinBatch(t.Context(), 0)
		_, err := admin.ShareRead(first, "key", 8, func(context.Context) (int, error) { return 0, admin.ErrBusy })
		require.ErrorIs(t, err, admin.ErrBusy)
		require.Equal(t, 1, read(first), "an error is not kept")
		pass(2 * time.Second)
		require.Equal(t, 1, read(server.JoinBatch(t.Context(), 3*time.Second)))
		require.Equal(t, 2, read(server.JoinBatch(t.Context(), time.Second)), "a later command")
		require.Equal(t, 3, read(t.Context()), "a single request")

		pass(6 * time.Second)
		takes = time.Second
		require.Equal(t, 4, read(first), "the result has expired")
		pass(8 * takes)
		require.Equal(t, 4, read(first), "the other shards were as slow")
	})
}

func TestLongBatchDoesNotTakeItsSchedulerForSilent(t *testing.T) {
	b := newBroker(t)
	b.define(hourly("a", "east"))
	w := mutate.New(mutate.Options{Topics: b.kafka, Now: b.kafka.Now}).As(ann())
	ctx, _ := admin.CollectRecalls(admin.WithBatch(t.Context()))
	for seq := range int64(2) {
		b.now = b.now.Add(30 * time.Second)
		value, err := topic.EncodeHeartbeat(member.Heartbeat{
			ID: "s", Role: member.RoleScheduler, Incarnation: 1, Seq: seq + 1, At: b.now, Reads: job.Version8, Shards: []int32{0, 1},
		})
		b.put(b.kafka.Names.Members(), "s", value, err)
		sent, err := w.Skip(ctx, "a")
		require.NoError(t, err)
		require.Empty(t, sent.Warnings)
	}
}

func TestServerPassesOnThatAPauseKeepsALongerOne(t *testing.T) {
	b := newBackends(t)
	b.define(hourly("a", "east"))
	b.readers()
	ctx, _ := admin.CollectRecalls(admin.KeepLongerPause(t.Context()))
	_, err := b.client.PauseUntil(ctx, "a", "", b.ago(-60))
	require.NoError(t, err)
	require.True(t, b.requests("a")[0].KeepLonger)
}
