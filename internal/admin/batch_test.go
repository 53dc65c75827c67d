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
		value, err := topic.EncodeState(jobstate.JobState{Job: name, Paused: true, Adjustments: jobstate.Adjustments{PausedUntil: b.ago(-30)}})
		b.put(b.kafka.Names.State(), name, value, err)
	}
	b.readers()
	for way, w := range map[string]admin.Writer{"kafka": b.steer.As(ann()), "server": b.client} {
		for _, verb := range []admin.AdjustVerb{"pause", "mute", "run", "skip", "unskip"} {
			send := func(name string, o admin.SendOptions) (admin.Receipt, error) {
				if verb == "run" {
					return w.Trigger(t.Context(), name, admin.RunOptions{SendOptions: o})
				}
				h := admin.AdjustRequest{Verb: verb, Job: name, SendOptions: o}
				if verb == "pause" || verb == "mute" {
					h.Until = b.ago(-60)
				}
				return w.Adjust(t.Context(), h)
			}
			reads.Store(0)
			o := admin.SendOptions{Batch: admin.NewBatch(), Recalls: &admin.Recalls{}}
			for i := range jobs {
				_, err := send(fmt.Sprint("job-", i), admin.SendOptions{DryRun: true, Batch: o.Batch})
				require.ErrorIs(t, err, admin.ErrWouldSend)
				sent, err := send(fmt.Sprint("job-", i), o)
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
		read := func(b *admin.Batch) int {
			n, err := admin.ShareRead(t.Context(), b, "key", 8, func(context.Context) (int, error) {
				pass(takes)
				reads++
				return reads, nil
			})
			require.NoError(t, err)
			return n
		}
		first := server.JoinBatch(0)
		_, err := admin.ShareRead(t.Context(), first, "key", 8, func(context.Context) (int, error) { return 0, admin.ErrBusy })
		require.ErrorIs(t, err, admin.ErrBusy)
		require.Equal(t, 1, read(first), "an error is not kept")
		pass(2 * time.Second)
		require.Equal(t, 1, read(server.JoinBatch(3*time.Second)))
		require.Equal(t, 2, read(server.JoinBatch(time.Second)), "a later command")
		require.Equal(t, 3, read(nil), "a single request")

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
	o := admin.SendOptions{Batch: admin.NewBatch(), Recalls: &admin.Recalls{}}
	for seq := range int64(2) {
		b.now = b.now.Add(30 * time.Second)
		value, err := topic.EncodeHeartbeat(member.Heartbeat{
			ID: "s", Role: member.RoleScheduler, Incarnation: 1, Seq: seq + 1, At: b.now, Reads: job.Version8, Shards: []int32{0, 1},
		})
		b.put(b.kafka.Names.Members(), "s", value, err)
		sent, err := w.Adjust(t.Context(), admin.AdjustRequest{Verb: admin.AdjustSkip, Job: "a", SendOptions: o})
		require.NoError(t, err)
		require.Empty(t, sent.Warnings)
	}
}

func TestServerPassesOnThatAPauseKeepsALongerOne(t *testing.T) {
	b := newBackends(t)
	b.define(hourly("a", "east"))
	b.readers()
	h := admin.AdjustRequest{Verb: admin.AdjustPause, Job: "a", Until: b.ago(-60), Bulk: true}
	h.Recalls = &admin.Recalls{}
	_, err := b.client.Adjust(t.Context(), h)
	require.NoError(t, err)
	require.True(t, b.requests("a")[0].KeepLonger)
}
