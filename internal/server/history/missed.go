package history

import (
	"context"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// LastHeartbeat returns the time of the newest heartbeat that was folded, or zero if none is kept.
func (d *DB) LastHeartbeat() (at time.Time) {
	for _, m := range d.members.members() {
		if m.At.After(at) {
			at = m.At
		}
	}
	return at
}

// Keys returns the keys of the jobs and locks that exist according to the history, by their topic.
func (d *DB) Keys(ctx context.Context) (map[string]map[string]bool, error) {
	jobs, locks := map[string]bool{}, map[string]bool{}
	err := d.view(ctx, func(q *snapshot) error {
		const query = "SELECT name, false FROM jobs WHERE digest IS NOT NULL UNION ALL SELECT name, true FROM locks"
		return q.each(query, nil, func(scan func(...any) error) error {
			var name string
			var isLock bool
			err := scan(&name, &isLock)
			if isLock {
				locks[run.LockKey(name)] = true
			} else {
				jobs[name] = true
			}
			return err
		})
	})
	return map[string]map[string]bool{d.o.Names.Jobs(): jobs, d.o.Names.State(): locks}, err
}

// FoldMissedTombstones folds a tombstone for keys of a topic whose own tombstones Kafka has removed
// before they were read. The offsets of the history stay as they are.
func (d *DB) FoldMissedTombstones(ctx context.Context, name string, keys []string, now time.Time) error {
	d.folding.Lock()
	defer d.folding.Unlock()
	d.using.RLock()
	defer d.using.RUnlock()
	if d.file == nil {
		return ErrClosed
	}

	b := d.newBatch()
	for _, key := range keys {
		p := topic.Partition(key, max(d.o.Shards, 1))
		tombstone := &Record{Topic: name, Partition: p, Offset: b.w.offsets[topicPartition{name, p}], At: now, Key: []byte(key)}
		if err := b.decode(tombstone); err != nil {
			return err
		}
	}
	if err := b.commit(ctx); err != nil {
		return fmt.Errorf("removing what was deleted from %s: %w", name, err)
	}
	return nil
}
