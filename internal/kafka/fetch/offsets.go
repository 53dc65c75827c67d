package fetch

import (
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

	"github.com/belfry-cron/belfry/internal/kafka/metadata"
)

// newLeaderWait is how long a broker may take to open a partition that it now leads.
const newLeaderWait = 5 * time.Second

// Place names an offset of each partition.
type Place struct {
	name      string
	timestamp int64 // as in ListOffsets, where negative ones stand for the ends of the log
	isolation int8
}

// Start is the offset of the first record that Kafka has kept.
func Start() Place { return Place{name: "start", timestamp: -2} }

// End is the high watermark: the offset after the last acknowledged record.
func End() Place { return Place{name: "end", timestamp: -1} }

// Stable is the offset before which all transactions have ended.
func Stable() Place { return Place{name: "open transactions", timestamp: -1, isolation: 1} }

// After is the offset of the first record that is as new as t, or -1 if there is none.
func After(t time.Time) Place { return Place{name: "recent records", timestamp: max(t.UnixMilli(), 0)} }

// Offsets returns the offsets of some partitions of a topic (none: all), according to their current
// leaders. If some do not answer, it returns the others' offsets with an error.
func Offsets(ctx context.Context, cl *kgo.Client, name string, place Place, partitions ...int32) (map[int32]int64, error) {
	at, err := metadata.Locate(ctx, cl, name, partitions...)
	if err != nil {
		return nil, fmt.Errorf("finding the %s of topic %s: %w", place.name, name, err)
	}
	offsets, err := listOffsets(ctx, cl, name, at.Leaders, place)
	if err != nil {
		return offsets, fmt.Errorf("finding the %s of topic %s: %w", place.name, name, err)
	}
	return offsets, nil
}

// EndOffsets is Offsets for the end.
func EndOffsets(ctx context.Context, cl *kgo.Client, name string, partitions ...int32) (map[int32]int64, error) {
	return Offsets(ctx, cl, name, End(), partitions...)
}

// AwaitOffsets is like Offsets, but waits briefly for leaders that were just elected.
func AwaitOffsets(ctx context.Context, cl *kgo.Client, name string, place Place, partitions ...int32) (offsets map[int32]int64, err error) {
	err = retry(ctx, newLeaderWait, func() error {
		offsets, err = Offsets(ctx, cl, name, place, partitions...)
		return err
	})
	return offsets, err
}

// HighWatermark returns the end of a partition. It waits briefly for a leader that was just elected.
func HighWatermark(ctx context.Context, cl *kgo.Client, name string, partition int32) (int64, error) {
	ends, err := AwaitOffsets(ctx, cl, name, End(), partition)
	return ends[partition], err
}

// LastStableOffset returns the offset of a partition before which all transactions have ended.
func LastStableOffset(ctx context.Context, cl *kgo.Client, name string, partition int32) (int64, error) {
	stable, err := AwaitOffsets(ctx, cl, name, Stable(), partition)
	return stable[partition], err
}

// TopicOffsets is like Offsets for all partitions of topics that were just described, with one
// request for each leader. It does not wait for followers to confirm the leaders, so it only suits
// callers that ask again regularly.
func TopicOffsets(ctx context.Context, cl *kgo.Client, topics kadm.TopicDetails, place Place) (map[string]map[int32]int64, error) {
	leaders := map[string]map[int32]metadata.Leader{}
	for name, t := range topics {
		leaders[name] = map[int32]metadata.Leader{}
		for number, p := range t.Partitions {
			if p.Leader >= 0 {
				leaders[name][number] = metadata.Leader{ID: p.Leader, Epoch: p.LeaderEpoch}
			}
		}
	}
	offsets, err := askLeaders(ctx, cl, leaders, place)
	if err != nil {
		return offsets, fmt.Errorf("finding the %s of the topics: %w", place.name, err)
	}
	return offsets, nil
}

func listOffsets(ctx context.Context, cl *kgo.Client, name string, leaders map[int32]metadata.Leader, place Place) (map[int32]int64, error) {
	offsets, err := askLeaders(ctx, cl, map[string]map[int32]metadata.Leader{name: leaders}, place)
	return offsets[name], err
}

// askLeaders asks all leaders at once. If some do not answer, it returns the others' offsets with an error.
func askLeaders(ctx context.Context, cl *kgo.Client, leaders map[string]map[int32]metadata.Leader, place Place) (map[string]map[int32]int64, error) {
	requests, failures := offsetRequests(leaders, place)
	offsets := map[string]map[int32]int64{}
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
			failures = append(failures, takeOffsets(offsets, resp)...)
		})
	}
	wg.Wait()
	return offsets, errors.Join(failures...)
}

// offsetRequests returns a request for each leader, and the errors of the partitions that have none.
func offsetRequests(leaders map[string]map[int32]metadata.Leader, place Place) (requests map[int32]*kmsg.ListOffsetsRequest, failures []error) {
	requests = map[int32]*kmsg.ListOffsetsRequest{}
	for name, partitions := range leaders {
		byLeader := map[int32][]kmsg.ListOffsetsRequestTopicPartition{}
		for _, p := range slices.Sorted(maps.Keys(partitions)) {
			leader := partitions[p]
			if leader.Err != nil {
				failures = append(failures, leader.Err)
				continue
			}
			asked := kmsg.NewListOffsetsRequestTopicPartition()
			asked.Partition, asked.CurrentLeaderEpoch, asked.Timestamp = p, leader.Epoch, place.timestamp
			byLeader[leader.ID] = append(byLeader[leader.ID], asked)
		}
		for id, asked := range byLeader {
			if requests[id] == nil {
				requests[id] = kmsg.NewPtrListOffsetsRequest()
				requests[id].ReplicaID, requests[id].IsolationLevel = -1, place.isolation
			}
			requests[id].Topics = append(requests[id].Topics, kmsg.ListOffsetsRequestTopic{Topic: name, Partitions: asked})
		}
	}
	return requests, failures
}

func takeOffsets(into map[string]map[int32]int64, resp *kmsg.ListOffsetsResponse) (failures []error) {
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 {
				failures = append(failures, leaderError(p.Partition, kerr.ErrorForCode(p.ErrorCode)))
				continue
			}
			if into[t.Topic] == nil {
				into[t.Topic] = map[int32]int64{}
			}
			into[t.Topic][p.Partition] = p.Offset
		}
	}
	return failures
}

// Leaders returns the leader of each partition of a topic, or -1 where there is none. It creates no topic.
func Leaders(ctx context.Context, cl *kgo.Client, name string) ([]int32, error) {
	t, err := metadata.DescribeTopic(ctx, cl, name)
	if err != nil {
		return nil, err
	}
	if len(t.Partitions) == 0 {
		return nil, fmt.Errorf("topic %s has no partitions yet", name)
	}
	leaders := make([]int32, len(t.Partitions))
	for p := range leaders {
		leaders[p] = t.Partitions[int32(p)].Leader
	}
	return leaders, nil
}
