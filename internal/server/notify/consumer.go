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

// consumer is this server's member of the consumer group. It reads notices, passes them to the outboxes, and commits an
// offset once all notices before it have a result.
type consumer struct {
	*Service
	cl *kgo.Client
	// dropped says that the Kafka client may have stopped reading a partition after an error, and must subscribe again.
	// resubscribed is when it last did.
	dropped      bool
	resubscribed time.Time

	mu         sync.Mutex
	partitions map[int32]*partition
	// completed contains the deliveries that have a result, by notice and target, and the IDs of the incidents that are
	// over. When it is full it becomes completedBefore, so the oldest entries are forgotten.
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
	// assignedEnd is the end offset that the partition had when it was assigned, or when the client went back to its
	// start. Until that is reached, notices stay in held, because a later record may say that they were delivered
	// already.
	assignedEnd int64
	held        []heldNotice
	// revoked means that the partition is no longer assigned.
	revoked atomic.Bool
}

// heldNotice is a notice that was read, and not yet passed to the outboxes.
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

// recoverFrom subscribes to the topic again if a poll has returned an error after which the client may have stopped
// reading a partition. If the topic was deleted and created again, it also resets the offsets.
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

// forgetOffsets makes the group read the topic from its start, after the topic was deleted and created again. The
// notices that were read from the old topic are still delivered.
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

// full reports whether reading must pause, because too many deliveries or too many results are waiting.
func (d *consumer) full() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	waiting := 0
	for _, p := range d.partitions {
		waiting += len(p.waiting)
	}
	return waiting >= maxWaiting || d.writes.Load() >= maxWrites
}

// remember records that a delivery has a result, or that an incident is over. The caller must hold mu.
func (d *consumer) remember(key string) {
	if len(d.completed) >= maxCompleted {
		d.completedBefore, d.completed = d.completed, map[string]bool{}
	}
	d.completed[key] = true
}

// remembers reports whether remember was called with key, and that has not been forgotten. The caller must hold mu.
func (d *consumer) remembers(key string) bool { return d.completed[key] || d.completedBefore[key] }

// partitionOf returns the state of a record's partition, or a new one for its first record.
//
// The client goes back to the start of a partition when a broker says that its offset is out of range, as a former
// leader may. Notices are then held as after an assignment, until their results have been read.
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

// handleRecord handles one record of the topic. It holds a notice until release passes it on. It remembers the result
// of a delivery, so that the notice is not sent to that target again. An unreadable record is logged and skipped.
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

// release passes the held notices of each partition to the outboxes, once the partition has been read up to
// assignedEnd. It runs after each poll. Before that end, it only passes on the oldest notices that exceed maxHeld. If
// those have results, the results have most likely been read by then.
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

// dispatch puts a notice into the outbox of each of its targets, unless it has a result for that target or is already
// waiting there. The delivery to an unknown target fails at once. The caller must hold mu.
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

// onlyCause returns a copy of o that keeps only the line of output with the cause, to save memory while many notices
// wait. o may be nil.
func onlyCause(o *run.Outcome) *run.Outcome {
	if o == nil {
		return nil
	}
	short := *o
	short.Tail, short.Outputs = strings.Clone(o.Cause()), nil
	return &short
}

// complete records that the delivery with this key is over, after the attempt to write its result.
func (d *consumer) complete(p *partition, offset int64, key string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.remember(key)
	delete(p.waiting, key)
	d.completeLocked(p, offset)
}

// completeLocked counts one delivery of the notice at offset as over. After the last one, the offset may be committed.
// The caller must hold mu.
func (d *consumer) completeLocked(p *partition, offset int64) {
	p.outstanding[offset]--
	if p.outstanding[offset] == 0 {
		delete(p.outstanding, offset)
	}
}

// writeResult writes to the topic whether a notice was delivered to the target name. why is nil if it was. Otherwise
// the notice also gets a dead letter. A failure of the write is only logged.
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

// commit commits the offsets up to which all notices have results, if those have changed. It does so at most once in
// commitInterval.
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

// offsets returns the offset to commit for each of the partitions: that of the first notice that still lacks a result,
// or else the next one to read. The caller must hold mu.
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

// commitAt commits offsets, and remembers them if Kafka accepts all. After a failure, the next commit tries again.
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

// accepted reports whether Kafka has accepted the offset of every partition in a commit.
func accepted(resp *kmsg.OffsetCommitResponse) bool {
	for _, t := range resp.Topics {
		if slices.ContainsFunc(t.Partitions, func(p kmsg.OffsetCommitResponseTopicPartition) bool { return p.ErrorCode != 0 }) {
			return false
		}
	}
	return true
}

// revoked is called by the Kafka client when this server loses partitions. It commits their offsets, and has the
// outboxes drop their waiting notices. The server that gets the partitions delivers those.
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
