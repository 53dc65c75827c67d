package fetch

import (
	"context"
	"fmt"
	"maps"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka/metadata"
)

// EndFinder is HighWatermark for a caller that asks often and waits for the answer. It asks the last
// known leader while the other brokers confirm that leader, which saves a round trip. Only one
// goroutine may use it.
type EndFinder struct {
	cl        *kgo.Client
	topic     string
	partition int32
	// last is where the partition was found, or the zero value.
	last metadata.Location
}

// NewEndFinder returns an EndFinder for a partition.
func NewEndFinder(cl *kgo.Client, topic string, partition int32) *EndFinder {
	return &EndFinder{cl: cl, topic: topic, partition: partition}
}

// Find returns the end of the partition. It waits briefly for a leader that was just elected.
func (f *EndFinder) Find(ctx context.Context) (end int64, err error) {
	err = retry(ctx, newLeaderWait, func() error {
		end, err = f.findOnce(ctx)
		return err
	})
	if err != nil {
		return 0, fmt.Errorf("finding the end of topic %s: %w", f.topic, err)
	}
	return end, nil
}

func (f *EndFinder) findOnce(ctx context.Context) (int64, error) {
	last := f.last
	var ends map[int32]int64
	var failure error
	early, cancel := context.WithCancel(ctx)
	defer cancel()
	var asking sync.WaitGroup
	asking.Go(func() { ends, failure = listOffsets(early, f.cl, f.topic, last.Leaders, End()) })

	at, err := metadata.Relocate(ctx, f.cl, f.topic, f.partition, last)
	f.last = at
	leader := at.Leaders[f.partition]
	confirmed := err == nil && leader.Err == nil && at.ID == last.ID && maps.Equal(at.Leaders, last.Leaders)
	if !confirmed {
		cancel() // the last leader may never answer
	}
	asking.Wait()
	if err != nil {
		return 0, err
	}
	if !confirmed {
		ends, failure = listOffsets(ctx, f.cl, f.topic, at.Leaders, End())
	}
	return ends[f.partition], failure
}
