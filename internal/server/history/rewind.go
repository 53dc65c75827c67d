package history

import (
	"context"
	"fmt"

	"github.com/belfry-cron/belfry/internal/core/ledger"
)

// Rewind makes the history read a partition again from an offset, because Kafka has lost the records from
// there on. It removes the dead letters and the ranges of skips that came from those, which the schedulers
// write again. Later events correct the runs.
func (d *DB) Rewind(ctx context.Context, name string, partition int32, offset int64) error {
	d.folding.Lock()
	defer d.folding.Unlock()
	d.using.RLock()
	defer d.using.RUnlock()
	if d.file == nil {
		return ErrClosed
	}
	if err := d.recountIfStale(ctx); err != nil {
		return err
	}

	if name == d.o.Names.Jobs() {
		d.file.visibilities.rewound.Store(true)
	}
	w, p, b := d.file.w, topicPartition{name, partition}, d.newBatch()
	err := w.within(ctx, func(ctx context.Context) error {
		if err := w.exec(ctx, "UPDATE offsets SET next = min(next, ?) WHERE topic = ? AND partition = ?", offset, name, partition); err != nil {
			return err
		}
		letters := fmt.Sprintf("%s/%d/", name, partition)
		if err := w.exec(ctx, "DELETE FROM dead WHERE "+fromOffset("place"), letters, offset); err != nil {
			return err
		}
		if name != d.o.Names.Events() {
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
	rows, err := rowsToRemove(ctx, b.w, removedRow+"WHERE "+fromOffset("run"), fmt.Sprintf("~%d/", partition), offset)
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
	if err := b.w.writeSummaries(ctx); err != nil {
		return err
	}
	return b.w.noteCounted(ctx, b.d.o.Names.Events())
}

// retractSkip removes a range of skipped due times, and subtracts it from all counts.
func (b *batch) retractSkip(ctx context.Context, r *removed) error {
	var s ledger.Skip
	if _, err := b.w.first(ctx, "SELECT name FROM jobs WHERE id = ?", []any{r.job}, &s.Job); err != nil {
		return err
	}
	if err := b.d.packer.unpackSkip(r.body, &s); err != nil {
		return err
	}
	summary, err := b.w.dirtySummary(ctx, r.job)
	if err != nil {
		return err
	}
	summary.skips--
	b.counts.skip(r.job, r.cluster, r.due, -int64(max(s.Count, 1)))
	b.counts.days.addSkip(&s, r.cluster, -1)
	return b.w.exec(ctx, "DELETE FROM runs WHERE id = ?", r.id)
}
