package history

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// stripRuns is the number of runs in a strip.
	stripRuns = 30
	// tailRuns is the number of runs of a job whose output is kept regardless
	// of their result.
	tailRuns = 20
)

// summary is the condition of a job, derived from its rows and its definition. It
// does not depend on the order in which the rows were added.
type summary struct {
	strip                []StripRun // newest first
	running, queued      int64
	ended, skips         int64
	lastSuccess, lastEnd int64 // 0 if there is none
	newest               int64 // 0 if there is none
	oldest               int64 // 0 if there is none
	overdue              int64 // 0 means never
	stale                staleness
	waitsMayHaveChanged  bool
	// marked has the ends of the runs that are marked as succeeded. It is nil until the job seems to fail.
	marked map[run.ID]int64
	// latest is the result that ended last, apart from successful repetitions. It is zero if it cannot matter.
	latest jobstate.Summary
}

// staleness says which values must be read from the rows again, because they
// cannot be derived from the change.
type staleness struct{ strip, lastSuccess, lastEnd bool }

// failures counts the jobstate.FailuresInRow of the strip.
func (s *summary) failures() int {
	results := make([]jobstate.Summary, 0, stripRuns+1)
	for _, r := range s.strip {
		if _, marked := s.marked[r.ID]; marked {
			r.State = run.StateSucceeded
		}
		// The strip is not in the order of the ends, so each success only counts for its due time.
		results = append(results, jobstate.Summary{Due: r.Due, State: r.State, Repeat: true})
	}
	if s.latest.Succeeded() {
		results = append(results, s.latest)
	}
	return len(jobstate.FailuresInRow(results))
}

// noteResult updates latest.
func (s *summary) noteResult(c *columns) {
	r := jobstate.Summary{State: c.state, EndedAt: instant(c.ended), Repeat: c.trigger.Repeats()}
	if _, marked := s.marked[c.key.id()]; marked {
		r.State = run.StateSucceeded
	}
	winsTie := r.EndedAt.Equal(s.latest.EndedAt) && r.Succeeded()
	later := r.EndedAt.After(s.latest.EndedAt) || winsTie
	if c.ended != 0 && r.ShowsPresentState() && later {
		s.latest = r
	}
}

// loadLatest reads latest if the job seems to fail, although a success may have come last.
func (w *writer) loadLatest(ctx context.Context, jobID int64, s *summary) error {
	mayHaveRecovered := s.lastSuccess == s.lastEnd || len(s.marked) > 0
	if !mayHaveRecovered || s.failures() == 0 {
		return nil
	}
	const query = `SELECT run, state, ended, trigger FROM runs WHERE job = ? AND begun = 1 AND ended IS NOT NULL
		AND state NOT IN (?, ?) AND NOT (state = 5 AND trigger IN (?, ?, ?)) ORDER BY ended DESC LIMIT ?`
	args := []any{
		jobID, stateColumn(run.StateSkipped), stateColumn(run.StateCancelled),
		string(run.TriggerRequeue), string(run.TriggerReplay), string(run.TriggerBackfill), stripRuns,
	}
	return w.each(ctx, query, args, func(scan func(...any) error) error {
		var c columns
		var id, state any
		err := scan(&id, &state, &c.ended, &c.trigger)
		c.key, c.state = keyFrom(id), stateOf(state)
		s.noteResult(&c)
		return err
	})
}

// loadMarks reads the marks of a job if they can matter and are not known.
func (w *writer) loadMarks(ctx context.Context, jobID int64, s *summary) error {
	if s.marked != nil || s.failures() == 0 {
		return nil
	}
	s.marked = map[run.ID]int64{}
	return w.each(ctx, `SELECT r.run, coalesce(r.ended, 0) FROM runs r CROSS JOIN settled m ON m.run = r.run AND m.how = ?
		WHERE r.job = ? AND r.begun = 1 AND +r.state <> 5`, []any{string(ledger.Marked), jobID}, func(scan func(...any) error) error {
		var id any
		var ended int64
		err := scan(&id, &ended)
		s.marked[keyFrom(id).id()] = ended
		return err
	})
}

// change handles a changed run. before is nil for a new run, and after for a
// removed one.
func (s *summary) change(before, after *columns) {
	if before != nil {
		s.count(before, -1)
		s.drop(before.key)
	}
	if after != nil {
		s.count(after, 1)
		s.insert(after)
	}
	s.lastEnd, s.stale.lastEnd = latest(s.lastEnd, s.stale.lastEnd, end(before), end(after))
	s.lastSuccess, s.stale.lastSuccess = latest(s.lastSuccess, s.stale.lastSuccess, success(before), success(after))
	if after != nil && !after.trigger.Manual() {
		s.newest = max(s.newest, after.due)
	}
}

func (s *summary) count(c *columns, by int64) {
	if c.child { // it can only make its job late
		s.waitsMayHaveChanged = s.waitsMayHaveChanged || c.waiting
		return
	}
	if c.ended != 0 {
		s.ended += by
	}
	if c.running() {
		s.running += by
	}
	if c.waiting {
		s.queued += by
		s.waitsMayHaveChanged = true
	}
}

// drop removes a run from the strip, and notes that an older one may have to
// replace it.
func (s *summary) drop(k key) {
	id := k.id()
	if i := slices.IndexFunc(s.strip, func(r StripRun) bool { return r.ID == id }); i >= 0 {
		s.stale.strip = s.stale.strip || len(s.strip) == stripRuns
		s.strip = slices.Delete(s.strip, i, i+1)
	}
}

// insert adds a run to the strip.
func (s *summary) insert(c *columns) {
	if !c.begun {
		return
	}
	r := c.strip()
	i, _ := slices.BinarySearchFunc(s.strip, r, newestFirst)
	if i == stripRuns {
		return
	}
	if s.stale.strip && i == len(s.strip) {
		return // read from the rows later
	}
	s.strip = slices.Insert(s.strip, i, r)
	if len(s.strip) > stripRuns {
		s.strip = s.strip[:stripRuns]
	}
	if len(s.strip) == stripRuns && s.stale.strip {
		// The dropped run was added again, so no older run is missing.
		s.stale.strip = false
	}
}

func newestFirst(a, b StripRun) int {
	if c := b.Due.Compare(a.Due); c != 0 {
		return c
	}
	return keyOf(b.ID).compare(keyOf(a.ID))
}

func end(c *columns) int64 {
	if c == nil || !c.begun || classOf(c.state) == classSkipped || c.state == run.StateCancelled {
		return 0
	}
	return c.ended
}

func success(c *columns) int64 {
	if c == nil || !c.begun || c.state != run.StateSucceeded {
		return 0
	}
	return c.ended
}

// latest updates the latest of several values after one of them changed. It
// returns false if the rows must be read.
func latest(known int64, stale bool, before, after int64) (int64, bool) {
	if before != 0 && before == known && after < before {
		return max(known, after), true
	}
	return max(known, after), stale
}

// dirtySummary returns the summary of a job for changing it. It is written at the end of
// the transaction.
func (w *writer) dirtySummary(ctx context.Context, jobID int64) (*summary, error) {
	s, err := w.loadSummary(ctx, jobID)
	if err == nil {
		w.changed[jobID] = s
	}
	return s, err
}

// writeSummaries writes the state of all changed jobs.
func (w *writer) writeSummaries(ctx context.Context) error {
	for id, s := range w.changed {
		if err := w.saveSummary(ctx, id, s); err != nil {
			return err
		}
	}
	clear(w.changed)
	return nil
}

// loadSummary returns the cached summary of a job without marking it dirty.
func (w *writer) loadSummary(ctx context.Context, jobID int64) (*summary, error) {
	if s := w.summaries[jobID]; s != nil {
		return s, nil
	}
	s := &summary{}
	var strip []byte
	var lastSuccess, lastEnd, newest, oldest, overdue sql.NullInt64
	known, err := w.first(ctx,
		"SELECT strip, running, queued, ended, skips, last_success, last_end, newest, oldest, overdue FROM stands WHERE job = ?",
		[]any{jobID}, &strip, &s.running, &s.queued, &s.ended, &s.skips, &lastSuccess, &lastEnd, &newest, &oldest, &overdue)
	if err == nil && known {
		s.strip, err = unpackStrip(strip)
	}
	if err != nil {
		return nil, fmt.Errorf("reading the state of a job: %w", err)
	}
	s.lastSuccess, s.lastEnd, s.newest = lastSuccess.Int64, lastEnd.Int64, newest.Int64
	s.oldest, s.overdue = oldest.Int64, overdue.Int64
	w.summaries[jobID] = s
	return s, nil
}

// saveSummary reads stale values from the rows and writes the state of a job.
func (w *writer) saveSummary(ctx context.Context, jobID int64, s *summary) error {
	if err := w.refresh(ctx, jobID, s); err != nil {
		return fmt.Errorf("computing the state of a job: %w", err)
	}
	return w.exec(ctx, `REPLACE INTO stands
		(job, strip, failures, running, queued, ended, skips, last_success, last_end, newest, oldest, overdue)
		VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
		jobID, packStrip(s.strip), s.failures(), s.running, s.queued, s.ended, s.skips,
		or0(s.lastSuccess, s.lastSuccess != 0), or0(s.lastEnd, s.lastEnd != 0), or0(s.newest, s.newest != 0),
		or0(s.oldest, s.oldest != 0), or0(s.overdue, s.overdue != 0))
}

func (w *writer) refresh(ctx context.Context, jobID int64, s *summary) error {
	if s.stale.strip {
		if err := w.stripOf(ctx, jobID, s); err != nil {
			return err
		}
	}
	if s.stale.lastSuccess {
		if err := w.latestEnd(ctx, jobID, &s.lastSuccess, "=", run.StateSucceeded); err != nil {
			return err
		}
	}
	if s.stale.lastEnd {
		if err := w.latestEnd(ctx, jobID, &s.lastEnd, "<>", run.StateSkipped, run.StateCancelled); err != nil {
			return err
		}
	}
	s.stale = staleness{}
	if s.waitsMayHaveChanged {
		s.waitsMayHaveChanged, s.oldest = false, 0
		if s.queued+s.running > 0 {
			var oldest sql.NullInt64
			if _, err := w.first(ctx, "SELECT min(waits) FROM runs WHERE job = ? AND waits IS NOT NULL", []any{jobID}, &oldest); err != nil {
				return err
			}
			s.oldest = oldest.Int64
		}
	}
	plan, err := w.plan(ctx, jobID)
	if err != nil {
		return err
	}
	s.overdue = plan.overdue(s.newest)
	s.latest = jobstate.Summary{}
	return cmp.Or(w.loadMarks(ctx, jobID, s), w.loadLatest(ctx, jobID, s))
}

// stripOf reads the strip from the rows.
func (w *writer) stripOf(ctx context.Context, jobID int64, s *summary) error {
	s.strip = s.strip[:0]
	return w.each(ctx, `SELECT run, due, state, duration, lateness FROM runs
		WHERE job = ? AND begun = 1 ORDER BY due DESC, run DESC LIMIT ?`, []any{jobID, stripRuns},
		func(scan func(...any) error) error {
			var id, state any
			var due int64
			var duration, lateness sql.NullInt64
			if err := scan(&id, &due, &state, &duration, &lateness); err != nil {
				return err
			}
			s.strip = append(s.strip, StripRun{
				ID: keyFrom(id).id(), Due: instant(due), State: stateOf(state),
				Duration: time.Duration(duration.Int64) * time.Microsecond, Lateness: time.Duration(lateness.Int64) * time.Microsecond,
			})
			return nil
		})
}

// latestEnd reads the latest end of the runs whose state compares to each of
// states.
func (w *writer) latestEnd(ctx context.Context, jobID int64, into *int64, compares string, states ...run.State) error {
	query, args := "SELECT max(ended) FROM runs WHERE job = ? AND count IS NULL AND begun = 1", []any{jobID}
	for _, state := range states {
		query, args = query+" AND state "+compares+" ?", append(args, stateColumn(state))
	}
	var at sql.NullInt64
	_, err := w.first(ctx, query, args, &at)
	*into = at.Int64
	return err
}

// among reports whether a run is among the last n of its job, or is the child of one on a host.
func (s *summary) among(id run.ID, host string, n int) bool {
	return slices.ContainsFunc(s.strip[:min(len(s.strip), n)], func(r StripRun) bool { return r.ID == id || host != "" && run.ChildID(r.ID, host) == id })
}
