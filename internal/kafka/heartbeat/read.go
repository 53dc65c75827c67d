package heartbeat

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// readBytes limits one answer to a Read.
const readBytes = 1 << 20

// Read calls each for the records of a lane from one offset to another, both included. The lane must have
// acknowledged the last of them.
//
// Read is for the time in which a broker is dead. So it only talks to the broker that has just acknowledged a
// heartbeat, over connections on which nothing else waits.
func (b *Sender) Read(ctx context.Context, lane int, from, to int64, each func(*kgo.Record)) error {
	cl, partition := b.lanes.writers[lane].Client(), int32(lane)
	id, _, err := cl.PartitionLeader(b.o.Topic, partition)
	if err != nil || id < 0 {
		return cmp.Or[error](err, kerr.LeaderNotAvailable)
	}
	leader := cl.Broker(int(id))
	topicID, err := topicIDAt(ctx, leader, b.o.Topic)
	if err != nil {
		return err
	}
	for from <= to {
		req := kmsg.NewPtrFetchRequest()
		req.MaxBytes = readBytes
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = partition, from, readBytes
		req.Topics = []kmsg.FetchRequestTopic{{Topic: b.o.Topic, TopicID: topicID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
		records, next, err := fetchOnce(ctx, leader, req, from)
		if err != nil {
			return fmt.Errorf("reading lane %d at offset %d: %w", lane, from, err)
		}
		for _, r := range records {
			if r.Offset <= to {
				each(r)
			}
		}
		from = next
	}
	return nil
}

func topicIDAt(ctx context.Context, broker *kgo.Broker, topic string) ([16]byte, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return [16]byte{}, err
	}
	if len(resp.Topics) != 1 {
		return [16]byte{}, kerr.UnknownTopicOrPartition
	}
	return resp.Topics[0].TopicID, kerr.ErrorForCode(resp.Topics[0].ErrorCode)
}

// errNoRecords is the answer of a new leader that has not learned yet how far the lane was acknowledged.
var errNoRecords = errors.New("the broker has returned no records")

// fetchOnce sends a request for one partition, and returns its records and the next offset.
func fetchOnce(ctx context.Context, broker *kgo.Broker, req *kmsg.FetchRequest, from int64) ([]*kgo.Record, int64, error) {
	resp, err := req.RequestWith(ctx, broker)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, from, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return nil, from, errNoRecords
	}
	fetched, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: from}, &resp.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
	if fetched.Err == nil && next <= from {
		return nil, from, errNoRecords
	}
	return fetched.Records, next, fetched.Err
}
