package broker

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Deleting records only moves the start of a log. Their bytes stay until their whole segment is
// deleted, which in a quiet topic may be never, and somebody's password may be among them. So
// expire first ends such a segment, and the cleaner then rewrites it without them.

// markerID is the transactional ID with which the broker writes markers.
const markerID = "belfry-broker-marker"

// endSegment begins a new active segment in a partition. kfake only does so for a new batch, so this
// appends the marker of an empty transaction, which no client sees.
func (b *Broker) endSegment(ctx context.Context, cl *kgo.Client, topic string, partition int32) error {
	b.exclusive(func(cluster reflect.Value) {
		if partitions := field(cluster, "data", "tps").MapIndex(reflect.ValueOf(topic)); partitions.IsValid() {
			rollPartition(partitions.MapIndex(reflect.ValueOf(partition)), 0)
		}
	})

	begin := kmsg.NewPtrInitProducerIDRequest()
	begin.TransactionalID, begin.TransactionTimeoutMillis = new(markerID), 10_000
	producer, err := begin.RequestWith(ctx, cl)
	if err == nil {
		err = kerr.ErrorForCode(producer.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("beginning a transaction: %w", err)
	}

	add := kmsg.NewPtrAddPartitionsToTxnRequest()
	add.TransactionalID, add.ProducerID, add.ProducerEpoch = markerID, producer.ProducerID, producer.ProducerEpoch
	add.Topics = []kmsg.AddPartitionsToTxnRequestTopic{{Topic: topic, Partitions: []int32{partition}}}
	_, addErr := add.RequestWith(ctx, cl) // if the partition is refused, so is the commit

	commit := kmsg.NewPtrEndTxnRequest()
	commit.TransactionalID, commit.ProducerID, commit.ProducerEpoch, commit.Commit = markerID, producer.ProducerID, producer.ProducerEpoch, true
	ended, err := commit.RequestWith(ctx, cl)
	if err == nil {
		err = kerr.ErrorForCode(ended.ErrorCode)
	}
	return errors.Join(addErr, err)
}
