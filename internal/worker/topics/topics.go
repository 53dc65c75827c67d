package topics

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
)

// partitionsEvery is how often the numbers of partitions are looked up again: the output
// and dead topics may grow.
const partitionsEvery = time.Minute

// Topics knows how many partitions the topics have for which the worker chooses the partition itself. Learn
// writes the counts, first at startup and then on the goroutine of Follow. Any goroutine may read them.
type Topics struct {
	Output, Dead, Control, Members Topic
	// Installation is the ID of the members topic, which tells this installation of Belfry from all others.
	// It is set by the first Learn and never changes.
	Installation string
}

// Topic is the name of a topic, with its latest known number of partitions.
type Topic struct {
	Name       string
	partitions atomic.Int32
}

// New returns the topics of a cluster, whose partitions are not counted yet.
func New(names topic.Names, cluster string) *Topics {
	return &Topics{
		Output: Topic{Name: names.Output(cluster)}, Dead: Topic{Name: names.DeadOf(cluster)},
		Control: Topic{Name: names.Control()}, Members: Topic{Name: names.Members()},
	}
}

// Partitions returns the topic's number of partitions, or 0 before the first Learn.
func (t *Topic) Partitions() int32 { return t.partitions.Load() }

// Record returns a record for the partition that key hashes to. It is used for output and dead letters, and
// needs a successful Learn before it.
func (t *Topic) Record(key string, value []byte) *kgo.Record {
	return &kgo.Record{Topic: t.Name, Partition: topic.Partition(key, t.Partitions()), Key: []byte(key), Value: value}
}

// Learn asks Kafka for the partition counts. The worker calls it first of all at startup, and does not start
// if it fails, for example because a topic is missing. Follow repeats it.
func (t *Topics) Learn(ctx context.Context, cl *kgo.Client) error {
	about, err := metadata.Describe(ctx, cl, t.Output.Name, t.Dead.Name, t.Control.Name, t.Members.Name)
	if err != nil {
		return fmt.Errorf("listing topics: %w", err)
	}
	details := about.Topics
	if t.Installation == "" {
		t.Installation = details[t.Members.Name].ID.String()
	}
	return errors.Join(t.Output.update(details), t.Dead.update(details), t.Control.update(details), t.Members.update(details))
}

// update stores the topic's partition count from the metadata that Learn has fetched. If the topic is missing
// or unusable, it keeps the old count and returns why.
func (t *Topic) update(details kadm.TopicDetails) error {
	d := details[t.Name]
	switch {
	case metadata.Missing(d.Err):
		return fmt.Errorf("topic %s does not exist; check --cluster, or create the topics of the cluster first: %w", t.Name, d.Err)
	case d.Err != nil:
		return fmt.Errorf("topic %s: %w", t.Name, d.Err)
	case len(d.Partitions) == 0:
		return fmt.Errorf("topic %s has no partitions", t.Name)
	}
	t.partitions.Store(int32(len(d.Partitions)))
	return nil
}

// Follow calls Learn every minute until ctx ends, so that the worker uses partitions that were added. It runs
// on a goroutine of its own. While Kafka does not answer, the last known counts stay.
func (t *Topics) Follow(ctx context.Context, cl *kgo.Client) {
	for clock.Sleep(ctx, partitionsEvery) {
		bounded, cancel := context.WithTimeout(ctx, partitionsEvery)
		_ = t.Learn(bounded, cl)
		cancel()
	}
}
