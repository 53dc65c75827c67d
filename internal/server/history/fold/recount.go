package fold

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// recountRows is how many rows of totals recount holds in memory.
const recountRows = 20_000

func (w *Writer) noteCounted() {
	w.Exec("REPLACE INTO sums (name, n) VALUES ('counted', ?)", w.Progress(w.o.Names.Events()))
}

// upgrade computes what an earlier release has left out, at the first upgrade and again after each rollback. It takes seconds
// for a million runs, so the first Fold does it and not Open: a server that does not listen yet would fail its liveness probe.
func (w *Writer) upgrade(ctx context.Context) error {
	if w.upgraded {
		return nil
	}
	err := w.Transaction(ctx, func() {
		w.updateTraits()
		if w.TotalsAreStale(w.o.Names) {
			w.recount()
		}
	})
	if err != nil {
		return fmt.Errorf("upgrading the history: %w", err)
	}
	w.upgraded = true
	return nil
}

// recount replaces the totals from the day before the last one that has any. Runs of that day may have been unfinished.
func (w *Writer) recount() {
	w.o.Log.Info("computing daily totals from the run history, which is only needed after an upgrade", "file", w.o.Path)
	last := w.Query("SELECT max(day) FROM totals WHERE day <= ?", model.DayOf(w.o.Now())).Int()
	firstDay := max(0, last-1)
	w.Exec("DELETE FROM totals WHERE day >= ?", firstDay)
	w.countRows(firstDay)
	w.noteUncounted(model.StartOfDay(firstDay))
	var body []byte
	for range w.Query("SELECT body FROM entries WHERE kind = ?", string(model.KindNotice)).Rows(&body) {
		w.noteDeadline(body)
	}
	w.noteCounted()
}

// countRows adds the runs and skips from a day on to the totals.
func (w *Writer) countRows(firstDay int64) {
	changes := model.DailyTotals{}
	flush := func() {
		changes.KeepDays(firstDay, math.MaxInt64)
		w.addTotals(changes)
		clear(changes)
	}
	for row := range w.RunRows("", "r.due >= ? OR r.count IS NOT NULL ORDER BY r.id", model.Micros(model.StartOfDay(firstDay))) {
		w.CountRow(changes, row)
		if len(changes) >= recountRows {
			flush()
		}
	}
	flush()
}

// noteUncounted stores gaps for the runs from a time on that were pruned before they could be counted. Earlier
// releases did not note which runs they pruned by age.
func (w *Writer) noteUncounted(from time.Time) {
	w.Exec(`INSERT OR IGNORE INTO gaps (job, first, last, reason)
		SELECT j.name, ?1, p.due, ?3 FROM pruned p JOIN jobs j ON j.id = p.job WHERE p.due >= ?1
		UNION ALL SELECT '', ?1, ?2, ?3 WHERE ?1 < ?2 AND EXISTS (SELECT 1 FROM definitions WHERE applied < ?2)`,
		model.Micros(from), model.Micros(w.o.Now().Add(-w.o.KeepFor)), model.GapUncounted)
}
