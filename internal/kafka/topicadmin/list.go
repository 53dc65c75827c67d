package topicadmin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
)

// exactLag is the largest difference of offsets for which waiting records are
// counted by reading them.
const exactLag = 5000

// Topic describes one of Belfry's topics.
type Topic struct {
	Name        string
	Cluster     string // empty if the topic belongs to no cluster
	Partitions  int32
	Replication int16
	// Offsets is the range of offsets, which includes transaction markers and
	// compacted records.
	Offsets int64
	// Group is the consumer group of a queue, or empty. Waiting is how many
	// runs it has not claimed. Up to a few thousand, this number is exact;
	// beyond that, it includes transaction markers.
	Group   string
	Waiting int64
}

// ListTopics returns all topics with the prefix, sorted by name.
func (a *Admin) ListTopics(ctx context.Context) ([]Topic, error) {
	about, err := metadata.Describe(ctx, a.cl)
	if err != nil {
		return nil, fmt.Errorf("listing topics: %w", err)
	}
	details := about.Topics
	var names []string
	for name := range details {
		if strings.HasPrefix(name, a.names.Prefix) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil, nil
	}
	slices.Sort(names)
	starts, err := a.adm.ListStartOffsets(ctx, names...)
	if err != nil {
		return nil, fmt.Errorf("listing start offsets: %w", err)
	}
	ends, err := a.adm.ListEndOffsets(ctx, names...)
	if err != nil {
		return nil, fmt.Errorf("listing end offsets: %w", err)
	}
	topics := make([]Topic, 0, len(names))
	for _, name := range names {
		d := details[name]
		t := Topic{Name: name, Partitions: int32(len(d.Partitions)), Replication: int16(d.Partitions.NumReplicas())}
		t.Cluster, _ = a.names.Cluster(name)
		for p := range d.Partitions {
			t.Offsets += ends[name][p].Offset - starts[name][p].Offset
		}
		if t.Group = a.groupOf(name, t.Cluster); t.Group != "" {
			if t.Waiting, err = a.lag(ctx, t.Group, name, starts[name], ends[name]); err != nil {
				return nil, err
			}
		}
		topics = append(topics, t)
	}
	return topics, nil
}

// groupOf returns the group that reads a queue, or "" for other topics.
func (a *Admin) groupOf(name, cluster string) string {
	if cluster == "" {
		return ""
	}
	switch name {
	case a.names.Runs(cluster):
		return a.names.Group(cluster, "runs")
	case a.names.Retries(cluster):
		return a.names.Group(cluster, "retries")
	}
	return ""
}

// lag returns how many records the group has not claimed. Small numbers are
// counted by reading the records, because the difference of offsets includes
// the marker of each transaction and would never be zero.
func (a *Admin) lag(ctx context.Context, group, name string, starts, ends map[int32]kadm.ListedOffset) (int64, error) {
	commits, err := a.committedOffsets(ctx, group, name)
	if err != nil {
		return 0, err
	}
	from := make(map[int32]int64, len(ends))
	var distance int64
	for p, end := range ends {
		at := starts[p].Offset
		if commit, ok := commits.Lookup(name, p); ok && commit.Err == nil && commit.At > at {
			at = commit.At
		}
		from[p] = at
		distance += end.Offset - at
	}
	if distance > exactLag {
		return distance, nil
	}
	var n int64
	_, err = fetch.ReadRange(ctx, a.cl, name, fetch.Range{From: from}, func(*kgo.Record) error { n++; return nil })
	return n, err
}

// committedOffsets returns the committed offsets of the group for a topic. They are
// empty if the group does not exist. On a new cluster, the first request makes
// Kafka create its offsets topic, which takes seconds.
func (a *Admin) committedOffsets(ctx context.Context, group, name string) (kadm.OffsetResponses, error) {
	ctx, cancel := context.WithTimeout(ctx, createTimeout)
	defer cancel()
	for {
		commits, err := a.adm.FetchOffsetsForTopics(ctx, group, name)
		switch {
		case err == nil, errors.Is(err, kerr.GroupIDNotFound):
			return commits, nil
		case kafka.Classify(err) != kafka.ClassUnreachable || !clock.Sleep(ctx, kafka.RetryBackoff):
			return nil, fmt.Errorf("fetching the offsets of group %s: %w", group, err)
		}
	}
}
