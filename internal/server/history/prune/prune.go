package prune

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/fold"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

const (
	// StepRows is the maximum number of rows in one step.
	StepRows = 200
	// pruneEvery is the pause between rounds of steps.
	pruneEvery = time.Minute
)

// Pruner removes what exceeds the limits, in rounds of steps.
type Pruner struct {
	o model.Options
	w *fold.Writer

	stage   int
	old     fold.RunRef // the last row checked by its age
	tail    int64       // the last row checked
	job     int64       // the last job whose counts were checked
	next    time.Time
	members *model.Members
}

// New returns a pruner for the file of p.w.
func New(o model.Options, w *fold.Writer, members *model.Members) *Pruner {
	return &Pruner{o: o, w: w, members: members}
}

// Step prunes for a few milliseconds, and reports whether there is more to do. After an error the
// round goes on with its next stage, which may free the space that this one lacked.
func (p *Pruner) Step(ctx context.Context, now time.Time) (more bool, err error) {
	clockWentBack := p.next.Sub(now) > pruneEvery
	if p.stage == 0 && now.Before(p.next) && !clockWentBack {
		return false, nil
	}
	stages := []func(context.Context, time.Time) (more bool, err error){
		p.pruneOld, p.pruneMany, p.pruneTails, p.pruneCounts, p.pruneRest, p.pruneMembers, p.pruneJobs,
	}
	err = p.w.Transaction(ctx, func(ctx context.Context) error {
		more, err = stages[p.stage](ctx, now)
		if err != nil {
			return err
		}
		return p.w.WriteSummaries(ctx)
	})
	if err != nil {
		err = fmt.Errorf("pruning history: %w", err)
	} else if more {
		return true, nil
	}
	p.stage++
	if p.stage < len(stages) {
		return true, err
	}
	*p = Pruner{o: p.o, w: p.w, members: p.members, next: now.Add(pruneEvery)}
	return false, err
}

// pruneOld removes the rows of which nothing was heard for the maximum age. A run of
// a backfill is much younger than its due time, so the due time only selects the
// rows to check.
func (p *Pruner) pruneOld(ctx context.Context, now time.Time) (bool, error) {
	before, last := now.Add(-p.o.KeepFor), &p.old
	if last.Id == 0 {
		last.Due = math.MinInt64
	}
	rows, err := p.w.FindRuns(ctx, `INDEXED BY runs_due
		WHERE due < ? AND (due, run, job) > (?, ?, ?) ORDER BY due, run, job LIMIT ?`,
		model.Micros(before), last.Due, last.Key.Column(), last.Job, StepRows)
	if err != nil {
		return false, err
	}
	for i := range rows {
		r := &rows[i]
		heard, err := p.updatedAt(r)
		if err == nil && heard.Before(before) {
			err = p.removeRow(ctx, r)
		}
		if err != nil {
			return false, err
		}
		*last = *r
	}
	return len(rows) == StepRows, nil
}

// updatedAt returns when a run ended, or the time of its last event if it has not. For
// skipped due times it returns the first of them.
func (p *Pruner) updatedAt(r *fold.RunRef) (time.Time, error) {
	if r.Skip {
		return model.Instant(r.Due), nil
	}
	if r.Ended != 0 {
		return model.Instant(r.Ended), nil
	}
	l, err := p.w.RunOf(r)
	return l.UpdatedAt(), err
}

// pruneMany removes the oldest ended runs and skips of a job that has too many.
func (p *Pruner) pruneMany(ctx context.Context, _ time.Time) (bool, error) {
	var job, ended, skips int64
	many, err := p.w.First(ctx, "SELECT job, ended, skips FROM stands WHERE ended > ? OR skips > ? LIMIT 1",
		[]any{p.o.KeepPerJob, p.o.KeepPerJob}, &job, &ended, &skips)
	if err != nil || !many {
		return false, err
	}
	most := int64(p.o.KeepPerJob)
	const oldest = " ORDER BY due, run LIMIT ?"
	const rows = "INDEXED BY runs_job WHERE job = ? AND count IS "
	if ended > most {
		if err := p.remove(ctx, rows+"NULL AND ended IS NOT NULL AND "+model.NotChild+oldest, job, min(StepRows, ended-most)); err != nil {
			return false, err
		}
	}
	if skips > most {
		if err := p.remove(ctx, rows+"NOT NULL"+oldest, job, min(StepRows, skips-most)); err != nil {
			return false, err
		}
	}
	return true, nil
}

// remove removes the rows that a query returns. The counts of clusters do not
// change.
func (p *Pruner) remove(ctx context.Context, query string, args ...any) error {
	rows, err := p.w.FindRuns(ctx, query, args...)
	for i := range rows {
		if err == nil {
			err = p.removeRow(ctx, &rows[i])
		}
	}
	return err
}

func (p *Pruner) removeRow(ctx context.Context, r *fold.RunRef) error {
	if err := p.w.Exec(ctx, "DELETE FROM runs WHERE id = ?", r.Id); err != nil {
		return err
	}
	s, err := p.w.DirtySummary(ctx, r.Job)
	if err != nil {
		return err
	}
	if r.Skip {
		s.Skips--
		return p.notePruned(ctx, r.Job, &ledger.Run{Due: model.Instant(r.Due)})
	}
	l, err := p.w.RunOf(r)
	if err != nil {
		return err
	}
	for _, host := range l.Hosts {
		if err := p.remove(ctx, "WHERE run = ? AND job = ?", model.KeyOf(run.ChildID(l.ID, host)).Column(), r.Job); err != nil {
			return err
		}
	}
	if err := p.notePruned(ctx, r.Job, &l); err != nil {
		return err
	}
	c := model.ColumnsOf(&l)
	if model.SuccessOf(&c) != 0 {
		if err := p.forgetMetDeadlines(ctx, r); err != nil {
			return err
		}
	}
	s.Count(&c, -1)
	s.Drop(c.Key)
	return p.w.RemoveTail(ctx, "run = ?", r.Key.Column())
}

// pruneTails removes the output of successful runs that are no longer among the
// last of their job, and of runs without any news for as long as runs are kept.
func (p *Pruner) pruneTails(ctx context.Context, now time.Time) (bool, error) {
	type candidate struct {
		id, job int64
		run     run.ID
		forget  bool
		host    string // of a child
	}
	var all []candidate
	before := model.Micros(now.Add(-p.o.KeepFor))
	err := p.w.Each(ctx, `SELECT t.id, t.run, coalesce(r.job, 0), CASE WHEN r.id IS NULL THEN t.at < ? ELSE r.state = 5 END, iif(`+model.IsChild+`, r.worker, '')
		FROM tails t LEFT JOIN runs r ON r.run = t.run WHERE t.id > ? ORDER BY t.id LIMIT ?`, []any{before, p.tail, StepRows},
		func(scan func(...any) error) error {
			var c candidate
			var k any
			err := scan(&c.id, &k, &c.job, &c.forget, &c.host)
			c.run = model.KeyFrom(k).ID()
			all = append(all, c)
			return err
		})
	if err != nil {
		return false, err
	}
	for _, c := range all {
		p.tail = c.id
		if !c.forget {
			continue
		}
		if c.job != 0 {
			s, err := p.w.LoadSummary(ctx, c.job)
			if err != nil {
				return false, err
			}
			if s.Among(c.run, c.host, model.TailRuns) {
				continue
			}
		}
		if err := p.w.RemoveTail(ctx, "id = ?", c.id); err != nil {
			return false, err
		}
	}
	return len(all) == StepRows, nil
}

// pruneCounts removes the old counts of the next jobs. The counts of all jobs (0) come last, so that
// no job has old ones unless they do.
func (p *Pruner) pruneCounts(ctx context.Context, now time.Time) (bool, error) {
	before := model.Floor(model.Micros(now.Add(-p.o.KeepFor)), model.Quarter)
	hasOld, err := p.w.First(ctx, "SELECT 1 FROM quarters WHERE job = 0 AND quarter < ? LIMIT 1", []any{before}, new(int))
	if err != nil || !hasOld {
		return false, err
	}
	for range StepRows {
		var job int64
		if _, err := p.w.First(ctx, "SELECT job FROM quarters WHERE job > ? ORDER BY job LIMIT 1", []any{p.job}, &job); err != nil {
			return false, err
		}
		changed, err := p.w.Change(ctx, `DELETE FROM quarters WHERE (job, quarter, cluster) IN
			(SELECT job, quarter, cluster FROM quarters WHERE job = ? AND quarter < ? LIMIT ?)`, job, before, StepRows)
		if err != nil || changed == StepRows || job == 0 {
			return changed == StepRows, err
		}
		p.job = job
	}
	return true, nil
}

// pruneRest removes old rows from the smaller tables.
func (p *Pruner) pruneRest(ctx context.Context, now time.Time) (bool, error) {
	before, oldestTotals := now.Add(-p.o.KeepFor), admin.OldestReportDay(now)
	more := false
	for _, r := range []struct {
		query  string
		before int64
	}{
		{"DELETE FROM minutes WHERE (minute, cluster) IN (SELECT minute, cluster FROM minutes WHERE minute < ? LIMIT ?)", model.Floor(model.Micros(before), time.Minute)},
		{"DELETE FROM hours WHERE (hour, cluster) IN (SELECT hour, cluster FROM hours WHERE hour < ? LIMIT ?)", model.Floor(model.Micros(before), time.Hour)},
		{"DELETE FROM totals WHERE (day, job, cluster) IN (SELECT day, job, cluster FROM totals WHERE day < ? LIMIT ?)", model.DayOf(oldestTotals)},
		{"DELETE FROM deadlines WHERE (job, due, until) IN (SELECT job, due, until FROM deadlines WHERE until < ? LIMIT ?)", model.Micros(oldestTotals)},
		{"DELETE FROM gaps WHERE (job, first, last, reason) IN (SELECT job, first, last, reason FROM gaps WHERE last < ? LIMIT ?)", model.Micros(oldestTotals)},
		{"DELETE FROM dead WHERE id IN (SELECT id FROM dead WHERE at < ? ORDER BY at LIMIT ?)", model.Micros(before)},
		{"DELETE FROM settled WHERE (run, how) IN (SELECT run, how FROM settled WHERE at < ? LIMIT ?)", model.Micros(before)},
		{"DELETE FROM entries WHERE kind = 'audit' AND (at, id) IN (SELECT at, id FROM entries WHERE kind = 'audit' AND at < ? LIMIT ?)", model.Micros(before)},
		{"DELETE FROM entries WHERE kind = 'notice' AND (at, id) IN (SELECT at, id FROM entries WHERE kind = 'notice' AND at < ? LIMIT ?)", model.Micros(before)},
		{"DELETE FROM deletions WHERE run IN (SELECT run FROM deletions WHERE at < ? LIMIT ?)", model.Micros(now.Add(-max(p.o.KeepFor, topic.AuditRetention)))},
		{"DELETE FROM backfills WHERE (job, id) IN (SELECT job, id FROM backfills WHERE at < ? LIMIT ?)", model.Micros(before)},
		{"DELETE FROM contents WHERE ? AND digest IN (SELECT digest FROM contents c WHERE NOT EXISTS (SELECT 1 FROM definitions d WHERE d.digest = c.digest) LIMIT ?)", 1},
	} {
		changed, err := p.w.Change(ctx, r.query, r.before, StepRows)
		if err != nil {
			return false, err
		}
		if changed == StepRows {
			more = true
		}
	}
	return more, nil
}

// pruneMembers removes the heartbeats of members that are no longer in the
// view.
func (p *Pruner) pruneMembers(ctx context.Context, _ time.Time) (bool, error) {
	known := map[string]bool{}
	for _, m := range p.members.All() {
		known[m.ID] = true
	}
	var gone []string
	err := p.w.Each(ctx, "SELECT DISTINCT member FROM beats", nil, func(scan func(...any) error) error {
		var id string
		err := scan(&id)
		if !known[id] && len(gone) < StepRows {
			gone = append(gone, id)
		}
		return err
	})
	if err != nil {
		return false, err
	}
	for _, id := range gone {
		if err := p.w.Exec(ctx, "DELETE FROM beats WHERE member = ?", id); err != nil {
			return false, err
		}
	}
	return len(gone) == StepRows, nil
}

// pruneJobs removes the names of deleted jobs that have no rows and did not
// change for as long as runs and totals are kept. Reports need their labels.
func (p *Pruner) pruneJobs(ctx context.Context, now time.Time) (bool, error) {
	var gone []int64
	before := min(model.Micros(now.Add(-p.o.KeepFor)), model.Micros(admin.OldestReportDay(now)))
	err := p.w.Each(ctx, `SELECT id FROM jobs j WHERE digest IS NULL AND applied < ? AND aside = ''
		AND NOT EXISTS (SELECT 1 FROM runs WHERE job = j.id) LIMIT ?`, []any{before, StepRows},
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
			"DELETE FROM traits WHERE name = (SELECT name FROM jobs WHERE id = ?)", "DELETE FROM jobs WHERE id = ?",
		} {
			if err := p.w.Exec(ctx, query, id); err != nil {
				return false, err
			}
		}
	}
	p.w.Forget()
	return len(gone) == StepRows, nil
}

// notePruned records that the history lacks a run of a job.
func (p *Pruner) notePruned(ctx context.Context, job int64, r *ledger.Run) error {
	return p.w.Exec(ctx, `INSERT INTO pruned VALUES (?1, ?2, ?3), (0, ?2, ?3)
		ON CONFLICT DO UPDATE SET due = max(due, excluded.due), updated = max(updated, excluded.updated)`, job, model.Micros(r.Due), model.Micros(r.UpdatedAt()))
}

// forgetMetDeadlines removes the deadlines that a successful run has met, before it is pruned and wasMet cannot tell.
func (p *Pruner) forgetMetDeadlines(ctx context.Context, r *fold.RunRef) error {
	return p.w.Exec(ctx, "DELETE FROM deadlines WHERE job = (SELECT name FROM jobs WHERE id = ?) AND due = ? AND until >= ?", r.Job, r.Due, r.Ended)
}
