package fold

import (
	"context"
	"database/sql"
	"fmt"
	"math"
	"time"

	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// recountRows is how many rows of totals recount holds in memory.
const recountRows = 20_000

func (w *Writer) noteCounted(ctx context.Context, events string) error {
	return w.Exec(ctx, "REPLACE INTO sums (name, n) VALUES ('counted', "+model.EventsRead+")", events)
}

// upgrade computes what an earlier release has left out, at the first upgrade and again after each rollback. It takes seconds
// for a million runs, so the first Fold does it and not Open: a server that does not listen yet would fail its liveness probe.
func (w *Writer) upgrade(ctx context.Context) error {
	if w.upgraded {
		return nil
	}
	err := w.Transaction(ctx, func(ctx context.Context) error {
		if err := w.updateTraits(ctx); err != nil {
			return err
		}
		return w.recountIfStale(ctx)
	})
	if err != nil {
		return fmt.Errorf("upgrading the history: %w", err)
	}
	w.upgraded = true
	return nil
}

// recountIfStale computes the daily totals from the runs if an earlier release has folded events without them.
func (w *Writer) recountIfStale(ctx context.Context) error {
	events := w.o.Names.Events()
	var stale bool
	if _, err := w.First(ctx, model.TotalsAreStale, []any{events}, &stale); err != nil || !stale {
		return err
	}
	w.o.Log.Info("computing daily totals from the run history, which is only needed after an upgrade", "file", w.o.Path)
	if err := w.recount(ctx); err != nil {
		return err
	}
	return w.noteCounted(ctx, events)
}

// recount replaces the totals from the day before the last one that has any. Runs of that day may have been unfinished.
func (w *Writer) recount(ctx context.Context) error {
	var last sql.NullInt64
	if _, err := w.First(ctx, "SELECT max(day) FROM totals WHERE day <= ?", []any{model.DayOf(w.o.Now())}, &last); err != nil {
		return err
	}
	firstDay := max(0, last.Int64-1)
	if err := w.Exec(ctx, "DELETE FROM totals WHERE day >= ?", firstDay); err != nil {
		return err
	}
	if err := w.countRows(ctx, firstDay); err != nil {
		return err
	}
	if err := w.noteUncounted(ctx, model.StartOfDay(firstDay)); err != nil {
		return err
	}
	return w.Each(ctx, "SELECT body FROM entries WHERE kind = ?", []any{string(model.KindNotice)}, func(scan func(...any) error) error {
		var body []byte
		if err := scan(&body); err != nil {
			return err
		}
		return w.noteDeadline(ctx, body)
	})
}

// countRows adds the runs and skips from a day on to the totals.
func (w *Writer) countRows(ctx context.Context, firstDay int64) error {
	changes := model.DailyTotals{}
	flush := func() error {
		defer clear(changes)
		changes.KeepDays(firstDay, math.MaxInt64)
		return w.addTotals(ctx, changes)
	}
	err := w.Each(ctx, model.CountedRow+"WHERE r.due >= ? OR r.count IS NOT NULL", []any{model.Micros(model.StartOfDay(firstDay))}, func(scan func(...any) error) error {
		if err := w.packer.CountRow(changes, always, always, scan); err != nil || len(changes) < recountRows {
			return err
		}
		return flush()
	})
	if err != nil {
		return err
	}
	return flush()
}

// noteUncounted stores gaps for the runs from a time on that were pruned before they could be counted. Earlier
// releases did not note which runs they pruned by age.
func (w *Writer) noteUncounted(ctx context.Context, from time.Time) error {
	return w.Exec(ctx, `INSERT OR IGNORE INTO gaps (job, first, last, reason)
		SELECT j.name, ?1, p.due, ?3 FROM pruned p JOIN jobs j ON j.id = p.job WHERE p.due >= ?1
		UNION ALL SELECT '', ?1, ?2, ?3 WHERE ?1 < ?2 AND EXISTS (SELECT 1 FROM definitions WHERE applied < ?2)`,
		model.Micros(from), model.Micros(w.o.Now().Add(-w.o.KeepFor)), model.GapUncounted)
}

func always[T any](T) bool { return true }
