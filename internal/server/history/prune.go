package history

import (
	"context"
	"fmt"
	"math"
	"path/filepath"
	"time"

	"github.com/belfry-cron/belfry/internal/clock"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

const (
	// pruneRows is the maximum number of rows in one step.
	pruneRows = 200
	// pruneEvery is the pause between rounds of steps.
	pruneEvery = time.Minute
)

// pruning is the progress of a round.
type pruning struct {
	stage int
	old   removed // the last row checked by its age
	tail  int64   // the last row checked
	job   int64   // the next job whose counts are checked
	next  time.Time
}

// Prune removes what exceeds the limits at now. Each call is a step of a few
// milliseconds and reports whether there is more to do. The goroutine that
// folds must call it between batches. After ErrRebuilt, continue from Offsets.
// After another error the round goes on with its next stage, which may free the
// space that this one lacked.
func (d *DB) Prune(ctx context.Context, now time.Time) (more bool, err error) {
	d.folding.Lock()
	defer d.folding.Unlock()
	p := &d.pruning
	clockWentBack := p.next.Sub(now) > pruneEvery
	if p.stage == 0 && now.Before(p.next) && !clockWentBack {
		return false, nil
	}
	d.using.RLock()
	more, err = d.pruneStep(ctx, now)
	d.using.RUnlock()
	switch {
	case isDamage(err):
		return false, d.Rebuild(ctx, err)
	case err != nil:
		err = fmt.Errorf("pruning history: %w", err)
	case more:
		return true, nil
	}
	if p.stage++; p.stage < len(d.stages()) {
		return true, err
	}
	*p = pruning{next: now.Add(pruneEvery)}
	return false, err
}

// OpenRetention returns the clock whose time Prune should get. Call it before anything is folded.
func (d *DB) OpenRetention() *clock.Retention {
	return clock.OpenRetention(filepath.Join(filepath.Dir(d.o.Path), "retention-clock"), d.LastHeartbeat())
}

// stages returns the stages of a round. Each call does one step and reports
// whether the stage needs another.
func (d *DB) stages() []func(ctx context.Context, w *writer, now time.Time) (bool, error) {
	return []func(context.Context, *writer, time.Time) (bool, error){
		d.pruneOld, d.pruneMany, d.pruneTails, d.pruneCounts, d.pruneRest, d.pruneMembers, d.pruneJobs,
	}
}

func (d *DB) pruneStep(ctx context.Context, now time.Time) (more bool, err error) {
	if d.file == nil {
		return false, ErrClosed
	}
	w := d.file.w
	err = w.within(ctx, func(ctx context.Context) error {
		if more, err = d.stages()[d.pruning.stage](ctx, w, now); err != nil {
			return err
		}
		return w.writeSummaries(ctx)
	})
	return more, err
}

// pruneOld removes the rows of which nothing was heard for the maximum age. A run of
// a backfill is much younger than its due time, so the due time only selects the
// rows to check.
func (d *DB) pruneOld(ctx context.Context, w *writer, now time.Time) (bool, error) {
	before, last := now.Add(-d.o.KeepFor), &d.pruning.old
	if last.id == 0 {
		last.due = math.MinInt64
	}
	rows, err := rowsToRemove(ctx, w, removedRow+`INDEXED BY runs_due
		WHERE due < ? AND (due, run, job) > (?, ?, ?) ORDER BY due, run, job LIMIT ?`,
		micros(before), last.due, last.key.column(), last.job, pruneRows)
	if err != nil {
		return false, err
	}
	for i := range rows {
		r := &rows[i]
		heard, err := d.updatedAt(r)
		if err == nil && heard.Before(before) {
			err = d.removeRow(ctx, w, r)
		}
		if err != nil {
			return false, err
		}
		*last = *r
	}
	return len(rows) == pruneRows, nil
}

// updatedAt returns when a run ended, or the time of its last event if it has not. For
// skipped due times it returns the first of them.
func (d *DB) updatedAt(r *removed) (time.Time, error) {
	if r.skip {
		return instant(r.due), nil
	}
	if r.ended != 0 {
		return instant(r.ended), nil
	}
	l, err := d.ledgerOf(r)
	return l.UpdatedAt(), err
}

// pruneMany removes the oldest ended runs and skips of a job that has too many.
func (d *DB) pruneMany(ctx context.Context, w *writer, _ time.Time) (bool, error) {
	var job, ended, skips int64
	many, err := w.first(ctx, "SELECT job, ended, skips FROM stands WHERE ended > ? OR skips > ? LIMIT 1",
		[]any{d.o.KeepPerJob, d.o.KeepPerJob}, &job, &ended, &skips)
	if err != nil || !many {
		return false, err
	}
	most := int64(d.o.KeepPerJob)
	const oldest = " ORDER BY due, run LIMIT ?"
	const rows = removedRow + "INDEXED BY runs_job WHERE job = ? AND count IS "
	if ended > most {
		if err := d.remove(ctx, w, rows+"NULL AND ended IS NOT NULL AND "+notChild+oldest, job, min(pruneRows, ended-most)); err != nil {
			return false, err
		}
	}
	if skips > most {
		if err := d.remove(ctx, w, rows+"NOT NULL"+oldest, job, min(pruneRows, skips-most)); err != nil {
			return false, err
		}
	}
	return true, nil
}

// removed is a row to remove.
type removed struct {
	id, job    int64
	key        key
	due, ended int64 // ended is 0 if it has not ended
	cluster    string
	skip       bool
	body       []byte
}

// removedRow is the beginning of a query for rows to remove.
const removedRow = "SELECT id, job, run, due, coalesce(ended, 0), cluster, count, body FROM runs "

// remove removes the rows that a query returns. The counts of clusters do not
// change.
func (d *DB) remove(ctx context.Context, w *writer, query string, args ...any) error {
	rows, err := rowsToRemove(ctx, w, query, args...)
	for i := range rows {
		if err == nil {
			err = d.removeRow(ctx, w, &rows[i])
		}
	}
	return err
}

func rowsToRemove(ctx context.Context, w *writer, query string, args ...any) ([]removed, error) {
	var rows []removed
	err := w.each(ctx, query, args, func(scan func(...any) error) error {
		var r removed
		var k, count any
		if err := scan(&r.id, &r.job, &k, &r.due, &r.ended, &r.cluster, &count, &r.body); err != nil {
			return err
		}
		r.key, r.skip = keyFrom(k), count != nil
		rows = append(rows, r)
		return nil
	})
	return rows, err
}

// ledgerOf reads the run of a row.
func (d *DB) ledgerOf(r *removed) (ledger.Run, error) {
	l := ledger.Run{ID: r.key.id(), Cluster: r.cluster}
	if err := d.packer.unpack(r.body, &l); err != nil {
		return l, fmt.Errorf("run %s: %w", l.ID, err)
	}
	return l, nil
}

func (d *DB) removeRow(ctx context.Context, w *writer, r *removed) error {
	if err := w.exec(ctx, "DELETE FROM runs WHERE id = ?", r.id); err != nil {
		return err
	}
	s, err := w.dirtySummary(ctx, r.job)
	if err != nil {
		return err
	}
	if r.skip {
		s.skips--
		return w.notePruned(ctx, r.job, &ledger.Run{Due: instant(r.due)})
	}
	l, err := d.ledgerOf(r)
	if err != nil {
		return err
	}
	for _, host := range l.Hosts {
		if err := d.remove(ctx, w, removedRow+"WHERE run = ? AND job = ?", keyOf(run.ChildID(l.ID, host)).column(), r.job); err != nil {
			return err
		}
	}
	if err := w.notePruned(ctx, r.job, &l); err != nil {
		return err
	}
	c := columnsOf(&l)
	if success(&c) != 0 {
		if err := w.forgetMetDeadlines(ctx, r); err != nil {
			return err
		}
	}
	s.count(&c, -1)
	s.drop(c.key)
	return w.removeTail(ctx, "run = ?", r.key.column())
}

// removeTail removes the stored output of a run.
func (w *writer) removeTail(ctx context.Context, which string, arg any) error {
	if err := w.exec(ctx, "DELETE FROM chunks WHERE tail = (SELECT id FROM tails WHERE "+which+")", arg); err != nil {
		return err
	}
	return w.exec(ctx, "DELETE FROM tails WHERE "+which, arg)
}

// pruneTails removes the output of successful runs that are no longer among the
// last of their job, and of runs without any news for as long as runs are kept.
func (d *DB) pruneTails(ctx context.Context, w *writer, now time.Time) (bool, error) {
	type candidate struct {
		id, job int64
		run     run.ID
		forget  bool
		host    string // of a child
	}
	var all []candidate
	before := micros(now.Add(-d.o.KeepFor))
	err := w.each(ctx, `SELECT t.id, t.run, coalesce(r.job, 0), CASE WHEN r.id IS NULL THEN t.at < ? ELSE r.state = 5 END, iif(`+isChild+`, r.worker, '')
		FROM tails t LEFT JOIN runs r ON r.run = t.run WHERE t.id > ? ORDER BY t.id LIMIT ?`, []any{before, d.pruning.tail, pruneRows},
		func(scan func(...any) error) error {
			var c candidate
			var k any
			err := scan(&c.id, &k, &c.job, &c.forget, &c.host)
			c.run = keyFrom(k).id()
			all = append(all, c)
			return err
		})
	if err != nil {
		return false, err
	}
	for _, c := range all {
		d.pruning.tail = c.id
		if !c.forget {
			continue
		}
		if c.job != 0 {
			s, err := w.loadSummary(ctx, c.job)
			if err != nil {
				return false, err
			}
			if s.among(c.run, c.host, tailRuns) {
				continue
			}
		}
		if err := w.removeTail(ctx, "id = ?", c.id); err != nil {
			return false, err
		}
	}
	return len(all) == pruneRows, nil
}

// pruneCounts removes the old counts of the next jobs.
func (d *DB) pruneCounts(ctx context.Context, w *writer, now time.Time) (bool, error) {
	before := floor(micros(now.Add(-d.o.KeepFor)), quarter)
	for range pruneRows {
		changed, err := w.change(ctx, `DELETE FROM quarters WHERE (job, quarter, cluster) IN
			(SELECT job, quarter, cluster FROM quarters WHERE job = ? AND quarter < ? LIMIT ?)`, d.pruning.job, before, pruneRows)
		if err != nil {
			return false, err
		}
		if n, err := changed.RowsAffected(); err == nil && n == pruneRows {
			return true, nil
		}
		more, err := w.first(ctx, "SELECT id FROM jobs WHERE id > ? ORDER BY id LIMIT 1", []any{d.pruning.job}, &d.pruning.job)
		if err != nil || !more {
			return false, err
		}
	}
	return true, nil
}

// pruneRest removes old rows from the smaller tables.
func (d *DB) pruneRest(ctx context.Context, w *writer, now time.Time) (bool, error) {
	before, oldestTotals := now.Add(-d.o.KeepFor), admin.OldestReportDay(now)
	more := false
	for _, r := range []struct {
		query  string
		before int64
	}{
		{"DELETE FROM minutes WHERE (minute, cluster) IN (SELECT minute, cluster FROM minutes WHERE minute < ? LIMIT ?)", floor(micros(before), time.Minute)},
		{"DELETE FROM hours WHERE (hour, cluster) IN (SELECT hour, cluster FROM hours WHERE hour < ? LIMIT ?)", floor(micros(before), time.Hour)},
		{"DELETE FROM totals WHERE (day, job, cluster) IN (SELECT day, job, cluster FROM totals WHERE day < ? LIMIT ?)", dayOf(oldestTotals)},
		{"DELETE FROM deadlines WHERE (job, due, until) IN (SELECT job, due, until FROM deadlines WHERE until < ? LIMIT ?)", micros(oldestTotals)},
		{"DELETE FROM gaps WHERE (job, first, last, reason) IN (SELECT job, first, last, reason FROM gaps WHERE last < ? LIMIT ?)", micros(oldestTotals)},
		{"DELETE FROM dead WHERE id IN (SELECT id FROM dead WHERE at < ? ORDER BY at LIMIT ?)", micros(before)},
		{"DELETE FROM settled WHERE (run, how) IN (SELECT run, how FROM settled WHERE at < ? LIMIT ?)", micros(before)},
		{"DELETE FROM entries WHERE kind = 'audit' AND (at, id) IN (SELECT at, id FROM entries WHERE kind = 'audit' AND at < ? LIMIT ?)", micros(before)},
		{"DELETE FROM entries WHERE kind = 'notice' AND (at, id) IN (SELECT at, id FROM entries WHERE kind = 'notice' AND at < ? LIMIT ?)", micros(before)},
		{"DELETE FROM deletions WHERE run IN (SELECT run FROM deletions WHERE at < ? LIMIT ?)", micros(now.Add(-max(d.o.KeepFor, topic.AuditRetention)))},
		{"DELETE FROM backfills WHERE (job, id) IN (SELECT job, id FROM backfills WHERE at < ? LIMIT ?)", micros(before)},
		{"DELETE FROM contents WHERE ? AND digest IN (SELECT digest FROM contents c WHERE NOT EXISTS (SELECT 1 FROM definitions d WHERE d.digest = c.digest) LIMIT ?)", 1},
	} {
		changed, err := w.change(ctx, r.query, r.before, pruneRows)
		if err != nil {
			return false, err
		}
		if n, err := changed.RowsAffected(); err == nil && n == pruneRows {
			more = true
		}
	}
	return more, nil
}

// pruneMembers removes the heartbeats of members that are no longer in the
// view.
func (d *DB) pruneMembers(ctx context.Context, w *writer, _ time.Time) (bool, error) {
	known := map[string]bool{}
	for _, m := range d.members.members() {
		known[m.ID] = true
	}
	var gone []string
	err := w.each(ctx, "SELECT DISTINCT member FROM beats", nil, func(scan func(...any) error) error {
		var id string
		err := scan(&id)
		if !known[id] && len(gone) < pruneRows {
			gone = append(gone, id)
		}
		return err
	})
	if err != nil {
		return false, err
	}
	for _, id := range gone {
		if err := w.exec(ctx, "DELETE FROM beats WHERE member = ?", id); err != nil {
			return false, err
		}
	}
	return len(gone) == pruneRows, nil
}

// pruneJobs removes the names of deleted jobs that have no rows and did not
// change for as long as runs and totals are kept. Reports need their labels.
func (d *DB) pruneJobs(ctx context.Context, w *writer, now time.Time) (bool, error) {
	var gone []int64
	before := min(micros(now.Add(-d.o.KeepFor)), micros(admin.OldestReportDay(now)))
	err := w.each(ctx, `SELECT id FROM jobs j WHERE digest IS NULL AND applied < ? AND aside = ''
		AND NOT EXISTS (SELECT 1 FROM runs WHERE job = j.id) LIMIT ?`, []any{before, pruneRows},
		func(scan func(...any) error) error {
			var id int64
			err := scan(&id)
			gone = append(gone, id)
			return err
		})
	if err != nil || len(gone) == 0 {
		return false, err
	}
	for _, id := range gone {
		for _, query := range []string{
			"DELETE FROM stands WHERE job = ?", "DELETE FROM definitions WHERE job = ?", "DELETE FROM labels WHERE job = ?",
			"DELETE FROM backfills WHERE job = ?", "DELETE FROM quarters WHERE job = ?", "DELETE FROM pruned WHERE job = ?",
			"DELETE FROM jobs WHERE id = ?",
		} {
			if err := w.exec(ctx, query, id); err != nil {
				return false, err
			}
		}
	}
	w.forget()
	return len(gone) == pruneRows, nil
}
