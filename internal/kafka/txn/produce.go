package txn

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// ProduceByLeader writes the records of a transaction to one leader after the other, and waits for
// their acknowledgements, at most until ctx ends. It stops at the first error, and returns the
// record that failed, if any. The records of a partition keep their order.
//
// Each leader adds its partitions to the transaction, and the coordinator takes one such change at
// a time (KIP-890). It refuses the others with CONCURRENT_TRANSACTIONS. Brokers and client then
// repeat their requests, the more often the busier Kafka is.
func ProduceByLeader(ctx context.Context, cl *kgo.Client, records []*kgo.Record) (*kgo.Record, error) {
	awaitNewPartitions(ctx, cl, records)
	groups := byLeader(cl, records)
	// The client keeps a record beyond the end of ctx if it may have reached Kafka.
	answered := make(chan kgo.ProduceResults, 1)
	for _, leader := range slices.Sorted(maps.Keys(groups)) {
		go func() { answered <- cl.ProduceSync(ctx, groups[leader]...) }()
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case results := <-answered:
			for _, r := range results {
				if r.Err != nil {
					return r.Record, r.Err
				}
			}
		}
	}
	return nil, nil
}

// awaitNewPartitions has cl refresh its metadata if it knows the topic of a record, but not its partition.
// A queue grows when a worker joins, and other clients learn of that first. cl would fail the record
// without asking Kafka, and with it the transaction.
func awaitNewPartitions(ctx context.Context, cl *kgo.Client, records []*kgo.Record) {
	const limit = 2 * time.Second // a partition that does not exist then fails its record
	highest := map[string]int32{}
	for _, r := range records {
		highest[r.Topic] = max(highest[r.Topic], r.Partition)
	}
	deadline := time.Now().Add(limit)
	for name, number := range highest {
		for knowsPartition(cl, name, 0) && !knowsPartition(cl, name, number) {
			if time.Now().After(deadline) {
				return
			}
			cl.ForceMetadataRefresh()
			if !clock.Sleep(ctx, kafka.MetadataMinAge) {
				return
			}
		}
	}
}

// knowsPartition reports whether cl has metadata of a partition. That of an offline one has an error.
func knowsPartition(cl *kgo.Client, name string, number int32) bool {
	leader, _, err := cl.PartitionLeader(name, number)
	return leader >= 0 || err != nil
}

// byLeader groups records by the leaders of their partitions, -1 where the client knows none.
func byLeader(cl *kgo.Client, records []*kgo.Record) map[int32][]*kgo.Record {
	type partition struct {
		topic  string
		number int32
	}
	leaders := map[partition]int32{} // asked once, so that a new leader cannot split a partition's records
	all := map[int32][]*kgo.Record{}
	for _, r := range records {
		p := partition{r.Topic, r.Partition}
		leader, known := leaders[p]
		if !known {
			leader, _, _ = cl.PartitionLeader(r.Topic, r.Partition)
			leaders[p] = leader
		}
		all[leader] = append(all[leader], r)
	}
	return all
}
