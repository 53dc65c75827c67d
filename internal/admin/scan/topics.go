package scan

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// Topics reads the topics of a Belfry installation. It implements admin.Inspector,
// and is safe for concurrent use if OnTopic and OnRecord are.
type Topics struct {
	// Kafka contains the connection settings. Each read has a client of its
	// own.
	Kafka kafka.Options
	// Client is used for everything else.
	Client *kgo.Client
	// Writer writes on behalf of Client. It may be nil in a command, which does not live long
	// enough to share one.
	Writer *kafka.Writer
	Names  topic.Names
	Shards int32 // number of shards
	// Now returns the time. The default is time.Now.
	Now func() time.Time

	// Searches, if set, limits the reads of runs, states and timers, and Downloads those of output.
	Searches, Downloads *Budget
	// Batch, if set, lets the reads about one job serve the other requests of a command.
	Batch *Batch

	// OnTopic is called when Belfry starts to read a topic, and OnRecord for
	// each record. Both may be nil. They are not called while following.
	OnTopic  func(name string)
	OnRecord func()
	// Decoded, if set, counts the definitions and states that are decoded. Close logs it at the debug level.
	Decoded *atomic.Int64
}

// ShardOf returns the partition with the records about a job, or nil (all
// partitions) if jobName is empty.
func (t *Topics) ShardOf(jobName string) []int32 {
	if jobName == "" {
		return nil
	}
	return []int32{topic.Partition(jobName, t.Shards)}
}

// ShardsOfJobs returns the partitions with the records about some jobs.
func (t *Topics) ShardsOfJobs(names iter.Seq[string]) (shards []int32) {
	for name := range names {
		shards = append(shards, topic.Partition(name, t.Shards))
	}
	slices.Sort(shards)
	return slices.Compact(shards)
}

// ReadAll reads partitions of a topic from beginning to end.
func (t *Topics) ReadAll(ctx context.Context, name string, partitions []int32, each func(*kgo.Record) error) error {
	return fetch.ReadAll(ctx, t.Kafka, name, partitions, fetch.ReadCommitted, t.Counted(name, each))
}

// ReadSince reads the records of partitions that were written since the given time.
func (t *Topics) ReadSince(ctx context.Context, name string, partitions []int32, since time.Time, each func(*kgo.Record) error) error {
	return t.SearchSince(ctx, name, partitions, since, nil, each)
}

// SearchSince is like readSince, but leaves out most of the records that a filter does not want.
func (t *Topics) SearchSince(ctx context.Context, name string, partitions []int32, since time.Time, filter fetch.Filter, each func(*kgo.Record) error) error {
	from, err := t.OffsetsAt(ctx, name, partitions, since)
	if err != nil {
		return err
	}
	cl, err := t.Kafka.Client()
	if err != nil {
		return err
	}
	defer cl.Close()
	_, err = fetch.ReadRange(ctx, cl, name, fetch.Range{From: from, Filter: filter}, t.Counted(name, each))
	return err
}

// containing returns the filter for the records with a text in one of their strings. It is nil if the text is empty.
func containing(text string) fetch.Filter {
	if text == "" {
		return nil
	}
	return func(value []byte) bool { return topic.MayContain(value, text) }
}

// Counted returns each, reporting to OnTopic and OnRecord.
func (t *Topics) Counted(name string, each func(*kgo.Record) error) func(*kgo.Record) error {
	if t.OnTopic != nil {
		t.OnTopic(name)
	}
	return func(r *kgo.Record) error {
		if t.OnRecord != nil {
			t.OnRecord()
		}
		return each(r)
	}
}

func (t *Topics) CountDecoded() {
	if t.Decoded != nil {
		t.Decoded.Add(1)
	}
}

func PlaceOf(r *kgo.Record) topic.Position {
	return topic.Position{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset}
}

func (t *Topics) CurrentTime() time.Time {
	if t.Now == nil {
		return time.Now()
	}
	return t.Now()
}

// Close closes Client.
func (t *Topics) Close() {
	if t.Decoded != nil && t.Kafka.Log != nil {
		t.Kafka.Log.Debug("read definitions and states of jobs", "decoded", t.Decoded.Load())
	}
	t.Client.Close()
}

// LedgerReaches reports whether the events of a job are complete since the
// given time, so that Kafka has deleted at most older ones.
func (t *Topics) LedgerReaches(ctx context.Context, jobName string, at time.Time) (bool, error) {
	cut, err := t.Truncated(ctx, t.ShardOf(jobName), at)
	return len(cut) == 0, err
}

// Truncated returns the partitions of which Kafka may have deleted events that were
// written since the given time.
func (t *Topics) Truncated(ctx context.Context, partitions []int32, since time.Time) ([]int32, error) {
	name := t.Names.Events()
	starts, err := fetch.AwaitOffsets(ctx, t.Client, name, fetch.Start(), partitions...)
	if err != nil {
		return nil, fmt.Errorf("looking for the beginning of the ledger: %w", err)
	}
	from, err := t.OffsetsAt(ctx, name, partitions, since)
	var cut []int32
	for p, offset := range from {
		if starts[p] > 0 && offset <= starts[p] {
			cut = append(cut, p)
		}
	}
	return cut, err
}

// OffsetsAt returns the offset of the first record written since the given
// time, for each of the partitions (nil: all).
func (t *Topics) OffsetsAt(ctx context.Context, name string, partitions []int32, since time.Time) (map[int32]int64, error) {
	// The ends come first, so that a record that is written in between is not passed over.
	from, err := fetch.AwaitOffsets(ctx, t.Client, name, fetch.End(), partitions...)
	var recent map[int32]int64
	if err == nil {
		recent, err = fetch.AwaitOffsets(ctx, t.Client, name, fetch.After(since), partitions...)
	}
	if err != nil {
		return nil, fmt.Errorf("looking for the records since %s: %w", since.Local().Format(time.DateTime), err)
	}
	for p, offset := range recent {
		if offset >= 0 {
			from[p] = min(offset, from[p])
		}
	}
	return from, nil
}

// ClustersWithTopics returns the clusters that have topics.
func (t *Topics) ClustersWithTopics(ctx context.Context) ([]string, error) {
	return topicadmin.NewAdmin(t.Client, t.Names).Clusters(ctx)
}

// Admin returns an admin client for the topics.
func (t *Topics) Admin() *topicadmin.Admin { return topicadmin.NewAdmin(t.Client, t.Names) }

// ErrDone stops a read that has all it needs.
var ErrDone = errors.New("ended")

// recordsAtOnce is how many records of the jobs topic SampleJobs reads in one pass, unless a shard has more.
// Each pass connects again, so a small installation gets a single one.
const recordsAtOnce = 10_000

// Passes divides the shards by the number of their records.
func (t *Topics) Passes(ctx context.Context) (passes [][]int32, err error) {
	ends, err := fetch.AwaitOffsets(ctx, t.Client, t.Names.Jobs(), fetch.End())
	var records int64
	for _, p := range slices.Sorted(maps.Keys(ends)) {
		if len(passes) == 0 || records+ends[p] > recordsAtOnce {
			passes, records = append(passes, nil), 0
		}
		passes[len(passes)-1] = append(passes[len(passes)-1], p)
		records += ends[p]
	}
	return passes, err
}

// UnlessTopicGone ignores that the topics for timers do not exist yet.
func UnlessTopicGone(err error) error {
	if kafka.Classify(err) == kafka.ClassTopicGone {
		return nil
	}
	return err
}
