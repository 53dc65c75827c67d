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

// Topics reads the topics of a Belfry installation. It is safe for concurrent use if OnTopic and OnRecord are.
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

// ShardOf returns the one partition with the records about a job, as a list for the functions that
// read. For an empty name it returns nil, which means all partitions.
func (t *Topics) ShardOf(jobName string) []int32 {
	if jobName == "" {
		return nil
	}
	return []int32{topic.Partition(jobName, t.Shards)}
}

// ShardsOfJobs returns the partitions with the records about some jobs, sorted and each once.
func (t *Topics) ShardsOfJobs(names iter.Seq[string]) (shards []int32) {
	for name := range names {
		shards = append(shards, topic.Partition(name, t.Shards))
	}
	slices.Sort(shards)
	return slices.Compact(shards)
}

// ReadAll calls each for the committed records of a topic, from its beginning to its present end. Nil partitions mean all.
func (t *Topics) ReadAll(ctx context.Context, name string, partitions []int32, each func(*kgo.Record) error) error {
	return fetch.ReadAll(ctx, t.Kafka, name, partitions, fetch.ReadCommitted, t.Counted(name, each))
}

// ReadSince calls each for the records of a topic that were written since a
// time, up to its present end. Nil partitions mean all.
func (t *Topics) ReadSince(ctx context.Context, name string, partitions []int32, since time.Time, each func(*kgo.Record) error) error {
	return t.SearchSince(ctx, name, partitions, since, nil, each)
}

// SearchSince is like ReadSince, but leaves out most of the records whose bytes the filter does
// not want, which is faster. each must still check those that it gets.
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

// containing returns the filter for the records that may have a text in one of their
// strings. For an empty text it returns nil, which filters nothing.
func containing(text string) fetch.Filter {
	if text == "" {
		return nil
	}
	return func(value []byte) bool { return topic.MayContain(value, text) }
}

// Counted reports to OnTopic that a topic is being read, and returns a handler that calls
// OnRecord before each. A command shows its progress with these.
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

// CountDecoded adds one to Decoded, if that is set. The count shows whether a
// command about one job has decoded the records of others.
func (t *Topics) CountDecoded() {
	if t.Decoded != nil {
		t.Decoded.Add(1)
	}
}

// PlaceOf returns the topic, the partition and the offset of a record, which
// serve as the ID of a dead letter or an audit entry.
func PlaceOf(r *kgo.Record) topic.Position {
	return topic.Position{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset}
}

// CurrentTime returns the time of Now, which tests set, or else that of the system.
func (t *Topics) CurrentTime() time.Time {
	if t.Now == nil {
		return time.Now()
	}
	return t.Now()
}

// Close closes Client. It first logs how many definitions and states were decoded, if they are counted.
func (t *Topics) Close() {
	if t.Decoded != nil && t.Kafka.Log != nil {
		t.Kafka.Log.Debug("read definitions and states of jobs", "decoded", t.Decoded.Load())
	}
	t.Client.Close()
}

// LedgerReaches reports whether Kafka still has all events of a job since the given time, or of all
// jobs if the name is "". If not, older runs can only be found in a history.
func (t *Topics) LedgerReaches(ctx context.Context, jobName string, at time.Time) (bool, error) {
	cut, err := t.Truncated(ctx, t.ShardOf(jobName), at)
	return len(cut) == 0, err
}

// Truncated returns those of the partitions of the events topic from which Kafka's retention may have
// deleted events that were written since the given time. Nil partitions mean all.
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

// OffsetsAt returns for each partition the offset of the first record that was written since the
// given time, or its end if there is none. Nil partitions mean all.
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

// ClustersWithTopics returns the clusters of workers for which topics exist in Kafka, whether or not they have jobs.
func (t *Topics) ClustersWithTopics(ctx context.Context) ([]string, error) {
	return topicadmin.NewAdmin(t.Client, t.Names).Clusters(ctx)
}

// Admin returns the client that lists, checks and creates the topics of this installation.
func (t *Topics) Admin() *topicadmin.Admin { return topicadmin.NewAdmin(t.Client, t.Names) }

// ErrDone stops a read that has all it needs.
var ErrDone = errors.New("ended")

// recordsAtOnce is how many records of the jobs topic are read in one of the Passes, unless a shard has more.
// Each pass connects again, so a small installation gets a single one.
const recordsAtOnce = 10_000

// Passes divides the shards into groups with about 10,000 records of jobs each. A read of
// all jobs takes one group at a time, which bounds its memory.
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

// UnlessTopicGone returns nil if err says that a topic does not exist, and otherwise err. Some topics, such as
// those for timers, are only created when they are needed, and count as empty until then.
func UnlessTopicGone(err error) error {
	if kafka.Classify(err) == kafka.ClassTopicGone {
		return nil
	}
	return err
}
