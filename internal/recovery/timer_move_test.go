package recovery_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/recovery"
)

func TestCopyTimersTakesUnappliedRequestsAlong(t *testing.T) {
	broker, err := kfake.NewCluster(kfake.NumBrokers(1))
	require.NoError(t, err)
	defer broker.Close()
	o, from, to := kafka.Options{Brokers: broker.ListenAddrs()}, topic.Names{Prefix: "from."}, topic.Names{Prefix: "to."}
	cl, err := o.Client()
	require.NoError(t, err)
	defer cl.Close()
	for _, names := range []topic.Names{from, to} {
		_, err := topicadmin.NewAdmin(cl, names).EnsureTopics(t.Context(), nil, 1, topicadmin.EnsureOptions{Timers: true})
		require.NoError(t, err)
	}
	const request = `{"job":"a","type":"cancel","key":"k"}`
	for _, r := range [][3]string{
		{from.Timers(), "applied", request},
		{from.Timers(), "unapplied", request},
		{from.TimerState(), timer.CursorKey, `{"v":1,"cursor":{"0":{"from":0,"commit":0,"offset":1}}}`},
		{from.TimerState(), "a k", "timer"},
		{to.TimerState(), "a stale", "timer"},
	} {
		require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: r[0], Key: []byte(r[1]), Value: []byte(r[2])}).FirstErr())
	}
	c := recovery.TimerCopy{Source: cl, Target: cl, From: from, To: to, FromShards: 1, ToShards: 1}
	require.NoError(t, c.CopyTimers(t.Context()))
	for _, want := range []int{1, 0} {
		forwarded, err := c.ForwardRequests(t.Context())
		require.NoError(t, err)
		require.Equal(t, want, forwarded)
	}
	var got []string
	for _, name := range []string{to.TimerState(), to.Timers()} {
		require.NoError(t, fetch.ReadAll(t.Context(), o, name, nil, fetch.ReadCommitted, func(r *kgo.Record) error {
			got = append(got, fmt.Sprintf("%s=%s", r.Key, r.Value))
			return nil
		}))
	}
	require.Equal(t, []string{"a stale=timer", "a stale=", "a k=timer", "unapplied=" + request}, got)
}
