//go:build synctests

package virtual

import (
	"encoding/binary"
	"slices"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// startBrokers lets one broker at a time answer as one with ZooKeeper does until it has heard from the
// controller: it knows no broker and no topic.
func (t *trial) startBrokers() {
	var answers atomic.Int64
	for range 10 {
		starting := t.dice.Int32N(trialBrokers)
		stop := t.relay.play(func(c *call) (kmsg.Response, error) {
			resp, err := t.relay.forward(c)
			metadata, ok := resp.(*kmsg.MetadataResponse)
			if err != nil || !ok || c.broker != starting {
				return resp, err
			}
			answers.Add(1)
			metadata.Brokers, metadata.ControllerID = nil, -1
			if c.req.(*kmsg.MetadataRequest).Topics == nil { // it asks for all topics
				metadata.Topics = nil
			}
			return failMetadata(metadata, kerr.UnknownTopicOrPartition), nil
		})
		t.pass(2 * time.Second)
		stop()
		t.pass(time.Second)
	}
	t.requireHits(answers.Load())
}

// deposeLeaderOf returns a scene in which the leader of the timers' shard in a topic loses its controller,
// but not its clients. Another broker takes over its partitions, and it never learns of that.
func deposeLeaderOf(name string) func(*trial) {
	return func(t *trial) {
		name := t.names.Prefix + name
		broker := t.fake.LeaderFor(name, shardOf(timerJob)%int32(len(t.fake.PartitionInfos(name))))

		// The shard has read this timer, and only the new leader will have its cancellation.
		timer := t.users.timer("timer-of-"+name, 22*time.Second)

		t.whileDeposed(broker, 0, func() {
			go t.users.cancel(timer)
			t.pass(25 * time.Second)
		})
	}
}

// whileDeposed calls meanwhile when another broker has taken over the partitions of this one, which does
// not know that. The other brokers take the time of lag to answer Metadata.
func (t *trial) whileDeposed(broker int32, lag time.Duration, meanwhile func()) {
	// A fetch that waits in the fake broker would learn of the election, so those must end first.
	var d *deposed
	frozen := make(chan struct{})
	stop := t.relay.play(func(c *call) (kmsg.Response, error) {
		if c.broker == broker {
			<-frozen
			return d.answer(c)
		}
		if c.key() == kmsg.Metadata {
			<-time.After(lag)
		}
		return t.relay.forward(c)
	})
	t.pass(1100 * time.Millisecond)
	d = t.freeze(broker)
	t.moveAll(d.led, d.heir)
	close(frozen)
	meanwhile()
	stop()
	t.moveAll(d.led, broker)
	t.pass(3 * time.Second)
	t.requireHits(d.answers.Load())
}

// deposeLeaderOfTimersOnly deposes a broker that leads nothing else. Otherwise the shard's own writes
// would mostly wait for that broker, and so keep the timer from firing.
func (t *trial) deposeLeaderOfTimersOnly() {
	t.leadOnly(partition{t.names.Timers(), 0})
	deposeLeaderOf("timers")(t)
	t.restoreLeaders()
}

// restartBesideDeposedLeader restarts the processes that load the events while a former leader still
// tells the end that its partition once had. It is the first to answer who leads.
func (t *trial) restartBesideDeposedLeader() {
	broker := t.leadOnly(partition{t.names.Events(), shardOf(requestJob)})
	t.whileDeposed(broker, 100*time.Millisecond, func() {
		t.pass(8 * time.Second)
		t.restart("server")
		t.crash("scheduler-1", "scheduler-2")
		t.pass(8 * time.Second)
	})
	t.restoreLeaders()
}

// leadOnly moves all other partitions away from the leader of p, and returns that broker.
func (t *trial) leadOnly(p partition) int32 {
	broker := t.fake.LeaderFor(p.topic, p.number)
	d := t.freeze(broker)
	delete(d.led, p)
	t.moveAll(d.led, d.heir)
	t.pass(3 * time.Second)
	return broker
}

func (t *trial) restoreLeaders() {
	t.spreadLeaders()
	t.assignHeartbeatLeaders()
	t.pass(3 * time.Second)
}

// partition identifies a partition.
type partition struct {
	topic  string
	number int32
}

// deposed is a broker that answers from its view of the time when it was cut off. It remains a working
// coordinator, because the fake broker cannot move those one by one.
type deposed struct {
	relay    *relay
	heir     int32 // the new leader
	metadata []kmsg.MetadataResponseTopic
	names    map[[16]byte]string
	led      map[partition]*kfake.PartitionInfo
	answers  atomic.Int64
}

func (t *trial) freeze(broker int32) *deposed {
	all, err := kmsg.NewPtrMetadataRequest().RequestWith(t.t.Context(), t.cl)
	require.NoError(t.t, err)
	d := &deposed{
		relay: t.relay, heir: (broker + 1) % trialBrokers, metadata: all.Topics,
		names: map[[16]byte]string{}, led: map[partition]*kfake.PartitionInfo{},
	}
	for _, topic := range all.Topics {
		d.names[topic.TopicID] = *topic.Topic
		for _, p := range t.fake.PartitionInfos(*topic.Topic) {
			if p.Leader == broker {
				d.led[partition{*topic.Topic, p.Partition}] = p
			}
		}
	}
	return d
}

func (t *trial) moveAll(partitions map[partition]*kfake.PartitionInfo, to int32) {
	for p := range partitions {
		require.NoError(t.t, t.fake.MoveTopicPartition(p.topic, p.number, to))
	}
}

func (d *deposed) answer(c *call) (kmsg.Response, error) {
	d.answers.Add(1)
	switch req := c.req.(type) {
	case *kmsg.MetadataRequest:
		return d.describe(c)
	case *kmsg.ProduceRequest: // its followers have left, so no record is acknowledged
		<-time.After(time.Duration(req.TimeoutMillis) * time.Millisecond)
		return failure(req, nil, kerr.RequestTimedOut), nil
	case *kmsg.FetchRequest:
		return d.fetch(c, req)
	case *kmsg.ListOffsetsRequest:
		return d.listOffsets(c, req)
	case *kmsg.OffsetForLeaderEpochRequest:
		return d.endsOfEpochs(req), nil
	}
	return d.relay.forward(c)
}

// lookUp returns the broker's view of a partition, or the error code for a client that knows that epoch.
func (d *deposed) lookUp(topic string, number, epoch int32) (view *kfake.PartitionInfo, code int16) {
	view = d.led[partition{topic, number}]
	switch {
	case view == nil:
		return nil, kerr.NotLeaderForPartition.Code
	case epoch > view.Epoch:
		return nil, kerr.UnknownLeaderEpoch.Code
	case epoch >= 0 && epoch < view.Epoch:
		return nil, kerr.FencedLeaderEpoch.Code
	}
	return view, 0
}

// end returns the offset up to which a client with that isolation level may read.
func end(view *kfake.PartitionInfo, isolation int8) int64 {
	if isolation == 1 {
		return view.LastStableOffset
	}
	return view.HighWatermark
}

func (d *deposed) describe(c *call) (kmsg.Response, error) {
	resp, err := d.relay.forward(c)
	if err != nil {
		return nil, err
	}
	topics := resp.(*kmsg.MetadataResponse).Topics
	for i := range topics {
		if old := slices.IndexFunc(d.metadata, func(t kmsg.MetadataResponseTopic) bool { return t.TopicID == topics[i].TopicID }); old >= 0 {
			topics[i] = d.metadata[old]
		}
	}
	return resp, nil
}

// fetch returns the records that the broker has. After those, it returns none and no error. It keeps
// no sessions, which a broker may decline.
func (d *deposed) fetch(c *call, req *kmsg.FetchRequest) (kmsg.Response, error) {
	if req.SessionEpoch > 0 {
		return failure(req, nil, kerr.FetchSessionIDNotFound), nil
	}
	resp, idle := failure(req, nil, kerr.OffsetOutOfRange).(*kmsg.FetchResponse), true
	for i, t := range req.Topics {
		for j, asked := range t.Partitions {
			p := &resp.Topics[i].Partitions[j]
			view, code := d.lookUp(t.Topic+d.names[t.TopicID], asked.Partition, asked.CurrentLeaderEpoch)
			switch {
			case view == nil:
				p.ErrorCode = code
			case asked.FetchOffset <= view.HighWatermark:
				if err := d.readOld(c, req, t, asked, end(view, req.IsolationLevel), p); err != nil {
					return nil, err
				}
				p.ErrorCode, p.HighWatermark, p.LastStableOffset, p.LogStartOffset = 0, view.HighWatermark, view.LastStableOffset, view.LogStartOffset
			}
			idle = idle && p.ErrorCode == 0 && len(p.RecordBatches) == 0
		}
	}
	if idle {
		select {
		case <-time.After(time.Duration(req.MaxWaitMillis) * time.Millisecond):
		case <-c.abandoned:
		}
	}
	return resp, nil
}

// readOld gets the records of a partition before an offset from the new leader.
func (d *deposed) readOld(
	c *call, req *kmsg.FetchRequest, t kmsg.FetchRequestTopic, p kmsg.FetchRequestTopicPartition, until int64, into *kmsg.FetchResponseTopicPartition,
) error {
	if p.FetchOffset >= until {
		return nil
	}
	one := *req
	p.CurrentLeaderEpoch = -1
	t.Partitions = []kmsg.FetchRequestTopicPartition{p}
	one.Topics, one.MaxWaitMillis, one.SessionID, one.SessionEpoch = []kmsg.FetchRequestTopic{t}, 0, 0, -1
	resp, err := c.upstream.ask(d.heir, &one)
	if err != nil {
		return err
	}
	read := resp.(*kmsg.FetchResponse).Topics[0].Partitions[0]
	size := 0
	for size < len(read.RecordBatches) && int64(binary.BigEndian.Uint64(read.RecordBatches[size:])) < until {
		size += 12 + int(binary.BigEndian.Uint32(read.RecordBatches[size+8:])) // a batch begins with its offset and its length
	}
	into.RecordBatches, into.AbortedTransactions = read.RecordBatches[:size], read.AbortedTransactions
	return nil
}

func (d *deposed) listOffsets(c *call, req *kmsg.ListOffsetsRequest) (kmsg.Response, error) {
	resp := failure(req, nil, kerr.NotLeaderForPartition).(*kmsg.ListOffsetsResponse)
	for i, t := range req.Topics {
		for j, asked := range t.Partitions {
			p := &resp.Topics[i].Partitions[j]
			view, code := d.lookUp(t.Topic, asked.Partition, asked.CurrentLeaderEpoch)
			if p.ErrorCode = code; view == nil {
				continue
			}
			one := *req
			asked.CurrentLeaderEpoch = -1
			one.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: t.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{asked}}}
			current, err := c.upstream.ask(d.heir, &one)
			if err != nil {
				return nil, err
			}
			*p = current.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]
			p.Offset, p.LeaderEpoch = min(p.Offset, end(view, req.IsolationLevel)), min(p.LeaderEpoch, view.Epoch)
		}
	}
	return resp, nil
}

// endsOfEpochs answers with the end of the broker's log, or with -1 for an epoch that it has not seen.
func (d *deposed) endsOfEpochs(req *kmsg.OffsetForLeaderEpochRequest) kmsg.Response {
	resp := failure(req, nil, kerr.NotLeaderForPartition).(*kmsg.OffsetForLeaderEpochResponse)
	for i, t := range req.Topics {
		for j, asked := range t.Partitions {
			p := &resp.Topics[i].Partitions[j]
			view, code := d.lookUp(t.Topic, asked.Partition, asked.CurrentLeaderEpoch)
			p.ErrorCode = code
			if view != nil && asked.LeaderEpoch <= view.Epoch {
				p.LeaderEpoch, p.EndOffset = asked.LeaderEpoch, view.HighWatermark
			}
		}
	}
	return resp
}
