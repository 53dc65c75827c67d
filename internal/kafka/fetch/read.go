package fetch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
)

const (
	fetchWait      = 200 * time.Millisecond
	fetchBytes     = 16 << 20  // per answer
	partitionBytes = 256 << 10 // per partition in an answer; unpacked it may be ten times that
	// scanBytes is what the partitions of a read that ends share in an answer, but each gets leastScanBytes.
	// Every answer of such a read is full, and a command or a server holds two of each leader.
	scanBytes      = 1 << 20
	leastScanBytes = 16 << 10

	// openTransactionWait is how long a read-committed read waits for
	// transactions that were open when it began. Most end within tens of
	// milliseconds. If the producer has died, it may take transactionTimeout.
	openTransactionWait = 3 * time.Second

	// IdleTimeout is how long a read continues without any answer.
	IdleTimeout = 30 * time.Second
)

// Isolation determines whether a read returns the records of open and aborted
// transactions.
type Isolation int8

// The isolation levels. A resolved read returns the records of a transaction
// when it reaches the commit marker. An open transaction then does not block
// the read, but records are not returned in the order of the log.
const (
	ReadUncommitted Isolation = iota
	ReadCommitted
	ReadResolved
)

func (i Isolation) level() kgo.IsolationLevel {
	if i == ReadCommitted {
		return kgo.ReadCommitted()
	}
	return kgo.ReadUncommitted()
}

// ReadAll calls each for every record of the partitions (nil: all), from the
// beginning to the current end of the topic, in the order of each partition. A
// read-committed read waits up to three seconds for transactions that are open
// when it begins, and then reads past those that remain open. ReadAll
// joins no group. If each returns an error, ReadAll returns it.
func ReadAll(ctx context.Context, o kafka.Options, topic string, partitions []int32, isolation Isolation, each func(*kgo.Record) error) error {
	_, err := ReadFrom(ctx, o, topic, fromStart(partitions), isolation, each)
	return err
}

// FromStart is the offset that stands for the first available record.
const FromStart int64 = -2

func fromStart(partitions []int32) map[int32]int64 {
	if partitions == nil {
		return nil
	}
	from := make(map[int32]int64, len(partitions))
	for _, p := range partitions {
		from[p] = FromStart
	}
	return from
}

// ReadFrom is like ReadAll, but starts at the given offsets (nil: the start of
// all partitions). It returns the offsets at which to continue, even if there
// is an error. After an open transaction they point to its first record, so the
// records behind it are then read again.
func ReadFrom(ctx context.Context, o kafka.Options, topic string, from map[int32]int64, isolation Isolation, each func(*kgo.Record) error) (map[int32]int64, error) {
	cl, err := o.Client()
	if err != nil {
		return from, err
	}
	defer cl.Close()
	return read(ctx, cl, reader{topic: topic, from: from, isolation: isolation}, each)
}

// Range is a part of a topic.
type Range struct {
	// From has the first offset of each partition. Nil is the start of all partitions.
	From map[int32]int64
	// Until has the offset after the last one. A partition without one is read to its current end.
	Until map[int32]int64
	// Filter may be nil.
	Filter Filter
}

// ReadRange is like a read-committed ReadFrom, but uses the connections of a client that does not fetch
// otherwise meanwhile.
func ReadRange(ctx context.Context, cl *kgo.Client, topic string, part Range, each func(*kgo.Record) error) (map[int32]int64, error) {
	r := reader{topic: topic, from: part.From, limits: part.Until, isolation: ReadCommitted}
	if part.Filter != nil {
		r.filter = newBatchFilter(part.Filter)
	}
	return read(ctx, cl, r, each)
}

// ReadWith is for a caller that goes on to follow the topic from the returned offsets, and must get
// each record once. Unlike ReadRange, a read-committed read stops before a transaction that remains
// open, so only the offsets say whether it has reached the end. log may be nil.
func ReadWith(ctx context.Context, cl *kgo.Client, log *slog.Logger, topic string, from map[int32]int64, isolation Isolation, each func(*kgo.Record) error) (map[int32]int64, error) {
	return read(ctx, cl, reader{topic: topic, from: from, isolation: isolation, stopsAtOpen: true, log: log}, each)
}

// Follow is like ReadFrom, but continues with new records until ctx ends. It
// then returns the error of ctx. Callers that go on after another error must check OffsetsInvalid.
func Follow(ctx context.Context, o kafka.Options, topic string, from map[int32]int64, isolation Isolation, each func(*kgo.Record) error) error {
	cl, err := o.Client()
	if err != nil {
		return err
	}
	defer cl.Close()
	r := follower(o, topic, from, isolation)
	_, err = read(ctx, cl, r, each)
	return err
}

func follower(o kafka.Options, topic string, from map[int32]int64, isolation Isolation) reader {
	return reader{topic: topic, from: from, isolation: isolation, follow: true, wait: o.FetchWait, longWait: o.LongFetchWait(), log: o.Log}
}

// FollowWith is like Follow, but uses the connections of a client that does not fetch otherwise. No fetch
// waits longer than o.FetchWait. Unless reached is nil, it is called after each answer with the offset up
// to which a partition was read. That offset includes transaction markers and compacted records.
func FollowWith(ctx context.Context, cl *kgo.Client, o kafka.Options, topic string, from map[int32]int64, isolation Isolation, each func(*kgo.Record) error, reached func(partition int32, next int64)) error {
	_, err := read(ctx, cl, reader{topic: topic, from: from, isolation: isolation, follow: true, wait: o.FetchWait, log: o.Log, reached: reached}, each)
	return err
}

// reader is a read of a topic. One goroutine fetches the next answer while
// another handles the records of the last. It sends its own fetch requests,
// because only their answers say how far a partition was read if its last offsets
// contain no records.
type reader struct {
	topic     string
	from      map[int32]int64
	limits    map[int32]int64 // where partitions end at the latest; may be nil
	filter    *batchFilter    // may be nil
	topicID   kadm.TopicID    // the topic to which from belongs, or zero if that is not known
	isolation Isolation
	follow    bool
	wait      time.Duration // replaces fetchWait, unless it is zero
	longWait  time.Duration // replaces wait while all partitions have the same leader, unless it is zero
	log       *slog.Logger
	reached   func(partition int32, next int64) // may be nil
	// stopsAtOpen leaves the records behind an open transaction to the caller.
	stopsAtOpen bool

	cl           *kgo.Client
	decompressor kgo.Decompressor // keeps its decoders from one answer to the next
	at           metadata.Location
	checked      time.Time       // when the leaders were last looked up
	next         map[int32]int64 // the next offset to fetch of each partition
	until        map[int32]int64 // the end offsets; partitions that have reached theirs are removed, unless follow is set
	blockedSince time.Time       // since when an open transaction blocks the read
	blocked      map[int32]int64 // the end offsets of the partitions that were given up for that reason
	behind       bool            // whether the last answers have left records unread
}

func read(ctx context.Context, cl *kgo.Client, r reader, each func(*kgo.Record) error) (map[int32]int64, error) {
	r.cl, r.decompressor, r.blocked = cl, kgo.DefaultDecompressor(), map[int32]int64{}
	r.from = maps.Clone(r.from) // callers may change theirs in each
	if err := r.begin(ctx); err != nil {
		return r.from, fmt.Errorf("reading topic %s: %w", r.topic, err)
	}
	if r.topicID != (kadm.TopicID{}) && r.topicID != r.at.ID {
		return r.from, fmt.Errorf("reading topic %s: %w", r.topic, errRecreated)
	}
	next := maps.Clone(r.next)
	fetching, stop := context.WithCancel(ctx)
	answers, ended := make(chan partitionFetch), make(chan error, 1)
	go func() {
		defer close(answers)
		ended <- r.fetchAll(fetching, answers)
	}()
	err := r.handle(answers, next, each)
	stop()
	if failed := <-ended; err == nil {
		err = failed
	}
	if err == nil && !r.stopsAtOpen {
		err = r.readPastOpen(ctx, each)
	}
	return next, err
}

// handle calls each for the records of all answers, and notes in next how far
// each partition was read.
func (r *reader) handle(answers <-chan partitionFetch, next map[int32]int64, each func(*kgo.Record) error) error {
	var held txnBuffer
	if r.isolation == ReadResolved {
		held.open = map[producer][]*kgo.Record{}
	}
	for a := range answers {
		for _, record := range held.committed(a.records) {
			if err := each(record); err != nil {
				return err
			}
			next[record.Partition] = max(next[record.Partition], record.Offset+1)
		}
		next[a.partition] = max(next[a.partition], a.next)
		if r.reached != nil {
			r.reached(a.partition, next[a.partition])
		}
	}
	return nil
}

// fetchAll sends what the leaders answer until every partition is read to its
// end. It follows the partitions to other leaders, and gives up after IdleTimeout.
func (r *reader) fetchAll(ctx context.Context, into chan<- partitionFetch) error {
	answered := time.Now()
	for len(r.until) > 0 {
		answers, err := r.fetch(ctx)
		if err == nil {
			answered = time.Now()
		}
		for _, a := range answers {
			select {
			case into <- a:
			case <-ctx.Done():
				return ctx.Err()
			}
			r.advance(a)
		}
		switch {
		case err != nil && time.Since(answered) <= IdleTimeout:
			err = r.recoverFrom(ctx, err)
		case err == nil && r.leaderCheckDue():
			err = unlessTransient(r.followLeaders(ctx))
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			return fmt.Errorf("reading topic %s: %w", r.topic, err)
		}
	}
	return nil
}

// partitionFetch is the part of a fetch response about a partition.
type partitionFetch struct {
	partition int32
	records   []*kgo.Record
	next      int64
	stable    int64 // the last stable offset
	high      int64 // the high watermark
}

// fetch sends a request to each leader at the same time. It returns all answers
// and the first error.
func (r *reader) fetch(ctx context.Context) ([]partitionFetch, error) {
	requests := map[int32]*kmsg.FetchRequest{}
	for p := range r.until {
		leader := r.at.Leaders[p].ID
		if requests[leader] == nil {
			requests[leader] = r.request()
		}
		partition := kmsg.NewFetchRequestTopicPartition()
		partition.Partition, partition.FetchOffset, partition.PartitionMaxBytes = p, r.next[p], r.bytesPerPartition()
		partition.CurrentLeaderEpoch = r.at.Leaders[p].Epoch
		t := &requests[leader].Topics[0]
		t.Partitions = append(t.Partitions, partition)
	}
	var (
		mu       sync.Mutex
		wg       sync.WaitGroup
		answers  []partitionFetch
		failures []error
	)
	for leader, req := range requests {
		req.MaxWaitMillis = int32(r.maxWait(len(requests)).Milliseconds())
		wg.Go(func() {
			got, err := r.fetchFrom(ctx, leader, req)
			mu.Lock()
			defer mu.Unlock()
			answers = append(answers, got...)
			if err != nil {
				failures = append(failures, err)
			}
		})
	}
	wg.Wait()
	r.behind = slices.ContainsFunc(answers, func(a partitionFetch) bool { return a.next < a.stable })
	return answers, errors.Join(failures...)
}

// bytesPerPartition limits the size of an answer. The limit of the whole answer must not do that, because the
// embedded broker of release 0.7 leaves out the aborted transactions of the partition at which it is reached.
func (r *reader) bytesPerPartition() int32 {
	if r.follow {
		return partitionBytes
	}
	return int32(min(max(scanBytes/len(r.until), leastScanBytes), partitionBytes))
}

// maxWait returns how long each of that many leaders may hold a fetch. With several, the
// one without records delays those of the others.
func (r *reader) maxWait(leaders int) time.Duration {
	wait := cmp.Or(r.wait, fetchWait)
	switch {
	case r.behind:
		return min(wait, fetchWait)
	case leaders > 1 || r.longWait == 0:
		return wait
	case r.mayBeReplaced():
		untilCheck := leaderCheckEvery - time.Since(r.checked).Truncate(time.Millisecond)
		return min(r.longWait, max(untilCheck, fetchWait))
	}
	return r.longWait
}

func (r *reader) request() *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.MinBytes, req.MaxBytes = 1, fetchBytes
	if r.isolation == ReadCommitted {
		req.IsolationLevel = 1
	}
	t := kmsg.NewFetchRequestTopic()
	t.Topic, t.TopicID = r.topic, r.at.ID
	req.Topics = append(req.Topics, t)
	return req
}

func (r *reader) fetchFrom(ctx context.Context, leader int32, req *kmsg.FetchRequest) ([]partitionFetch, error) {
	resp, err := req.RequestWith(ctx, r.cl.Broker(int(leader)))
	if err != nil {
		return nil, err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return nil, err
	}
	var answers []partitionFetch
	var failures []error
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			a, err := r.decode(&t.Partitions[i])
			if err != nil {
				failures = append(failures, err)
				continue
			}
			answers = append(answers, a)
		}
	}
	return answers, errors.Join(failures...)
}

func (r *reader) decode(p *kmsg.FetchResponseTopicPartition) (partitionFetch, error) {
	if r.filter != nil {
		p.RecordBatches = r.filter.apply(p.RecordBatches, r.next[p.Partition])
	}
	fetched, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{
		Offset:         r.next[p.Partition],
		IsolationLevel: r.isolation.level(),
		Topic:          r.topic,
		Partition:      p.Partition,

		KeepControlRecords: r.isolation == ReadResolved,
	}, p, r.decompressor, nil)
	if fetched.Err != nil {
		return partitionFetch{}, leaderError(p.Partition, fetched.Err)
	}
	if limit, limited := r.limits[p.Partition]; limited {
		fetched.Records = slices.DeleteFunc(fetched.Records, func(record *kgo.Record) bool { return record.Offset >= limit })
		next = min(next, limit)
	}
	return partitionFetch{p.Partition, fetched.Records, next, fetched.LastStableOffset, fetched.HighWatermark}, nil
}

// advance updates the offset of a partition. It removes the partition when the
// read has reached the end, or when an open transaction has blocked it for too
// long.
func (r *reader) advance(a partitionFetch) {
	r.next[a.partition] = max(r.next[a.partition], a.next)
	if r.follow {
		return
	}
	if r.next[a.partition] >= r.until[a.partition] {
		delete(r.until, a.partition)
		return
	}
	if r.isolation != ReadCommitted || r.next[a.partition] < a.stable {
		return
	}
	if r.blockedSince.IsZero() {
		r.blockedSince = time.Now()
	}
	if time.Since(r.blockedSince) < openTransactionWait {
		return
	}
	if r.stopsAtOpen && r.log != nil {
		r.log.Warn("reading a topic is delayed by an open Kafka transaction. The records behind it cannot be read until it finishes or times out", "topic", r.topic, "partition", a.partition,
			"offset", a.stable, "end", r.until[a.partition])
	}
	r.blocked[a.partition] = r.until[a.partition]
	delete(r.until, a.partition)
}

// readPastOpen calls each for the committed records that open transactions hide. A scheduler that is killed
// during a commit hides the reports of workers for a minute, just when people want to see them.
// A resolved read finds those records, and a second read returns them in the order of the log.
func (r *reader) readPastOpen(ctx context.Context, each func(*kgo.Record) error) error {
	for partition, end := range r.blocked {
		from := map[int32]int64{partition: r.next[partition]}
		var committed []int64
		_, err := read(ctx, r.cl, reader{topic: r.topic, topicID: r.at.ID, from: from, isolation: ReadResolved}, func(record *kgo.Record) error {
			committed = append(committed, record.Offset)
			return nil
		})
		if err != nil {
			return err
		}
		slices.Sort(committed)
		inOrder := reader{topic: r.topic, topicID: r.at.ID, from: from, limits: map[int32]int64{partition: end}, isolation: ReadUncommitted}
		_, err = read(ctx, r.cl, inOrder, func(record *kgo.Record) error {
			if _, found := slices.BinarySearch(committed, record.Offset); !found {
				return nil
			}
			return each(record)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// PlaceOf returns the place of a record.
func PlaceOf(r *kgo.Record) topic.Position {
	return topic.Position{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset}
}
