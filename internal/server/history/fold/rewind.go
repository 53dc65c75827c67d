package fold

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/ledger"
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
	err := w.Transaction(ctx, func(ctx context.Context) error {
		if err := w.Exec(ctx, "UPDATE offsets SET next = min(next, ?) WHERE topic = ? AND partition = ?", offset, name, partition); err != nil {
			return err
		}
		letters := fmt.Sprintf("%s/%d/", name, partition)
		if err := w.Exec(ctx, "DELETE FROM dead WHERE "+fromOffset("place"), letters, offset); err != nil {
			return err
		}
		if name != w.o.Names.Events() {
			return nil
		}
		return b.removeLostSkips(ctx, partition, offset)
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

func (b *batch) removeLostSkips(ctx context.Context, partition int32, offset int64) error {
	rows, err := b.w.FindRuns(ctx, "WHERE "+fromOffset("run"), fmt.Sprintf("~%d/", partition), offset)
	if err != nil {
		return err
	}
	for i := range rows {
		if err := b.retractSkip(ctx, &rows[i]); err != nil {
			return err
		}
	}
	if err := b.writeCounts(ctx); err != nil {
		return err
	}
	if err := b.w.WriteSummaries(ctx); err != nil {
		return err
	}
	return b.w.noteCounted(ctx, b.w.o.Names.Events())
}

// retractSkip removes a range of skipped due times, and subtracts it from all counts.
func (b *batch) retractSkip(ctx context.Context, r *RunRef) error {
	var s ledger.Skip
	if _, err := b.w.First(ctx, "SELECT name FROM jobs WHERE id = ?", []any{r.Job}, &s.Job); err != nil {
		return err
	}
	if err := b.w.packer.UnpackSkip(r.body, &s); err != nil {
		return err
	}
	summary, err := b.w.DirtySummary(ctx, r.Job)
	if err != nil {
		return err
	}
	summary.Skips--
	b.counts.skip(r.Job, r.cluster, r.Due, -int64(max(s.Count, 1)))
	b.counts.days.AddSkip(&s, r.cluster, -1)
	return b.w.Exec(ctx, "DELETE FROM runs WHERE id = ?", r.Id)
}

// NoteUnreadEvents records that Kafka has deleted events since the file was last written.
func (w *Writer) NoteUnreadEvents(ctx context.Context) error {
	return w.noteGap(ctx, "", w.members.LastHeartbeat(), w.o.Now(), model.GapUnread)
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
	err := w.Transaction(ctx, func(ctx context.Context) error {
		for name, id := range ids {
			if err := w.Exec(ctx, "REPLACE INTO sums (name, n) VALUES (?, ?)", model.TopicIDPrefix+name, id); err != nil {
				return err
			}
		}
		for _, name := range restart {
			if err := w.Exec(ctx, "DELETE FROM offsets WHERE topic = ?", name); err != nil {
				return err
			}
			if err := w.Exec(ctx, "DELETE FROM dead WHERE instr(place, ?) = 1", name+"/"); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("storing the IDs of topics: %w", err)
	}
	restarts := func(p topicPartition, _ int64) bool { return slices.Contains(restart, p.topic) }
	maps.DeleteFunc(w.offsets, restarts)
	maps.DeleteFunc(w.unwritten.offsets, restarts)
	return nil
}
