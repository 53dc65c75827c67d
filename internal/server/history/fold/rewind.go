package fold

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// Rewind makes the history read a partition again from an offset, because Kafka has lost the records from
// there on. It removes the dead letters and the ranges of skips that came from those, which the schedulers
// write again. Later events correct the runs.
func (w *Writer) Rewind(ctx context.Context, name string, partition int32, offset int64) error {
	if err := w.upgrade(ctx); err != nil {
		return err
	}

	p, b := topicPartition{name, partition}, w.newBatch()
	err := w.Transaction(ctx, func() {
		w.Exec("UPDATE offsets SET next = min(next, ?) WHERE topic = ? AND partition = ?", offset, name, partition)
		letters := fmt.Sprintf("%s/%d/", name, partition)
		w.Exec("DELETE FROM dead WHERE "+fromOffset("place"), letters, offset)
		if name == w.o.Names.Events() {
			b.removeLostSkips(partition, offset)
		}
	})
	if err != nil {
		return fmt.Errorf("moving the history back to offset %d of %s/%d: %w", offset, name, partition, err)
	}
	w.offsets[p] = offset
	delete(w.unwritten.offsets, p)
	return nil
}

// fromOffset returns the condition that a column has the prefix ?1, followed by a number of at least ?2.
func fromOffset(column string) string {
	return fmt.Sprintf("%[1]s > ?1 AND %[1]s < ?1 || ':' AND CAST(substr(%[1]s, length(?1) + 1) AS INTEGER) >= ?2", column)
}

func (b *batch) removeLostSkips(partition int32, offset int64) {
	for _, row := range slices.Collect(b.w.RunRows("runs_run", fromOffset("run"), fmt.Sprintf("~%d/", partition), offset)) {
		b.retractSkip(row)
	}
	b.writeCounts()
	b.w.noteCounted()
}

// retractSkip removes a range of skipped due times, and subtracts it from all counts.
func (b *batch) retractSkip(row model.Row) {
	b.w.DirtySummary(row.JobID).Skips--
	b.counts.skip(row.JobID, b.w.SkipOf(row), row.Cluster, -1)
	b.w.Exec("DELETE FROM runs WHERE id = ?", row.ID)
}

// NoteUnreadEvents records that Kafka has deleted events since the file was last written.
func (w *Writer) NoteUnreadEvents(ctx context.Context) error {
	return w.Do(ctx, func() { w.noteGap("", w.members.LastHeartbeat(), w.o.Now(), model.GapUnread) })
}

// FoldMissedTombstones folds a tombstone for keys of a topic whose own tombstones Kafka has removed
// before they were read. The offsets of the history stay as they are.
func (w *Writer) FoldMissedTombstones(ctx context.Context, name string, keys []string, now time.Time) error {
	b := w.newBatch()
	for _, key := range keys {
		p := topic.Partition(key, max(w.o.Shards, 1))
		tombstone := &model.Record{Topic: name, Partition: p, Offset: b.w.offsets[topicPartition{name, p}], At: now, Key: []byte(key)}
		if err := b.decode(tombstone); err != nil {
			return err
		}
	}
	if err := b.commit(ctx); err != nil {
		return fmt.Errorf("removing what was deleted from %s: %w", name, err)
	}
	return nil
}

// SetTopicIDs stores the IDs of topics. It forgets how far those in restart were read, and the dead
// letters that were in them, because those are identified by their offsets.
func (w *Writer) SetTopicIDs(ctx context.Context, ids model.TopicIDs, restart []string) error {
	err := w.Transaction(ctx, func() {
		for name, id := range ids {
			w.Exec("REPLACE INTO sums (name, n) VALUES (?, ?)", model.TopicIDPrefix+name, id)
		}
		for _, name := range restart {
			w.Exec("DELETE FROM offsets WHERE topic = ?", name)
			w.Exec("DELETE FROM dead WHERE instr(place, ?) = 1", name+"/")
		}
	})
	if err != nil {
		return fmt.Errorf("storing the IDs of topics: %w", err)
	}
	restarts := func(p topicPartition, _ int64) bool { return slices.Contains(restart, p.topic) }
	maps.DeleteFunc(w.offsets, restarts)
	maps.DeleteFunc(w.unwritten.offsets, restarts)
	return nil
}
