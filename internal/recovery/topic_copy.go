package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
)

// The most that one transaction of a Copy contains. Each must end within ShardTimeout.
const (
	copyBytes   = 8 << 20
	copyRecords = 20_000
)

// IsMoved reports whether a Copy has written a record.
func IsMoved(r *kgo.Record) bool { return MovedFrom(r, "") }

// MovedFrom reports whether a record has once been copied from a source.
func MovedFrom(r *kgo.Record, source string) bool {
	return slices.ContainsFunc(r.Headers, func(h kgo.RecordHeader) bool { return strings.HasPrefix(h.Key, topic.MovedHeader+source) })
}

// Copy copies the committed records of a topic to another Kafka, with their times. Their
// keys choose the partitions. Each copy says in a header where it comes from, so that a Copy that
// is repeated after an error writes no record twice.
type Copy struct {
	From, To           kafka.Options
	FromTopic, ToTopic string
	ToNames            topic.Names
	// Producer writes to To. Repetitions must use the same ID and the same Source.
	Producer *txn.Producer
	Source   string
	// Read remembers how far the partitions of each topic were read, so that a further Run need not search the destination.
	Read map[string]map[int32]int64
	// Skip selects records that are left out. BeforeCommit may add to each transaction. Both may be nil.
	Skip         func(*kgo.Record) bool
	BeforeCommit func() error
	// Rewrite returns the value of a copy. It may be nil.
	Rewrite func(value []byte) []byte
}

// Run copies the records that the destination lacks. After an error, Read must not be used again.
func (c *Copy) Run(ctx context.Context) error {
	leaders, err := fetch.Leaders(ctx, c.Producer.Client(), c.ToTopic)
	if err != nil {
		return err
	}
	next, err := c.progress(ctx)
	if err != nil {
		return err
	}
	var chunk []*kgo.Record
	size := 0
	err = readByTime(ctx, c.From, c.FromTopic, next, func(r *kgo.Record) (err error) {
		c.Read[c.FromTopic][r.Partition] = r.Offset + 1
		if c.Skip != nil && c.Skip(r) {
			return nil
		}
		if c.Rewrite != nil {
			r.Value = c.Rewrite(r.Value)
		}
		origin := kgo.RecordHeader{Key: topic.MovedHeader + c.Source, Value: fmt.Append(nil, r.Partition, r.Offset)}
		chunk = append(chunk, &kgo.Record{
			Topic: c.ToTopic, Partition: topic.Partition(string(r.Key), int32(len(leaders))),
			Key: r.Key, Value: r.Value, Timestamp: r.Timestamp, Headers: append(slices.Clip(r.Headers), origin),
		})
		if size += len(r.Value); size >= copyBytes || len(chunk) == copyRecords {
			err, chunk, size = c.commit(ctx, chunk), nil, 0
		}
		return err
	})
	if err != nil || len(chunk) == 0 {
		return err
	}
	return c.commit(ctx, chunk)
}

// progress returns the offset at which to continue in each partition of the source that has more records.
func (c *Copy) progress(ctx context.Context) (map[int32]int64, error) {
	copied, err := c.copied(ctx)
	if err != nil {
		return nil, err
	}
	cl, err := c.From.Client()
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	ends, err := fetch.EndOffsets(ctx, cl, c.FromTopic)
	next := map[int32]int64{}
	for p, end := range ends {
		if copied[p] < end {
			next[p] = cmp.Or(copied[p], fetch.FromStart)
		}
	}
	return next, err
}

// copied returns how far each partition of the source is in the destination.
func (c *Copy) copied(ctx context.Context) (map[int32]int64, error) {
	if known := c.Read[c.FromTopic]; known != nil {
		return known, nil
	}
	copied := map[int32]int64{}
	c.Read[c.FromTopic] = copied
	// An open transaction of another producer must not hide a copy.
	return copied, fetch.ReadAll(ctx, c.To, c.ToTopic, nil, fetch.ReadResolved, func(r *kgo.Record) error {
		for _, h := range r.Headers {
			var at topic.Position
			if _, err := fmt.Sscan(string(h.Value), &at.Partition, &at.Offset); err == nil && h.Key == topic.MovedHeader+c.Source {
				copied[at.Partition] = max(copied[at.Partition], at.Offset+1)
			}
		}
		return nil
	})
}

func (c *Copy) commit(ctx context.Context, records []*kgo.Record) error {
	ctx, cancel := context.WithTimeout(ctx, txn.ShardTimeout)
	defer cancel()
	return transact(ctx, c.Producer, func() error {
		err := produce(ctx, c.Producer.Client(), c.ToNames, records...)
		if err != nil || c.BeforeCommit == nil {
			return err
		}
		return c.BeforeCommit()
	})
}

// readByTime merges partitions by the times of their records. Readers rely on retention to
// delete the oldest records first, and it deletes from the beginning of a partition.
func readByTime(ctx context.Context, o kafka.Options, name string, from map[int32]int64, each func(*kgo.Record) error) error {
	var heads []*kgo.Record
	var failed error
	pull := map[int32]func() (*kgo.Record, bool){}
	advance := func(p int32) {
		if r, ok := pull[p](); ok {
			heads = append(heads, r)
		}
	}
	for p, offset := range from {
		next, stop := iter.Pull(func(yield func(*kgo.Record) bool) {
			_, err := fetch.ReadFrom(ctx, o, name, map[int32]int64{p: offset}, fetch.ReadCommitted, func(r *kgo.Record) error {
				if !yield(r) {
					return context.Canceled
				}
				return nil
			})
			failed = errors.Join(failed, err)
		})
		defer stop()
		pull[p] = next
		advance(p)
	}
	for failed == nil && len(heads) > 0 {
		oldest := slices.MinFunc(heads, func(a, b *kgo.Record) int { return a.Timestamp.Compare(b.Timestamp) })
		if err := each(oldest); err != nil {
			return err
		}
		heads = slices.DeleteFunc(heads, func(r *kgo.Record) bool { return r == oldest })
		advance(oldest.Partition)
	}
	return failed
}
