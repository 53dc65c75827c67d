package heartbeat_test

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/heartbeat"
)

// TestEachLaneGetsTheHeartbeats checks that each lane gets the first heartbeat, a heartbeat that
// was asked for long before it is due, and the last one.
func TestEachLaneGetsTheHeartbeats(t *testing.T) {
	const lanes = 3
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(lanes, "members"))
	require.NoError(t, err)
	t.Cleanup(c.Close)
	o := kafka.Options{Brokers: c.ListenAddrs()}
	numbered := func(seq int64) member.Heartbeat { return member.Heartbeat{ID: "w", Role: member.RoleWorker, Seq: seq} }
	var seq, acked atomic.Int64
	b, err := heartbeat.New(heartbeat.Options{
		Kafka: o, Topic: "members", Lanes: lanes, Every: time.Hour, Log: slog.New(slog.DiscardHandler),
		Next:       func() (member.Heartbeat, bool) { return numbered(seq.Add(1)), true },
		Acked:      func(heartbeat.Ack) { acked.Add(1) },
		Heartbeats: prometheus.NewCounter(prometheus.CounterOpts{}), Late: prometheus.NewCounter(prometheus.CounterOpts{}),
		Errors: prometheus.NewCounterVec(prometheus.CounterOpts{}, []string{"class"}),
	})
	require.NoError(t, err)
	t.Cleanup(b.Close)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() { defer close(ended); b.Run(ctx) }()
	require.Eventually(t, func() bool { return acked.Load() == lanes }, 2*time.Minute, time.Millisecond)
	b.Soon()
	require.Eventually(t, func() bool { return acked.Load() == 2*lanes }, 2*time.Minute, time.Millisecond)
	stop()
	<-ended
	b.Last(numbered(3))

	type got struct {
		lane    int32
		seq     int64
		leaving bool
	}
	var want []got
	for lane := range int32(lanes) {
		want = append(want, got{lane, 1, false}, got{lane, 2, false}, got{lane, 3, true})
	}
	// Last does not wait for a slow lane.
	require.Eventually(t, func() bool {
		var read []got
		err := fetch.ReadAll(t.Context(), o, "members", nil, fetch.ReadUncommitted, func(r *kgo.Record) error {
			b, err := topic.DecodeHeartbeat(r.Value)
			read = append(read, got{r.Partition, b.Seq, b.Leaving})
			return err
		})
		slices.SortStableFunc(read, func(a, b got) int { return cmp.Compare(a.lane, b.lane) })
		return err == nil && slices.Equal(want, read)
	}, 2*time.Minute, 50*time.Millisecond)
}
