package fold

import (
	"database/sql"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history/model"
	"github.com/belfry-cron/belfry/internal/server/history/schema"
)

// begunRuns yields the columns that a summary needs of a job's begun runs, in an order.
func (w *Writer) begunRuns(jobID int64, order string) iter.Seq[*model.Columns] {
	query := `SELECT run, due, state, trigger, coalesce(ended, 0), coalesce(duration, 0) * 1000, coalesce(lateness, 0) * 1000
		FROM runs WHERE job = ? AND begun = 1 ORDER BY ` + order
	return func(yield func(*model.Columns) bool) {
		c := &model.Columns{Begun: true}
		var state any
		for range w.Query(query, jobID).Rows(&c.Key, &c.Due, &state, &c.Trigger, &c.Ended, &c.Duration, &c.Lateness) {
			c.State = model.StateOf(state)
			if !yield(c) {
				return
			}
		}
	}
}

// latestEnd returns the latest end that endOf gives for a run of the job, or 0.
func (w *Writer) latestEnd(jobID int64, endOf func(*model.Columns) int64) int64 {
	for c := range w.begunRuns(jobID, "ended DESC") {
		if end := endOf(c); end != 0 {
			return end
		}
	}
	return 0
}

// loadLatest reads Latest if the job seems to fail, although a success may have come last.
func (w *Writer) loadLatest(jobID int64, s *model.Summary) {
	mayHaveRecovered := s.LastSuccess == s.LastEnd || len(s.Marked) > 0
	if !mayHaveRecovered || s.Failures() == 0 {
		return
	}
	for c := range w.begunRuns(jobID, "ended DESC") {
		if c.Ended < model.Micros(s.Latest.EndedAt) {
			return
		}
		if model.EndOf(c) != 0 {
			s.NoteResult(c)
		}
	}
}

// loadMarks reads the marks of a job if they can matter and are not known.
func (w *Writer) loadMarks(jobID int64, s *model.Summary) {
	if s.Marked != nil || s.Failures() == 0 {
		return
	}
	s.Marked = map[run.ID]bool{}
	const query = "SELECT r.run FROM runs r CROSS JOIN settled m ON m.run = r.run AND m.how = ? WHERE r.job = ? AND r.begun = 1 AND +r.state <> 5"
	for _, key := range schema.Column[model.Key](w.Query(query, string(ledger.Marked), jobID)) {
		s.Marked[key.ID()] = true
	}
}

// DirtySummary returns the summary of a job for changing it. It is written at the end of
// the transaction.
func (w *Writer) DirtySummary(jobID int64) *model.Summary {
	s := w.LoadSummary(jobID)
	w.changed[jobID] = s
	return s
}

// writeSummaries writes the state of all changed jobs.
func (w *Writer) writeSummaries() {
	for _, id := range slices.Sorted(maps.Keys(w.changed)) {
		s := w.changed[id]
		w.refresh(id, s)
		decideBy := w.plan(id).DecideBy(model.Instant(s.Newest))
		w.Exec(`REPLACE INTO stands
			(job, strip, failures, running, queued, ended, skips, last_success, last_end, newest, oldest, overdue)
			VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
			id, model.PackStrip(s.Strip), s.Failures(), s.Running, s.Queued, s.Ended, s.Skips,
			model.NullIfZero(s.LastSuccess), model.NullIfZero(s.LastEnd), model.NullIfZero(s.Newest),
			model.NullIfZero(s.Oldest), model.Nullable(model.Micros(decideBy), !decideBy.IsZero()))
	}
	clear(w.changed)
}

// LoadSummary returns the cached summary of a job without marking it dirty.
func (w *Writer) LoadSummary(jobID int64) *model.Summary {
	if s := w.summaries[jobID]; s != nil {
		return s
	}
	s := &model.Summary{}
	var strip []byte
	var lastSuccess, lastEnd, newest, oldest sql.NullInt64
	known := w.Query("SELECT strip, running, queued, ended, skips, last_success, last_end, newest, oldest FROM stands WHERE job = ?", jobID).
		First(&strip, &s.Running, &s.Queued, &s.Ended, &s.Skips, &lastSuccess, &lastEnd, &newest, &oldest)
	if known {
		s.Strip = w.StripOf(strip)
	}
	s.LastSuccess, s.LastEnd = lastSuccess.Int64, lastEnd.Int64
	s.Newest, s.Oldest = newest.Int64, oldest.Int64
	w.summaries[jobID] = s
	return s
}

// refresh reads the stale values of a summary from the rows.
func (w *Writer) refresh(jobID int64, s *model.Summary) {
	if s.Stale.Strip {
		s.Strip = s.Strip[:0]
		for c := range w.begunRuns(jobID, fmt.Sprint("due DESC, run DESC LIMIT ", model.StripRuns)) {
			s.Strip = append(s.Strip, c.Strip())
		}
	}
	if s.Stale.LastSuccess {
		s.LastSuccess = w.latestEnd(jobID, model.SuccessOf)
	}
	if s.Stale.LastEnd {
		s.LastEnd = w.latestEnd(jobID, model.EndOf)
	}
	s.Stale = model.Staleness{}
	if s.WaitsMayHaveChanged {
		s.WaitsMayHaveChanged, s.Oldest = false, 0
		if s.Queued+s.Running > 0 {
			s.Oldest = w.Query("SELECT min(waits) FROM runs INDEXED BY runs_waits WHERE job = ? AND waits IS NOT NULL", jobID).Int()
		}
	}
	s.Latest = jobstate.Summary{}
	w.loadMarks(jobID, s)
	w.loadLatest(jobID, s)
}
