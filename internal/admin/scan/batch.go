package scan

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/core/topic"
)

// The result of a read is used for minReuse, or up to maxReuse if reading is slow.
const minReuse, maxReuse = 5 * time.Second, time.Minute

// reuseFactor keeps a batch from spending more than a tenth of its time on reading something again.
const reuseFactor = 10

// SharedReads keeps the results of recent reads. The zero value is ready for concurrent use.
type SharedReads struct {
	byKey sync.Map // of *sharedRead
}

// sharedRead is one kind of read that the requests of batches share, such as that of the states of a shard.
type sharedRead struct {
	busy   chan struct{} // contains a token during a look-up or a read
	latest atomic.Pointer[readResult]
	expiry *time.Timer
}

// readResult is the result of a shared read, with the time at which that began.
type readResult struct {
	value any
	began time.Time
}

// Batch connects the requests of one command.
type Batch struct {
	began time.Time
	reads *SharedReads
}

// NewBatch returns a batch that begins now, with which the requests of one command share their reads of Kafka.
func NewBatch() *Batch { return new(SharedReads).JoinBatch(0) }

// JoinBatch returns the batch for one request to a server, whose client has begun its batch that long
// ago. The request may use the reads of other requests that began since then.
func (s *SharedReads) JoinBatch(age time.Duration) *Batch {
	return &Batch{began: time.Now().Add(-age), reads: s}
}

// Age returns how long ago the batch began. A client sends that to the server
// with each request, so that their clocks need not agree.
func (b *Batch) Age() time.Duration { return time.Since(b.began) }

// ShareRead returns the result of read, or in a batch that of a recent read with the same key. The result must not
// be changed, and must not depend on the principal or decide its rights. b may be nil.
//
// A batch takes turns among similar reads, such as one for each shard. In an overload, the first result
// would expire before the last is there, so it is kept for reuseFactor times as long as all of them take.
func ShareRead[T any](ctx context.Context, b *Batch, key string, similar int, read func(context.Context) (T, error)) (value T, err error) {
	if b == nil {
		return read(ctx)
	}
	entry, _ := b.reads.byKey.LoadOrStore(key, &sharedRead{busy: make(chan struct{}, 1)})
	shared, _ := entry.(*sharedRead)
	select {
	case shared.busy <- struct{}{}:
		defer func() { <-shared.busy }()
	case <-ctx.Done():
		return value, ctx.Err()
	}
	if latest := shared.latest.Load(); latest != nil && !latest.began.Before(b.began) {
		value, _ = latest.value.(T)
		return value, nil
	}
	began := time.Now()
	value, err = read(ctx)
	if err == nil {
		reuse := reuseFactor * time.Duration(similar) * time.Since(began)
		shared.keep(&readResult{value, began}, min(max(reuse, minReuse), maxReuse))
	}
	return value, err
}

// keep stores the result of a read for other requests, and frees it after reuse has passed. The caller must hold busy.
func (s *sharedRead) keep(result *readResult, reuse time.Duration) {
	if s.expiry != nil {
		s.expiry.Stop()
	}
	s.latest.Store(result)
	s.expiry = time.AfterFunc(reuse, func() { s.latest.Store(nil) })
}

// InBatch returns a copy of t whose reads about single jobs are shared with the other
// requests of a batch. With a nil batch, nothing is shared.
func (t *Topics) InBatch(b *Batch) *Topics {
	shared := *t
	shared.Batch = b
	return &shared
}

// ReadForJob calls read for the shard of one job, with a function that says which jobs are wanted. Alone, that is
// only this job. In a batch, it is all jobs of the shard, and the result serves the other requests too. what names
// the kind of records, and is part of the key under which it is shared.
func ReadForJob[T any](ctx context.Context, t *Topics, what, name string, read func(context.Context, *Topics, []int32, func(string) bool) (T, error)) (T, error) {
	shard, inBatch := []int32{topic.Partition(name, t.Shards)}, t.Batch != nil
	return ShareRead(ctx, t.Batch, fmt.Sprint(what, shard), int(t.Shards), func(ctx context.Context) (T, error) {
		return read(ctx, t, shard, func(other string) bool { return inBatch || other == name })
	})
}
