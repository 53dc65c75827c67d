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
	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/recalls"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func TestBatchDoesNotReadKafkaForEachJob(t *testing.T) {
	b := newBroker(t)
	var reads atomic.Int64
	b.kafka.Topics.OnTopic = func(name string) {
		if name != b.kafka.Topics.Names.Jobs() { // the check of the scope reads the definition
			reads.Add(1)
		}
	}
	b.serve()
	const jobs = 30
	for i := range jobs {
		name := fmt.Sprint("job-", i)
		b.define(hourly(name, "east"))
		value, err := topic.EncodeState(jobstate.JobState{Job: name, Paused: true, Adjustments: jobstate.Adjustments{PausedUntil: b.ago(-30)}})
		b.put(b.kafka.Topics.Names.State(), name, value, err)
	}
	b.readers()
	for way, w := range map[string]admin.Writer{"kafka": b.steer.As(ann()), "server": b.client.Writer()} {
		for _, verb := range []adjustments.Verb{"pause", "mute", "run", "skip", "unskip"} {
			send := func(name string, o requests.SendOptions) (requests.Receipt, error) {
				if verb == "run" {
					return w.Trigger(t.Context(), name, requests.RunOptions{SendOptions: o})
				}
				h := adjustments.Request{Verb: verb, Job: name, SendOptions: o}
				if verb == "pause" || verb == "mute" {
					h.Until = b.ago(-60)
				}
				return w.Adjust(t.Context(), h)
			}
			reads.Store(0)
			o := requests.SendOptions{Batch: scan.NewBatch(), Recalls: &recalls.Set{}}
			for i := range jobs {
				_, err := send(fmt.Sprint("job-", i), requests.SendOptions{DryRun: true, Batch: o.Batch})
				require.ErrorIs(t, err, change.ErrWouldSend)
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
		var server scan.SharedReads
		pass := func(d time.Duration) { <-time.After(d) }
		reads, takes := 0, time.Millisecond
		read := func(b *scan.Batch) int {
			n, err := scan.ShareRead(t.Context(), b, "key", 8, func(context.Context) (int, error) {
				pass(takes)
				reads++
				return reads, nil
			})
			require.NoError(t, err)
			return n
		}
		first := server.JoinBatch(0)
		_, err := scan.ShareRead(t.Context(), first, "key", 8, func(context.Context) (int, error) { return 0, scan.ErrBusy })
		require.ErrorIs(t, err, scan.ErrBusy)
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
	w := direct.NewWriters(direct.WriterOptions{Topics: b.kafka.Topics, Changes: change.Options{Now: b.kafka.Topics.Now}}).As(ann())
	o := requests.SendOptions{Batch: scan.NewBatch(), Recalls: &recalls.Set{}}
	for seq := range int64(2) {
		b.now = b.now.Add(30 * time.Second)
		value, err := topic.EncodeHeartbeat(member.Heartbeat{
			ID: "s", Role: member.RoleScheduler, Incarnation: 1, Seq: seq + 1, At: b.now, Reads: job.Version8, Shards: []int32{0, 1},
		})
		b.put(b.kafka.Topics.Names.Members(), "s", value, err)
		sent, err := w.Adjust(t.Context(), adjustments.Request{Verb: adjustments.Skip, Job: "a", SendOptions: o})
		require.NoError(t, err)
		require.Empty(t, sent.Warnings)
	}
}

func TestServerPassesOnThatAPauseKeepsALongerOne(t *testing.T) {
	b := newBackends(t)
	b.define(hourly("a", "east"))
	b.readers()
	h := adjustments.Request{Verb: adjustments.Pause, Job: "a", Until: b.ago(-60), Bulk: true}
	h.Recalls = &recalls.Set{}
	_, err := b.client.Writer().Adjust(t.Context(), h)
	require.NoError(t, err)
	require.True(t, b.requests("a")[0].KeepLonger)
}
