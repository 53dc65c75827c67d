package query

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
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

	// Claimed, if set, returns the claimed runs. A server asks its history, which is faster
	// than reading the states of all jobs.
	Claimed func(context.Context) ([]admin.ClaimedRun, error)
	// History, if set, completes Explain, Output, Run, RunOf and Runs.
	History *History
	// TimerCache, if set, makes it quick to read the timer of one key.
	TimerCache *TimerCache
	// Searches, if set, limits the reads of runs, states and timers, and Downloads those of output.
	Searches, Downloads *Budget
	// Batch, if set, lets the reads about one job serve the other requests of a command.
	Batch *admin.Batch

	// OnTopic is called when Belfry starts to read a topic, and OnRecord for
	// each record. Both may be nil. They are not called while following.
	OnTopic  func(name string)
	OnRecord func()
	// Decoded, if set, counts the definitions and states that are decoded. Close logs it at the debug level.
	Decoded *atomic.Int64
}

// shardOf returns the partition with the records about a job, or nil (all
// partitions) if jobName is empty.
func (t *Topics) shardOf(jobName string) []int32 {
	if jobName == "" {
		return nil
	}
	return []int32{topic.Partition(jobName, t.Shards)}
}

// shardsOfJobs returns the partitions with the records about some jobs.
func (t *Topics) shardsOfJobs(names iter.Seq[string]) (shards []int32) {
	for name := range names {
		shards = append(shards, topic.Partition(name, t.Shards))
	}
	slices.Sort(shards)
	return slices.Compact(shards)
}

// readAll reads partitions of a topic from beginning to end.
func (t *Topics) readAll(ctx context.Context, name string, partitions []int32, each func(*kgo.Record) error) error {
	return fetch.ReadAll(ctx, t.Kafka, name, partitions, fetch.ReadCommitted, t.counted(name, each))
}

// readSince reads the records of partitions that were written since the given time.
func (t *Topics) readSince(ctx context.Context, name string, partitions []int32, since time.Time, each func(*kgo.Record) error) error {
	return t.searchSince(ctx, name, partitions, since, nil, each)
}

// searchSince is like readSince, but leaves out most of the records that a filter does not want.
func (t *Topics) searchSince(ctx context.Context, name string, partitions []int32, since time.Time, filter fetch.Filter, each func(*kgo.Record) error) error {
	from, err := t.offsetsAt(ctx, name, partitions, since)
	if err != nil {
		return err
	}
	cl, err := t.Kafka.Client()
	if err != nil {
		return err
	}
	defer cl.Close()
	_, err = fetch.ReadRange(ctx, cl, name, fetch.Range{From: from, Filter: filter}, t.counted(name, each))
	return err
}

// containing returns the filter for the records with a text in one of their strings. It is nil if the text is empty.
func containing(text string) fetch.Filter {
	if text == "" {
		return nil
	}
	return func(value []byte) bool { return topic.MayContain(value, text) }
}

// counted returns each, reporting to OnTopic and OnRecord.
func (t *Topics) counted(name string, each func(*kgo.Record) error) func(*kgo.Record) error {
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

func (t *Topics) countDecoded() {
	if t.Decoded != nil {
		t.Decoded.Add(1)
	}
}

func placeOf(r *kgo.Record) topic.Position {
	return topic.Position{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset}
}

func (t *Topics) now() time.Time {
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
	cut, err := t.truncated(ctx, t.shardOf(jobName), at)
	return len(cut) == 0, err
}

// truncated returns the partitions of which Kafka may have deleted events that were
// written since the given time.
func (t *Topics) truncated(ctx context.Context, partitions []int32, since time.Time) ([]int32, error) {
	name := t.Names.Events()
	starts, err := fetch.AwaitOffsets(ctx, t.Client, name, fetch.Start(), partitions...)
	if err != nil {
		return nil, fmt.Errorf("looking for the beginning of the ledger: %w", err)
	}
	from, err := t.offsetsAt(ctx, name, partitions, since)
	var cut []int32
	for p, offset := range from {
		if starts[p] > 0 && offset <= starts[p] {
			cut = append(cut, p)
		}
	}
	return cut, err
}

// offsetsAt returns the offset of the first record written since the given
// time, for each of the partitions (nil: all).
func (t *Topics) offsetsAt(ctx context.Context, name string, partitions []int32, since time.Time) (map[int32]int64, error) {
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

// clusters returns the clusters that have topics.
func (t *Topics) clusters(ctx context.Context) ([]string, error) {
	return topicadmin.NewAdmin(t.Client, t.Names).Clusters(ctx)
}

// ListTopics implements admin.Inspector.
func (t *Topics) ListTopics(ctx context.Context) ([]admin.Topic, error) {
	brokers := topicadmin.NewAdmin(t.Client, t.Names)
	listed, err := brokers.ListTopics(ctx)
	if err != nil {
		return nil, err
	}
	var claimed []admin.ClaimedRun
	now := t.now() // runs that come due during the read are no backlog
	if slices.ContainsFunc(listed, func(l topicadmin.Topic) bool { return l.Name == t.Names.State() }) {
		// A user who may read only the queues still gets their lag.
		if claimed, err = t.claimedRuns(ctx); err != nil && !kafka.Denied(err) {
			return nil, err
		}
	}
	backlog := admin.ClaimedBacklog(t.Names, claimed, now)
	lanes, err := brokers.Lanes(ctx)
	all := []admin.Topic{}
	for _, l := range listed {
		one := admin.Topic{
			Name: l.Name, Cluster: l.Cluster, Partitions: l.Partitions, Replication: l.Replication,
			Offsets: l.Offsets, Group: l.Group, Waiting: l.Waiting + backlog[l.Name],
		}
		if l.Name == t.Names.Members() {
			one.Wrong, one.Do = lanes.Problem, lanes.Remedy
		}
		all = append(all, one)
	}
	return all, err
}

// Admin returns an admin client for the topics.
func (t *Topics) Admin() *topicadmin.Admin { return topicadmin.NewAdmin(t.Client, t.Names) }
