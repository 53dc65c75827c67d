package fold

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// loadLatest reads latest if the job seems to fail, although a success may have come last.
func (w *Writer) loadLatest(ctx context.Context, jobID int64, s *model.Summary) error {
	mayHaveRecovered := s.LastSuccess == s.LastEnd || len(s.Marked) > 0
	if !mayHaveRecovered || s.Failures() == 0 {
		return nil
	}
	const query = `SELECT run, state, ended, trigger FROM runs WHERE job = ? AND begun = 1 AND ended IS NOT NULL
		AND state NOT IN (?, ?) AND NOT (state = 5 AND trigger IN (?, ?, ?)) ORDER BY ended DESC LIMIT ?`
	args := []any{
		jobID, model.StateColumn(run.StateSkipped), model.StateColumn(run.StateCancelled),
		string(run.TriggerRequeue), string(run.TriggerReplay), string(run.TriggerBackfill), model.StripRuns,
	}
	return w.Each(ctx, query, args, func(scan func(...any) error) error {
		var c model.Columns
		var id, state any
		err := scan(&id, &state, &c.Ended, &c.Trigger)
		c.Key, c.State = model.KeyFrom(id), model.StateOf(state)
		s.NoteResult(&c)
		return err
	})
}

// loadMarks reads the marks of a job if they can matter and are not known.
func (w *Writer) loadMarks(ctx context.Context, jobID int64, s *model.Summary) error {
	if s.Marked != nil || s.Failures() == 0 {
		return nil
	}
	s.Marked = map[run.ID]int64{}
	return w.Each(ctx, `SELECT r.run, coalesce(r.ended, 0) FROM runs r CROSS JOIN settled m ON m.run = r.run AND m.how = ?
		WHERE r.job = ? AND r.begun = 1 AND +r.state <> 5`, []any{string(ledger.Marked), jobID}, func(scan func(...any) error) error {
		var id any
		var ended int64
		err := scan(&id, &ended)
		s.Marked[model.KeyFrom(id).ID()] = ended
		return err
	})
}

// DirtySummary returns the summary of a job for changing it. It is written at the end of
// the transaction.
func (w *Writer) DirtySummary(ctx context.Context, jobID int64) (*model.Summary, error) {
	s, err := w.LoadSummary(ctx, jobID)
	if err == nil {
		w.changed[jobID] = s
	}
	return s, err
}

// WriteSummaries writes the state of all changed jobs.
func (w *Writer) WriteSummaries(ctx context.Context) error {
	for id, s := range w.changed {
		if err := w.saveSummary(ctx, id, s); err != nil {
			return err
		}
	}
	clear(w.changed)
	return nil
}

// LoadSummary returns the cached summary of a job without marking it dirty.
func (w *Writer) LoadSummary(ctx context.Context, jobID int64) (*model.Summary, error) {
	if s := w.summaries[jobID]; s != nil {
		return s, nil
	}
	s := &model.Summary{}
	var strip []byte
	var lastSuccess, lastEnd, newest, oldest, overdue sql.NullInt64
	known, err := w.First(ctx,
		"SELECT strip, running, queued, ended, skips, last_success, last_end, newest, oldest, overdue FROM stands WHERE job = ?",
		[]any{jobID}, &strip, &s.Running, &s.Queued, &s.Ended, &s.Skips, &lastSuccess, &lastEnd, &newest, &oldest, &overdue)
	if err == nil && known {
		s.Strip, err = model.UnpackStrip(strip)
	}
	if err != nil {
		return nil, fmt.Errorf("reading the state of a job: %w", err)
	}
	s.LastSuccess, s.LastEnd, s.Newest = lastSuccess.Int64, lastEnd.Int64, newest.Int64
	s.Oldest, s.Overdue = oldest.Int64, overdue.Int64
	w.summaries[jobID] = s
	return s, nil
}

// saveSummary reads stale values from the rows and writes the state of a job.
func (w *Writer) saveSummary(ctx context.Context, jobID int64, s *model.Summary) error {
	if err := w.refresh(ctx, jobID, s); err != nil {
		return fmt.Errorf("computing the state of a job: %w", err)
	}
	return w.Exec(ctx, `REPLACE INTO stands
		(job, strip, failures, running, queued, ended, skips, last_success, last_end, newest, oldest, overdue)
		VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
		jobID, model.PackStrip(s.Strip), s.Failures(), s.Running, s.Queued, s.Ended, s.Skips,
		model.Nullable(s.LastSuccess, s.LastSuccess != 0), model.Nullable(s.LastEnd, s.LastEnd != 0), model.Nullable(s.Newest, s.Newest != 0),
		model.Nullable(s.Oldest, s.Oldest != 0), model.Nullable(s.Overdue, s.Overdue != 0))
}

func (w *Writer) refresh(ctx context.Context, jobID int64, s *model.Summary) error {
	if s.Stale.Strip {
		if err := w.stripOf(ctx, jobID, s); err != nil {
			return err
		}
	}
	if s.Stale.LastSuccess {
		if err := w.latestEnd(ctx, jobID, &s.LastSuccess, "=", run.StateSucceeded); err != nil {
			return err
		}
	}
	if s.Stale.LastEnd {
		if err := w.latestEnd(ctx, jobID, &s.LastEnd, "<>", run.StateSkipped, run.StateCancelled); err != nil {
			return err
		}
	}
	s.Stale = model.Staleness{}
	if s.WaitsMayHaveChanged {
		s.WaitsMayHaveChanged, s.Oldest = false, 0
		if s.Queued+s.Running > 0 {
			var oldest sql.NullInt64
			if _, err := w.First(ctx, "SELECT min(waits) FROM runs WHERE job = ? AND waits IS NOT NULL", []any{jobID}, &oldest); err != nil {
				return err
			}
			s.Oldest = oldest.Int64
		}
	}
	plan, err := w.plan(ctx, jobID)
	if err != nil {
		return err
	}
	s.Overdue = max(0, model.Micros(plan.DecideBy(model.Instant(s.Newest))))
	s.Latest = jobstate.Summary{}
	return cmp.Or(w.loadMarks(ctx, jobID, s), w.loadLatest(ctx, jobID, s))
}

// stripOf reads the strip from the rows.
func (w *Writer) stripOf(ctx context.Context, jobID int64, s *model.Summary) error {
	s.Strip = s.Strip[:0]
	return w.Each(ctx, `SELECT run, due, state, duration, lateness FROM runs
		WHERE job = ? AND begun = 1 ORDER BY due DESC, run DESC LIMIT ?`, []any{jobID, model.StripRuns},
		func(scan func(...any) error) error {
			var id, state any
			var due int64
			var duration, lateness sql.NullInt64
			if err := scan(&id, &due, &state, &duration, &lateness); err != nil {
				return err
			}
			s.Strip = append(s.Strip, model.StripRun{
				ID: model.KeyFrom(id).ID(), Due: model.Instant(due), State: model.StateOf(state),
				Duration: time.Duration(duration.Int64) * time.Microsecond, Lateness: time.Duration(lateness.Int64) * time.Microsecond,
			})
			return nil
		})
}

// latestEnd reads the latest end of the runs whose state compares to each of
// states.
func (w *Writer) latestEnd(ctx context.Context, jobID int64, into *int64, compares string, states ...run.State) error {
	query, args := "SELECT max(ended) FROM runs WHERE job = ? AND count IS NULL AND begun = 1", []any{jobID}
	for _, state := range states {
		query, args = query+" AND state "+compares+" ?", append(args, model.StateColumn(state))
	}
	var at sql.NullInt64
	_, err := w.First(ctx, query, args, &at)
	*into = at.Int64
	return err
}
