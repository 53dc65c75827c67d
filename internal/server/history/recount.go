package history

import (
	"context"
	"database/sql"
	"fmt"
	"math"
	"time"

	"github.com/belfry-cron/belfry/internal/core/ledger"
)

// eventsRead is the sum of the offsets of the events topic, which is ?1. The row "counted" of the table sums
// has its value when the daily totals were last written. They differ if a release without totals has used the file.
const eventsRead = "(SELECT coalesce(sum(next), 0) FROM offsets WHERE topic = ?1)"

// totalsAreStale is the query for whether they differ.
const totalsAreStale = "SELECT coalesce((SELECT n FROM sums WHERE name = 'counted'), 0) <> " + eventsRead

// recountRows is how many rows of totals recount holds in memory.
const recountRows = 20_000

func (w *writer) noteCounted(ctx context.Context, events string) error {
	return w.exec(ctx, "REPLACE INTO sums (name, n) VALUES ('counted', "+eventsRead+")", events)
}

// recountIfStale computes the daily totals from the runs if an earlier release has folded events without
// them. That happens at the first upgrade, and again after each rollback. It takes seconds for a million runs,
// so the first Fold does it and not Open: a server that does not listen yet would fail its liveness probe.
func (d *DB) recountIfStale(ctx context.Context) error {
	w, events := d.file.w, d.o.Names.Events()
	if w.totalsChecked {
		return nil
	}
	var stale bool
	_, err := w.first(ctx, totalsAreStale, []any{events}, &stale)
	if err != nil || !stale {
		w.totalsChecked = err == nil
		return err
	}
	d.o.Log.Info("computing daily totals from the run history, which is only needed after an upgrade", "file", d.o.Path)
	err = w.within(ctx, func(ctx context.Context) error {
		if err := d.recount(ctx, w); err != nil {
			return err
		}
		return w.noteCounted(ctx, events)
	})
	if err != nil {
		return fmt.Errorf("computing the daily totals: %w", err)
	}
	return nil
}

// recount replaces the totals from the day before the last one that has any. Runs of that day may have been unfinished.
func (d *DB) recount(ctx context.Context, w *writer) error {
	var last sql.NullInt64
	if _, err := w.first(ctx, "SELECT max(day) FROM totals WHERE day <= ?", []any{dayOf(d.now())}, &last); err != nil {
		return err
	}
	firstDay := max(0, last.Int64-1)
	if err := w.exec(ctx, "DELETE FROM totals WHERE day >= ?", firstDay); err != nil {
		return err
	}
	if err := d.countRows(ctx, w, firstDay); err != nil {
		return err
	}
	if err := d.noteUncounted(ctx, w, startOfDay(firstDay)); err != nil {
		return err
	}
	return w.each(ctx, "SELECT body FROM entries WHERE kind = ?", []any{string(KindNotice)}, func(scan func(...any) error) error {
		var body []byte
		if err := scan(&body); err != nil {
			return err
		}
		return w.noteDeadline(ctx, body)
	})
}

// countRows adds the runs and skips from a day on to the totals.
func (d *DB) countRows(ctx context.Context, w *writer, firstDay int64) error {
	changes := dailyTotals{}
	flush := func() error {
		defer clear(changes)
		changes.keepDays(firstDay, math.MaxInt64)
		return w.addTotals(ctx, changes)
	}
	err := w.each(ctx, countedRow+"WHERE r.due >= ? OR r.count IS NOT NULL", []any{micros(startOfDay(firstDay))}, func(scan func(...any) error) error {
		if err := d.countRow(changes, nil, scan); err != nil || len(changes) < recountRows {
			return err
		}
		return flush()
	})
	if err != nil {
		return err
	}
	return flush()
}

// countedRow is the beginning of a query for countRow.
const countedRow = "SELECT j.name, r.run, r.cluster, r.count IS NOT NULL, r.body FROM runs r CROSS JOIN jobs j ON j.id = r.job "

// countRow adds a row of the table runs to totals, if it is visible.
func (d *DB) countRow(into dailyTotals, v *Visibility, scan func(...any) error) error {
	var r ledger.Run
	var id any
	var isSkip bool
	var body sql.RawBytes
	if err := scan(&r.Job, &id, &r.Cluster, &isSkip, &body); err != nil {
		return err
	}
	if isSkip {
		s := ledger.Skip{Job: r.Job}
		err := d.packer.unpackSkip(body, &s)
		if err == nil && v.Skip(&s) {
			into.addSkip(&s, r.Cluster, 1)
		}
		return err
	}
	r.ID = keyFrom(id).id()
	err := d.packer.unpack(body, &r)
	if err == nil && v.Run(&r) {
		c := columnsOf(&r)
		into.addRun(&r, &c, 1)
	}
	return err
}

// keepDays removes the days before first and after last.
func (d dailyTotals) keepDays(first, last int64) {
	for k := range d {
		if k.day < first || k.day > last {
			delete(d, k)
		}
	}
}

// noteUncounted stores gaps for the runs from a time on that were pruned before they could be counted. Earlier
// releases did not note which runs they pruned by age.
func (d *DB) noteUncounted(ctx context.Context, w *writer, from time.Time) error {
	return w.exec(ctx, `INSERT OR IGNORE INTO gaps (job, first, last, reason)
		SELECT j.name, ?1, p.due, ?3 FROM pruned p JOIN jobs j ON j.id = p.job WHERE p.due >= ?1
		UNION ALL SELECT '', ?1, ?2, ?3 WHERE ?1 < ?2 AND EXISTS (SELECT 1 FROM definitions WHERE applied < ?2)`,
		micros(from), micros(d.now().Add(-d.o.KeepFor)), gapUncounted)
}
