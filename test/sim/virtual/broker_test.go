//go:build synctests

package virtual

import (
	"net"
	"slices"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/topic"
)

// startKafka starts n brokers, each on a host of its own.
func (w *world) startKafka(n int, options ...kfake.Opt) {
	w.t.Helper()
	listen := func(network, address string) (net.Listener, error) {
		l, err := w.network.Listen(network, address)
		h := newHost(w.network.DialContext)
		w.brokers = append(w.brokers, h)
		return listener{l, h}, err
	}
	options = append(options, kfake.NumBrokers(n), kfake.SleepOutOfOrder(), kfake.ListenFn(listen),
		kfake.Ports([]int{9092, 9093, 9094}[:n]...), kfake.BrokerConfigs(map[string]string{"log.cleaner.backoff.ms": "60000"}))
	var err error
	w.fake, err = kfake.NewCluster(options...)
	require.NoError(w.t, err)
	w.t.Cleanup(w.fake.Close)
}

// heartbeatReplicas returns the brokers of each partition of the members topic, as Belfry
// assigns them. The first is the leader.
func (w *world) heartbeatReplicas() [][]int32 {
	var brokers []topic.Broker
	for id := range w.brokers {
		brokers = append(brokers, topic.Broker{ID: int32(id)})
	}
	return topic.LaneReplicas(brokers, int(topic.Lanes(len(brokers))), 2)
}

// assignHeartbeatLeaders applies heartbeatReplicas: the fake broker chooses leaders at
// random.
func (w *world) assignHeartbeatLeaders() {
	w.t.Helper()
	for partition, replicas := range w.heartbeatReplicas() {
		require.NoError(w.t, w.fake.MoveTopicPartition(w.names.Members(), int32(partition), replicas[0]))
	}
}

// freezeBroker imitates the time in which Kafka waits for a dead broker. That broker
// answers nothing, and the others acknowledge no record of a partition that has a replica
// on it. Only a partition of heartbeats has none.
func (w *world) freezeBroker(id int32, d time.Duration) {
	w.t.Helper()
	w.stopCompactingHeartbeats()
	members, replicas := w.fake.TopicInfo(w.names.Members()), w.heartbeatReplicas()
	stalled := w.fake.Fault(kfake.Fault{
		Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.NotEnoughReplicas, Count: -1,
		When: func(r kmsg.Request) bool {
			t := r.(*kmsg.ProduceRequest).Topics[0]
			heartbeat := t.Topic == members.Topic || t.TopicID == members.TopicID
			return !heartbeat || slices.Contains(replicas[t.Partitions[0].Partition], id)
		},
	})
	w.brokers[id].cut()
	w.pass(d)
	w.brokers[id].mend()
	stalled.Remove()
	require.Positive(w.t, stalled.Hits(), "no record was held up")
}

// stopCompactingHeartbeats keeps the latest heartbeats, as Kafka does. It never compacts the active segment, which
// lasts an hour. The fake broker compacts those of the last second too.
func (w *world) stopCompactingHeartbeats() {
	w.t.Helper()
	policy := []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("delete")}}
	altered, err := kadm.NewClient(w.cl).AlterTopicConfigs(w.t.Context(), policy, w.names.Members())
	require.NoError(w.t, err)
	require.NoError(w.t, altered[0].Err)
}

// slowCommits makes the end of every transaction take d.
func (w *world) slowCommits(d time.Duration) {
	w.fake.ControlKey(kmsg.EndTxn.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		w.fake.KeepControl()
		w.fake.SleepControl(func() { w.pass(d) })
		return nil, nil, false
	})
}

// listener accepts the connections of a broker's host.
type listener struct {
	net.Listener

	host *host
}

func (l listener) Accept() (net.Conn, error) {
	inner, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &conn{Conn: inner, host: l.host, closed: make(chan struct{})}, nil
}
