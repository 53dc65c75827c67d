package fetch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
)

// stragglerWait is how long to wait for the other brokers after the first one has
// answered who leads the partitions.
const stragglerWait = 300 * time.Millisecond

// newLeaderWait is how long a broker may take to open a partition that it now leads.
const newLeaderWait = 5 * time.Second

// leader is the leader of a partition and the epoch of its election.
type leader struct{ id, epoch int32 }

// topicLeaders contains what a fetch needs to know about a topic.
type topicLeaders struct {
	id      [16]byte
	leaders map[int32]leader // of all partitions
}

// findLeaders asks all brokers for the leader of each partition and uses the latest
// election. A broker that was frozen and replaced considers itself the leader
// until it learns otherwise. A reader that only asks this broker would miss all
// newer records.
func findLeaders(ctx context.Context, cl *kgo.Client, name string) (topicLeaders, error) {
	about, err := kadm.NewClient(cl).BrokerMetadata(ctx) // without topics
	if err != nil {
		return topicLeaders{}, err
	}
	brokers := about.Brokers.NodeIDs()
	if len(brokers) == 0 { // as with ZooKeeper, until a starting broker has reached its controller
		return topicLeaders{}, fmt.Errorf("the broker has no cluster metadata yet: %w", kerr.BrokerNotAvailable)
	}
	type response struct {
		topic kmsg.MetadataResponseTopic
		err   error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan response, len(brokers))
	for _, broker := range brokers {
		go func() {
			topic, err := metadata.FromBroker(ctx, cl.Broker(int(broker)), name)
			answers <- response{topic, err}
		}()
	}
	at := topicLeaders{leaders: map[int32]leader{}}
	var deadline <-chan time.Time
	var failed error
	answered := false
	for range brokers {
		select {
		case a := <-answers:
			if a.err != nil {
				failed = a.err
				continue
			}
			answered = true
			at.merge(a.topic)
			if deadline == nil {
				deadline = time.After(stragglerWait)
			}
			continue
		case <-deadline:
		}
		break
	}
	if !answered {
		return topicLeaders{}, failed
	}
	return at, nil
}

func (at *topicLeaders) merge(t kmsg.MetadataResponseTopic) {
	at.id = t.TopicID
	for _, p := range t.Partitions {
		known, ok := at.leaders[p.Partition]
		if !ok || p.LeaderEpoch > known.epoch {
			at.leaders[p.Partition] = leader{p.Leader, p.LeaderEpoch}
		}
	}
}

// only returns a copy that is restricted to the partitions in from.
func (at topicLeaders) only(from map[int32]int64) topicLeaders {
	at.leaders = maps.Clone(at.leaders)
	maps.DeleteFunc(at.leaders, func(p int32, _ leader) bool {
		_, asked := from[p]
		return !asked
	})
	return at
}

// checkLeaders returns an error if a partition has no leader.
func (at *topicLeaders) checkLeaders() error {
	for p, l := range at.leaders {
		if l.id < 0 {
			return fmt.Errorf("partition %d: %w", p, kerr.LeaderNotAvailable)
		}
	}
	return nil
}

// The special timestamps that stand for the beginning and the end of a log.
const (
	earliest int64 = -2
	latest   int64 = -1
)

// offsets returns the earliest or latest offset of every partition. If some
// leaders do not answer, it returns the others' offsets with an error.
func (at *topicLeaders) offsets(ctx context.Context, cl *kgo.Client, name string, which int64) (map[int32]int64, error) {
	offsets := make(map[int32]int64, len(at.leaders))
	requests := map[int32]*kmsg.ListOffsetsRequest{}
	for p, l := range at.leaders {
		if l.id < 0 {
			continue
		}
		req := requests[l.id]
		if req == nil {
			req = kmsg.NewPtrListOffsetsRequest()
			req.ReplicaID = -1
			t := kmsg.NewListOffsetsRequestTopic()
			t.Topic = name
			req.Topics = append(req.Topics, t)
			requests[l.id] = req
		}
		partition := kmsg.NewListOffsetsRequestTopicPartition()
		partition.Partition, partition.CurrentLeaderEpoch, partition.Timestamp = p, l.epoch, which
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, partition)
	}
	failures := []error{at.checkLeaders()}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for id, req := range requests {
		wg.Go(func() {
			resp, err := req.RequestWith(ctx, cl.Broker(int(id)))
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failures = append(failures, err)
				return
			}
			for _, t := range resp.Topics {
				for _, p := range t.Partitions {
					if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
						failures = append(failures, fmt.Errorf("partition %d: %w", p.Partition, err))
						continue
					}
					offsets[p.Partition] = p.Offset
				}
			}
		})
	}
	wg.Wait()
	return offsets, errors.Join(failures...)
}

// EndOffsets returns the end offsets of some partitions of a topic (none: all), according to the
// leader of the latest election. If some leaders do not answer, it returns the
// others' offsets with an error.
func EndOffsets(ctx context.Context, cl *kgo.Client, name string, partitions ...int32) (map[int32]int64, error) {
	at, err := findLeaders(ctx, cl, name)
	if err != nil {
		return nil, fmt.Errorf("finding the end of topic %s: %w", name, err)
	}
	if len(partitions) > 0 {
		at = at.only(fromStart(partitions))
	}
	ends, err := at.offsets(ctx, cl, name, latest)
	if err != nil {
		return ends, fmt.Errorf("finding the end of topic %s: %w", name, err)
	}
	return ends, nil
}

// HighWatermark returns the end of a partition. It costs less than EndOffsets, because it asks only
// one broker who the leader is. It waits briefly for a leader that was just elected.
func HighWatermark(ctx context.Context, cl *kgo.Client, name string, partition int32) (int64, error) {
	since := time.Now()
	for {
		end, err := askHighWatermark(ctx, cl, name, partition)
		if !leaderChanges(err) || time.Since(since) > newLeaderWait {
			return end, err
		}
		if !clock.Sleep(ctx, kafka.RetryBackoff) {
			return 0, err
		}
	}
}

// leaderChanges reports whether err means that the brokers do not agree on a partition's leader yet.
func leaderChanges(err error) bool {
	return errors.Is(err, kerr.NotLeaderForPartition) ||
		errors.Is(err, kerr.LeaderNotAvailable) ||
		errors.Is(err, kerr.OffsetNotAvailable) ||
		errors.Is(err, kerr.FencedLeaderEpoch) ||
		errors.Is(err, kerr.UnknownLeaderEpoch)
}

func askHighWatermark(ctx context.Context, cl *kgo.Client, name string, partition int32) (int64, error) {
	t, err := metadata.FromBroker(ctx, metadata.AnyBroker{Client: cl}, name)
	if err != nil {
		return 0, fmt.Errorf("finding the leader of %s/%d: %w", name, partition, err)
	}
	at := topicLeaders{leaders: map[int32]leader{}}
	at.merge(t)
	at = at.only(map[int32]int64{partition: FromStart})
	ends, err := at.offsets(ctx, cl, name, latest)
	if end, ok := ends[partition]; ok {
		return end, nil
	}
	return 0, fmt.Errorf("finding the end of %s/%d: %w", name, partition, cmp.Or[error](err, kerr.UnknownTopicOrPartition))
}

// LastStableOffset returns the offset of a partition before which all transactions have ended.
func LastStableOffset(ctx context.Context, cl *kgo.Client, name string, partition int32) (offset int64, err error) {
	err = retryTransient(ctx, func() error {
		offsets, err := kadm.NewClient(cl).ListCommittedOffsets(ctx, name)
		at, _ := offsets.Lookup(name, partition)
		offset = at.Offset
		return errors.Join(err, at.Err)
	})
	if err != nil {
		return 0, fmt.Errorf("finding the open transactions of topic %s/%d: %w", name, partition, err)
	}
	return offset, nil
}

// begin finds the leaders and the offsets at which the read starts and ends.
func (r *reader) begin(ctx context.Context) error {
	return retryTransient(ctx, func() error { return r.findBounds(ctx) })
}

// retryTransient retries for as long as an election may take.
func retryTransient(ctx context.Context, try func() error) error {
	since := time.Now()
	for {
		err := try()
		if err == nil || !transient(err) || time.Since(since) > IdleTimeout {
			return err
		}
		if !clock.Sleep(ctx, kafka.RetryBackoff) {
			return errors.Join(ctx.Err(), err)
		}
	}
}

func (r *reader) findBounds(ctx context.Context) error {
	at, err := findLeaders(ctx, r.cl, r.topic)
	if err != nil {
		return err
	}
	if r.from == nil {
		r.from = fromStart(slices.Collect(maps.Keys(at.leaders)))
	}
	at = at.only(r.from)
	starts, err := at.offsets(ctx, r.cl, r.topic, earliest)
	if err != nil {
		return fmt.Errorf("finding its start: %w", err)
	}
	ends, err := at.offsets(ctx, r.cl, r.topic, latest)
	if err != nil {
		return fmt.Errorf("finding its end: %w", err)
	}
	r.topicLeaders, r.next, r.until = at, map[int32]int64{}, map[int32]int64{}
	for p, from := range r.from {
		start, ok := starts[p]
		if !ok {
			return fmt.Errorf("it has no partition %d", p)
		}
		r.next[p] = max(from, start)
		if r.follow || r.next[p] < ends[p] {
			r.until[p] = ends[p]
		}
	}
	return nil
}

// Leaders returns the leader of each partition of a topic, or -1 where there is none. It creates
// no topic. It believes an error of one broker only after it has asked all: one that has just
// started may not know the topic.
func Leaders(ctx context.Context, cl *kgo.Client, name string) ([]int32, error) {
	at := topicLeaders{leaders: map[int32]leader{}}
	if t, err := metadata.FromBroker(ctx, cl, name); err == nil {
		at.merge(t)
	} else if at, err = findLeaders(ctx, cl, name); err != nil {
		return nil, err
	}
	if len(at.leaders) == 0 {
		return nil, fmt.Errorf("topic %s has no partitions yet", name)
	}
	leaders := make([]int32, len(at.leaders))
	for p := range leaders {
		leaders[p] = at.leaders[int32(p)].id
	}
	return leaders, nil
}
