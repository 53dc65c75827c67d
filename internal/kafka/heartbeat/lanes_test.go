package heartbeat_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/heartbeat"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/test/harness/kafkatest"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

// stuckLane makes the broker answer everything except writes to the partition while gate is locked.
func stuckLane(c *kfake.Cluster, partition int32, gate *sync.RWMutex) {
	c.ControlKey(kmsg.Produce.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		req := request.(*kmsg.ProduceRequest)
		if req.Topics[0].Partitions[0].Partition == partition {
			c.SleepControl(func() {
				gate.RLock()
				defer gate.RUnlock()
			})
		}
		return nil, nil, false
	})
}

func TestLanesAreIndependent(t *testing.T) {
	repo.SkipOnRealKafka(t)
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SleepOutOfOrder(), kfake.SeedTopics(3, "members"))
	require.NoError(t, err)
	t.Cleanup(c.Close)
	lanes, err := heartbeat.NewLanes(kafka.Options{Brokers: c.ListenAddrs()}, "members", 3)
	require.NoError(t, err)
	t.Cleanup(lanes.Close)
	var gate sync.RWMutex
	gate.Lock()
	stuckLane(c, 1, &gate)
	var mu sync.Mutex
	took := map[int][]string{}
	send := func(value string) (busy int) {
		return lanes.Send(t.Context(), []byte("w"), []byte(value), time.Now(), func(r *kgo.Record, err error) {
			lane := int(r.Partition)
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				took[lane] = append(took[lane], value)
			}
		})
	}
	of := func(lane int) []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(took[lane])
	}
	require.Zero(t, send("1"))
	require.Eventually(t, func() bool { return len(of(0)) == 1 && len(of(2)) == 1 }, time.Minute, time.Millisecond)
	require.GreaterOrEqual(t, send("2"), 1)
	require.Eventually(t, func() bool { return len(of(0)) == 2 && len(of(2)) == 2 }, time.Minute, time.Millisecond)
	require.Never(t, func() bool { return len(of(1)) > 0 }, 2*time.Second, 100*time.Millisecond)
	gate.Unlock()
	require.Eventually(t, func() bool { return len(of(1)) > 0 }, time.Minute, time.Millisecond)
	require.Equal(t, []string{"1"}, of(1), "what waited for so long says too little of now")
	gate.Lock()
	defer gate.Unlock()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.True(t, lanes.SendLast(ctx, []byte("w"), []byte("bye")))
	require.NoError(t, ctx.Err(), "it does not wait for the stuck lane")
}

func TestReadLanesSkipsUnavailable(t *testing.T) {
	o := kafkatest.InProcess(t, kfake.NumBrokers(3), kfake.SeedTopics(3, "members"))
	cl, err := o.Client()
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	for lane := range int32(3) {
		require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "members", Partition: lane, Value: []byte{byte(lane)}}).FirstErr())
	}
	var read []int32
	next, err := heartbeat.ReadLanes(t.Context(), cl, o, "members", 2, fetch.Window{Since: time.Now(), MinRecords: 10, MaxRecords: 10}, func(r *kgo.Record) error {
		read = append(read, r.Partition)
		return nil
	})
	require.NoError(t, err)
	require.Equal(t, []int32{0, 1}, read)
	require.Equal(t, map[int32]int64{0: 1, 1: 1}, next)
}

func TestResizeMembersRejectsInvalidCount(t *testing.T) {
	o := kafkatest.InProcess(t, kfake.NumBrokers(3), kfake.SeedTopics(1, "b.members"))
	admin := topicadmin.NewAdmin(kafkatest.Client(t, o), topic.Names{Prefix: "b."})
	require.ErrorContains(t, admin.Resize(kafkatest.Limited(t), "members", 5), "3 lanes on 3 brokers, not 5")
	require.NoError(t, admin.Resize(kafkatest.Limited(t), "members", 3))
}

// TestResizeMembersAddsLanes grows a topic as earlier releases made it, with heartbeats in
// it. Only a real Kafka moves partitions.
func TestResizeMembersAddsLanes(t *testing.T) {
	o := kafkatest.RealKafka(t)
	names := topic.Names{Prefix: fmt.Sprintf("t%d.", time.Now().UnixNano())}
	cl := kafkatest.Client(t, o)
	least := "2"
	_, err := kadm.NewClient(cl).CreateTopic(kafkatest.Limited(t), 1, 3, map[string]*string{"min.insync.replicas": &least}, names.Members())
	require.NoError(t, err)
	require.NoError(t, cl.ProduceSync(kafkatest.Limited(t), kafkatest.Record(names.Members(), 0, "a heartbeat")).FirstErr())
	admin := topicadmin.NewAdmin(cl, names)
	before, err := admin.Lanes(kafkatest.Limited(t))
	require.NoError(t, err)
	require.Contains(t, before.Remedy, "belfry topics resize members --partitions 3")

	require.NoError(t, admin.Resize(kafkatest.Limited(t), "members", 3))
	require.Eventually(t, func() bool {
		after, err := admin.Lanes(kafkatest.Limited(t))
		return err == nil && after.Problem == ""
	}, time.Minute, 100*time.Millisecond)
	require.NoError(t, admin.Resize(kafkatest.Limited(t), "members", 3), "it may be asked for again")
	// A new leader says where a partition ends only when its replicas have agreed with it.
	require.Eventually(t, func() bool {
		ends, err := fetch.EndOffsets(kafkatest.Limited(t), cl, names.Members())
		return err == nil && maps.Equal(ends, map[int32]int64{0: 1, 1: 0, 2: 0})
	}, time.Minute, 100*time.Millisecond, "the heartbeats are not there any more")
}
