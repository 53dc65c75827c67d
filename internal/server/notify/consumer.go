package notify

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

const (
	// maxHeld is the maximum number of held notices of all partitions, maxWrites that
	// of results that wait for Kafka, and maxCompleted that of remembered deliveries.
	maxHeld      = 10_000
	maxWrites    = 2000
	maxCompleted = 50_000
	// maxWaiting is the number of unfinished deliveries at which reading pauses. Further notices wait in Kafka.
	maxWaiting = 50_000
	// pollTimeout is the timeout of a poll, and commitInterval the interval between
	// commits of offsets.
	pollTimeout    = time.Second
	commitInterval = time.Second
	// resubscribeEvery limits the rebalances while Kafka keeps refusing a partition.
	resubscribeEvery = 5 * time.Second
	// writeTimeout is the timeout for writing the result of a notice.
	writeTimeout = 30 * time.Second
)

// consumer is a membership in the consumer group.
type consumer struct {
	*Service
	cl *kgo.Client
	// dropped says that the client may have stopped reading a partition since it was resubscribed.
	dropped      bool
	resubscribed time.Time

	mu         sync.Mutex
	partitions map[int32]*partition
	// completed contains the deliveries recorded in the log, by notice and
	// target, and the incidents that are over. When it is full, it becomes completedBefore.
	completed, completedBefore map[string]bool
	committed                  time.Time
	// stored contains the offsets of the last commit, if Kafka has accepted it.
	stored map[int32]kgo.EpochOffset
	// writing waits for the goroutines that write results, and writes counts them.
	writing sync.WaitGroup
	writes  atomic.Int64
	// background waits for the outboxes and the reloading.
	background sync.WaitGroup
}

// partition is the state of an assigned partition.
type partition struct {
	// next is the offset after the last record read. outstanding contains the number
	// of targets that are not completed yet, by the offset of their notice.
	next        int64
	outstanding map[int64]int
	// waiting contains the deliveries that are in an outbox, by notice and target.
	waiting map[string]bool
	// assignedEnd is the end of the partition when it was assigned or rewound. Until it is
	// reached, waiting notices stay in held.
	assignedEnd int64
	held        []heldNotice
	// revoked means that the partition is no longer assigned.
	revoked atomic.Bool
}

type heldNotice struct {
	notice run.Notice
	offset int64
}

// consume reads the topic until ctx ends.
func (d *consumer) consume(ctx context.Context) error {
	defer func() { d.commit(context.WithoutCancel(ctx)) }()
	for ctx.Err() == nil {
		polling, cancel := context.WithTimeout(ctx, pollTimeout)
		fetches := d.cl.PollRecords(polling, 500)
		cancel()
		fetches.EachError(func(name string, p int32, err error) {
			if !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, context.Canceled) {
				d.o.Log.Warn("reading notices failed", "topic", name, "partition", p, "error", err)
			}
		})
		fetches.EachRecord(func(r *kgo.Record) { d.handleRecord(ctx, r) })
		if d.lacksTarget() { // it may have been added a moment ago
			d.reload(ctx)
		}
		d.release(ctx)
		d.cl.AllowRebalance()
		d.recoverFrom(ctx, fetches)
		d.commit(ctx)
		for ctx.Err() == nil && d.full() {
			clock.Sleep(ctx, commitInterval)
			d.commit(ctx)
		}
	}
	return nil
}

// recoverFrom subscribes to the topic again after errors from which the client does not recover.
func (d *consumer) recoverFrom(ctx context.Context, fetches kgo.Fetches) {
	if kafka.Recreated(fetches) {
		d.forgetOffsets(ctx)
	}
	d.dropped = d.dropped || slices.ContainsFunc(fetches.Errors(), kafka.MayDropPartition)
	if !d.dropped || time.Since(d.resubscribed) < resubscribeEvery {
		return
	}
	d.dropped, d.resubscribed = false, time.Now()
	d.cl.PurgeTopicsFromConsuming(d.o.Names.Notices())
	d.cl.AddConsumeTopics(d.o.Names.Notices())
}

// forgetOffsets has the group read a topic that was created again from its start. The notices that
// were read from the old one are still delivered.
func (d *consumer) forgetOffsets(ctx context.Context) {
	d.mu.Lock()
	// Kafka has deleted the group's offsets with the topic, but old ones may have been committed since.
	start := map[int32]kgo.EpochOffset{}
	for number := range d.partitions {
		start[number] = kgo.EpochOffset{Epoch: -1}
	}
	clear(d.partitions)
	d.mu.Unlock()

	d.commitAt(ctx, start)
}

// lacksTarget reports whether a held notice names an unknown target.
func (d *consumer) lacksTarget() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, p := range d.partitions {
		for i := range p.held {
			if slices.ContainsFunc(p.held[i].notice.To, func(name string) bool { return d.outboxOf(name) == nil }) {
				return true
			}
		}
	}
	return false
}

// full reports whether reading must pause.
func (d *consumer) full() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	waiting := 0
	for _, p := range d.partitions {
		waiting += len(p.waiting)
	}
	return waiting >= maxWaiting || d.writes.Load() >= maxWrites
}

// remember adds a key to completed. The caller holds mu.
func (d *consumer) remember(key string) {
	if len(d.completed) >= maxCompleted {
		d.completedBefore, d.completed = d.completed, map[string]bool{}
	}
	d.completed[key] = true
}

func (d *consumer) remembers(key string) bool { return d.completed[key] || d.completedBefore[key] }

// partitionOf returns the state of a record's partition. The client goes back to the start when a
// broker calls its offset out of range, as a replaced leader does. Notices are then held as after
// an assignment, until their results have been read.
func (d *consumer) partitionOf(ctx context.Context, r *kgo.Record) *partition {
	d.mu.Lock()
	p := d.partitions[r.Partition]
	d.mu.Unlock()
	if p == nil {
		p = &partition{outstanding: map[int64]int{}, waiting: map[string]bool{}}
	}
	if p.next == 0 || r.Offset < p.next {
		p.assignedEnd = d.endOffset(ctx, r.Partition)
	}
	return p
}

// handleRecord handles a record.
func (d *consumer) handleRecord(ctx context.Context, r *kgo.Record) {
	p := d.partitionOf(ctx, r)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.partitions[r.Partition] = p
	p.next = r.Offset + 1
	if r.Attrs.IsControl() {
		return
	}
	n, err := topic.DecodeNotice(r.Value)
	if err == nil && string(r.Key) != n.Job {
		err = errors.New("the record's key is not its job's name")
	}
	switch {
	case err != nil:
		d.metrics.unreadable.Inc()
		d.o.Log.Warn("unreadable notice", "partition", r.Partition, "offset", r.Offset, "error", err)
	case n.Type == run.NoticeTold && n.Repeats != "" && d.remembers(n.Incident): // the job has recovered meanwhile
	case n.Type == run.NoticeTold:
		for _, incident := range n.Closes {
			d.remember(incident)
		}
		p.held = append(p.held, heldNotice{n, r.Offset})
		p.outstanding[r.Offset]++ // until it is released; after a rewind, deliveries may be under way
	case n.Type == run.NoticeDelivered || n.Type == run.NoticeGivenUp:
		d.remember(n.ID + " " + n.Target)
	}
}

// endOffset returns the current end of a partition. It retries until it succeeds, because
// notices before that end may have been delivered.
func (d *consumer) endOffset(ctx context.Context, p int32) int64 {
	for ctx.Err() == nil {
		listing, cancel := context.WithTimeout(ctx, pollTimeout)
		end, err := fetch.LastStableOffset(listing, d.cl, d.o.Names.Notices(), p)
		cancel()
		if err == nil {
			return end
		}
		clock.Sleep(ctx, commitInterval)
	}
	return math.MaxInt64
}

// release passes held notices to the outboxes if their partition was read to
// its end. Before that, it only passes the oldest beyond maxHeld: if they have results,
// those have most likely been read.
func (d *consumer) release(ctx context.Context) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for number, p := range d.partitions {
		n := len(p.held)
		if p.next < p.assignedEnd {
			n = max(0, n-maxHeld/len(d.partitions))
		}
		for _, h := range p.held[:n] {
			d.dispatch(ctx, number, p, h)
		}
		if p.held = slices.Delete(p.held, 0, n); len(p.held) == 0 {
			p.held = nil
		}
	}
}

// dispatch passes a notice to the outboxes of its targets. The caller holds mu.
func (d *consumer) dispatch(ctx context.Context, number int32, p *partition, h heldNotice) {
	targets := slices.Concat(h.notice.To, h.notice.Resolve)
	for _, name := range targets {
		b, key, h := d.outboxOf(name), h.notice.ID+" "+name, h
		if d.remembers(key) || p.waiting[key] || !slices.Contains(h.notice.To, name) && !b.tracksIncidents() {
			continue
		}
		if b != nil && b.backlog() >= maxWithOutput {
			h.notice.Outcome = onlyCause(h.notice.Outcome)
		}
		p.waiting[key] = true
		p.outstanding[h.offset]++
		done := func(attempts int, err error) {
			d.writes.Add(1)
			d.writing.Go(func() {
				defer d.writes.Add(-1)
				d.writeResult(ctx, h, topic.Position{Topic: d.o.Names.Notices(), Partition: number, Offset: h.offset}, name, attempts, err)
				d.complete(p, h.offset, key)
			})
		}
		if b == nil {
			done(0, errNoTarget)
			continue
		}
		b.started.Do(func() { d.background.Go(func() { b.run(ctx) }) })
		b.put(&item{notice: h.notice, queuedAt: time.Now(), revoked: &p.revoked, done: done})
	}
	d.completeLocked(p, h.offset)
}

// onlyCause returns an outcome whose output is only the line with the cause.
func onlyCause(o *run.Outcome) *run.Outcome {
	if o == nil {
		return nil
	}
	short := *o
	short.Tail, short.Outputs = strings.Clone(o.Cause()), nil
	return &short
}

func (d *consumer) complete(p *partition, offset int64, key string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.remember(key)
	delete(p.waiting, key)
	d.completeLocked(p, offset)
}

// completeLocked marks one target of a notice as completed.
func (d *consumer) completeLocked(p *partition, offset int64) {
	p.outstanding[offset]--
	if p.outstanding[offset] == 0 {
		delete(p.outstanding, offset)
	}
}

// writeResult writes the result of a notice for a target, and a dead letter if it was
// given up.
func (d *consumer) writeResult(ctx context.Context, h heldNotice, at topic.Position, name string, attempts int, why error) {
	n := run.Notice{
		Type: run.NoticeDelivered, ID: h.notice.ID, Job: h.notice.Job, Cluster: h.notice.Cluster, When: h.notice.When,
		At: time.Now().UTC(), By: d.o.Name, Target: name, Attempts: attempts,
	}
	var records []*kgo.Record
	if why == nil {
		d.metrics.delivered.WithLabelValues(name).Inc()
	} else {
		n.Type, n.Error = run.NoticeGivenUp, why.Error()
		if sent, ok := errors.AsType[*sendError](why); ok && sent.partial {
			n.Reason = reasonPartial
		}
		if d.outboxOf(name) != nil {
			d.metrics.givenUp.WithLabelValues(name).Inc()
		}
		d.o.Log.Error("notice delivery failed permanently", "job", n.Job, "when", n.When, "target", name, "attempts", attempts, "error", why)
		records = d.deadLetter(h, at, &n)
	}
	value, err := topic.EncodeNotice(n)
	if err == nil {
		records = append(records, &kgo.Record{Topic: at.Topic, Partition: at.Partition, Key: []byte(n.Job), Value: value})
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), writeTimeout)
		defer cancel()
		err = d.writer.ProduceSync(ctx, records...)
	}
	if err != nil {
		d.o.Log.Warn("cannot record in Kafka whether a notice was delivered", "class", kafka.Classify(err), "error", err)
	}
}

// deadLetter returns the dead letter for a notice that was given up.
func (d *consumer) deadLetter(h heldNotice, at topic.Position, result *run.Notice) []*kgo.Record {
	value, err := topic.EncodeNotice(h.notice)
	if err != nil {
		return nil
	}
	why := errors.New(run.ReasonUndelivered + result.Target + ": " + result.Error)
	letter := topic.Unreadable(result.At, d.o.Name, why, at, []byte(result.Job), value)
	value, err = topic.EncodeDeadLetter(letter)
	if err != nil {
		return nil
	}
	return []*kgo.Record{{Topic: d.o.Names.Dead(), Key: []byte(topic.DeadKey(&letter)), Value: value}}
}

// commit commits the offsets of completed notices from time to time, if they have changed.
func (d *consumer) commit(ctx context.Context) {
	d.mu.Lock()
	if time.Since(d.committed) < commitInterval && ctx.Err() == nil {
		d.mu.Unlock()
		return
	}
	d.committed = time.Now()
	offsets := d.offsets(slices.Collect(maps.Keys(d.partitions)))
	changed := !maps.Equal(offsets, d.stored)
	d.mu.Unlock()
	if changed {
		d.commitAt(ctx, offsets)
	}
}

// offsets returns the positions up to which partitions are completed. The caller
// holds mu.
func (d *consumer) offsets(of []int32) map[int32]kgo.EpochOffset {
	offsets := map[int32]kgo.EpochOffset{}
	for _, number := range of {
		p := d.partitions[number]
		if p == nil || p.next == 0 {
			continue
		}
		at := p.next
		for offset := range p.outstanding {
			at = min(at, offset)
		}
		offsets[number] = kgo.EpochOffset{Epoch: -1, Offset: at}
	}
	return offsets
}

func (d *consumer) commitAt(ctx context.Context, offsets map[int32]kgo.EpochOffset) {
	if len(offsets) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	d.cl.CommitOffsetsSync(ctx, map[string]map[int32]kgo.EpochOffset{d.o.Names.Notices(): offsets},
		func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse, err error) {
			d.mu.Lock()
			defer d.mu.Unlock()
			d.stored = nil
			if err == nil && accepted(resp) {
				d.stored = offsets
			}
		})
}

func accepted(resp *kmsg.OffsetCommitResponse) bool {
	for _, t := range resp.Topics {
		if slices.ContainsFunc(t.Partitions, func(p kmsg.OffsetCommitResponseTopicPartition) bool { return p.ErrorCode != 0 }) {
			return false
		}
	}
	return true
}

// revoked gives up partitions and their notices in outboxes. The next owner
// continues from the log.
func (d *consumer) revoked(ctx context.Context, _ *kgo.Client, lost map[string][]int32) {
	numbers := lost[d.o.Names.Notices()]
	d.mu.Lock()
	offsets := d.offsets(numbers)
	for _, number := range numbers {
		if p := d.partitions[number]; p != nil {
			p.revoked.Store(true)
			delete(d.partitions, number)
		}
	}
	d.mu.Unlock()
	d.commitAt(ctx, offsets)
}
