package timers

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

const (
	// maxCachedBytes bounds a Cache, and cachedOverhead is about what a timer takes there besides its record.
	maxCachedBytes, cachedOverhead = 256 << 20, 80
	// cacheIdle is how long the timers of a shard are kept after the last read. Kafka must keep tombstones for longer.
	cacheIdle = 10 * time.Minute
)

// errCacheFull means that the timers of a shard do not fit into the Cache, and must be read without it.
var errCacheFull = errors.New("the cache of timers is full")

// Cache keeps the timers of the shards whose keys are being read. Each read first fetches what was
// written since the last one, so it is as fresh as one without the cache. The zero value is empty.
type Cache struct {
	shards sync.Map // of *cachedShard, by number
	bytes  atomic.Int64
}

// cachedShard is a copy of a partition of timer-state, up to the offset next.
type cachedShard struct {
	cache *Cache

	// busy guards the fields below. Unlike with a mutex, a request can stop waiting for it while
	// another one waits for Kafka.
	busy    chan struct{}
	idle    *time.Timer
	client  *kgo.Client // nil while nothing is kept
	records map[string]string
	next    int64
	bytes   int64
	fullAt  time.Time
	// epochs has those of the jobs that existed when their partition of the jobs topic ended at jobsEnd.
	epochs  map[string]int64
	jobsEnd int64
}

// get returns one timer from the copy of its shard, after fetching what was written since the last read. The
// timer's story is empty if there is none. It returns errCacheFull if the shard does not fit.
func (c *Cache) get(ctx context.Context, t *scan.Topics, n timer.Name) (timer.Timer, error) {
	shard := topic.Partition(n.Job, t.Shards)
	entry, _ := c.shards.LoadOrStore(shard, &cachedShard{cache: c, busy: make(chan struct{}, 1)})
	s := entry.(*cachedShard)
	select {
	case s.busy <- struct{}{}:
		defer func() { <-s.busy }()
	case <-ctx.Done():
		return timer.Timer{}, ctx.Err()
	}
	first, err := s.epochOf(ctx, t, shard, n.Job)
	if err != nil {
		return timer.Timer{}, err
	}
	if err := s.catchUp(ctx, t, shard); err != nil {
		return timer.Timer{}, err
	}
	one, epoch, _ := timer.Decode(n.Key, s.records[n.RecordKey()]) // a missing one has no story
	if epoch < first {
		one.Story = nil
	}
	return one, nil
}

// epochOf returns the first epoch whose timers belong to the present job of that name, or a *jobs.NotFoundError. Older
// timers are those of a deleted job. The answer is kept until a definition in the shard changes.
func (s *cachedShard) epochOf(ctx context.Context, t *scan.Topics, shard int32, name string) (int64, error) {
	end, err := fetch.HighWatermark(ctx, t.Client, t.Names.Jobs(), shard)
	if end != s.jobsEnd || s.epochs == nil {
		s.epochs, s.jobsEnd = map[string]int64{}, end
	}
	if epoch, known := s.epochs[name]; known || err != nil {
		return epoch, err
	}
	st, err := timerState(ctx, t, name)
	if err == nil {
		s.epochs[name] = cmp.Or(st, &jobstate.TimerState{}).Epoch
	}
	return s.epochs[name], err
}

// catchUp reads the timers that were written to the shard since the last call, or all of them the first time. If the cache
// overflows, it drops the shard and returns errCacheFull for ten minutes. The caller must hold busy.
func (s *cachedShard) catchUp(ctx context.Context, t *scan.Topics, shard int32) error {
	if time.Since(s.fullAt) < cacheIdle {
		return errCacheFull
	}
	end, err := fetch.HighWatermark(ctx, t.Client, t.Names.TimerState(), shard)
	if err != nil {
		return err
	}
	if end < s.next { // the topic was created again
		s.clear()
	}
	if s.client == nil {
		if s.client, err = t.Kafka.Client(); err != nil {
			return err
		}
		s.records, s.next = map[string]string{}, fetch.FromStart
		s.idle = time.AfterFunc(cacheIdle, s.clearWhenFree)
	}
	if s.idle.Reset(cacheIdle); end == s.next {
		return nil
	}
	next, err := fetch.ReadRange(ctx, s.client, t.Names.TimerState(), fetch.Range{From: map[int32]int64{shard: s.next}}, s.keep)
	if s.next = max(s.next, next[shard]); errors.Is(err, errCacheFull) {
		s.fullAt = time.Now()
		s.clear()
	}
	return err
}

// keep stores a record of the topic timer-state under its key, or removes the key for a tombstone.
// It returns errCacheFull once all shards together exceed maxCachedBytes.
func (s *cachedShard) keep(r *kgo.Record) error {
	key, grown := string(r.Key), 0
	if old, ok := s.records[key]; ok {
		grown -= len(key) + len(old) + cachedOverhead
	}
	if delete(s.records, key); len(r.Value) > 0 {
		s.records[key] = string(r.Value)
		grown += len(key) + len(r.Value) + cachedOverhead
	}
	if s.bytes += int64(grown); s.cache.bytes.Add(int64(grown)) > maxCachedBytes {
		return errCacheFull
	}
	return nil
}

// clearWhenFree waits until no read uses the shard, and then drops its timers. It runs when
// the shard has been idle for a while, and when the cache is closed.
func (s *cachedShard) clearWhenFree() {
	s.busy <- struct{}{}
	defer func() { <-s.busy }()
	s.clear()
}

// clear drops the shard's timers, closes its connection, and gives its bytes back to the cache. The caller must hold busy.
func (s *cachedShard) clear() {
	if s.client != nil {
		s.idle.Stop()
		s.client.Close()
	}
	s.cache.bytes.Add(-s.bytes)
	s.client, s.records, s.next, s.bytes = nil, nil, 0, 0
}

// Close drops all cached timers, and closes the connections of their shards.
func (c *Cache) Close() {
	for _, entry := range c.shards.Range {
		entry.(*cachedShard).clearWhenFree()
	}
}
