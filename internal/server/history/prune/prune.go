package prune

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/reports"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/fold"
	"github.com/belfry-cron/belfry/internal/server/history/model"
	"github.com/belfry-cron/belfry/internal/server/history/schema"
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
	old     model.Row // the last row checked by its age
	tail    int64     // the last row checked
	job     int64     // the last job whose counts were checked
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
	stages := []func(time.Time) (more bool){
		p.pruneOld, p.pruneMany, p.pruneTails, p.pruneCounts, p.pruneRest, p.pruneMembers, p.pruneJobs,
	}
	err = p.w.Transaction(ctx, func() { more = stages[p.stage](now) })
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
func (p *Pruner) pruneOld(now time.Time) (more bool) {
	before, last := now.Add(-p.o.KeepFor), &p.old
	if last.ID == 0 {
		last.Due = math.MinInt64
	}
	rows := slices.Collect(p.w.RunRows("runs_due", "due < ? AND (due, run, job) > (?, ?, ?) ORDER BY due, run, job LIMIT ?",
		model.Micros(before), last.Due, last.Key.Column(), last.JobID, StepRows))
	for _, row := range rows {
		if p.updatedAt(row).Before(before) {
			p.removeRow(row)
		}
		*last = row
	}
	return len(rows) == StepRows
}

// updatedAt returns when a run ended, or the time of its last event if it has not. For
// skipped due times it returns the first of them.
func (p *Pruner) updatedAt(row model.Row) time.Time {
	if row.IsSkip {
		return model.Instant(row.Due)
	}
	r := p.w.RunOf(row)
	if r.Ended() {
		return r.EndedAt
	}
	return r.UpdatedAt()
}

// pruneMany removes the oldest ended runs and skips of a job that has too many.
func (p *Pruner) pruneMany(time.Time) (more bool) {
	var job, ended, skips int64
	most := int64(p.o.KeepPerJob)
	more = p.w.Query("SELECT job, ended, skips FROM stands WHERE ended > ?1 OR skips > ?1 LIMIT 1", most).First(&job, &ended, &skips)
	const oldest = " AND job = ? ORDER BY due, run LIMIT ?"
	if ended > most {
		p.remove("runs_job", "count IS NULL AND ended IS NOT NULL AND "+model.NotChild+oldest, job, min(StepRows, ended-most))
	}
	if skips > most {
		p.remove("runs_job", "count IS NOT NULL"+oldest, job, min(StepRows, skips-most))
	}
	return more
}

// remove removes the rows that a query returns. The counts of clusters do not
// change.
func (p *Pruner) remove(index, where string, args ...any) {
	for _, row := range slices.Collect(p.w.RunRows(index, where, args...)) {
		p.removeRow(row)
	}
}

func (p *Pruner) removeRow(row model.Row) {
	p.w.Exec("DELETE FROM runs WHERE id = ?", row.ID)
	s := p.w.DirtySummary(row.JobID)
	if row.IsSkip {
		s.Skips--
		p.notePruned(row.JobID, &ledger.Run{Due: model.Instant(row.Due)})
		return
	}
	r := p.w.RunOf(row)
	for _, host := range r.Hosts {
		p.remove("runs_run", "run = ? AND job = ?", model.KeyOf(run.ChildID(r.ID, host)).Column(), row.JobID)
	}
	p.notePruned(row.JobID, r)
	c := model.ColumnsOf(r)
	if success := model.SuccessOf(&c); success != 0 { // without the run, a report cannot tell that it has met these deadlines
		p.w.Exec("DELETE FROM deadlines WHERE job = ? AND due = ? AND until >= ?", row.Job, row.Due, success)
	}
	s.Count(&c, -1)
	s.Drop(c.Key)
	p.w.RemoveTail(row.Key)
}

// pruneTails removes the output of successful runs that are no longer among the
// last of their job, and of runs without any news for as long as runs are kept.
func (p *Pruner) pruneTails(now time.Time) (more bool) {
	const query = `SELECT t.id, t.run, t.at, coalesce(r.job, 0), r.state, iif(` + model.IsChild + `, r.worker, '')
		FROM tails t LEFT JOIN runs r ON r.run = t.run WHERE t.id > ? ORDER BY t.id LIMIT ?`
	var unwanted []model.Key
	var key model.Key
	var at, job, checked int64
	var state any
	var host string
	for range p.w.Query(query, p.tail, StepRows).Rows(&p.tail, &key, &at, &job, &state, &host) {
		checked++
		abandoned := job == 0 && at < model.Micros(now.Add(-p.o.KeepFor))
		oldSuccess := model.StateOf(state) == run.StateSucceeded && !model.KeepsOutput(p.w.LoadSummary(job).Strip, key.ID(), host)
		if abandoned || oldSuccess {
			unwanted = append(unwanted, key)
		}
	}
	for _, key := range unwanted {
		p.w.RemoveTail(key)
	}
	return checked == StepRows
}

// pruneCounts removes the old counts of the next jobs. The counts of all jobs (0) come last, so that
// no job has old ones unless they do.
func (p *Pruner) pruneCounts(now time.Time) (more bool) {
	before := model.Floor(model.Micros(now.Add(-p.o.KeepFor)), model.Quarter)
	hasOld := p.w.Query("SELECT 1 FROM quarters WHERE job = 0 AND quarter < ? LIMIT 1", before).Int() > 0
	if !hasOld {
		return false
	}
	for range StepRows {
		job := p.w.Query("SELECT job FROM quarters WHERE job > ? ORDER BY job LIMIT 1", p.job).Int()
		changed := p.w.Exec(`DELETE FROM quarters WHERE (job, quarter, cluster) IN
			(SELECT job, quarter, cluster FROM quarters WHERE job = ? AND quarter < ? LIMIT ?)`, job, before, StepRows)
		if changed == StepRows || job == 0 {
			return changed == StepRows
		}
		p.job = job
	}
	return true
}

// pruneRest removes old rows from the smaller tables.
func (p *Pruner) pruneRest(now time.Time) (more bool) {
	before, oldestTotals := now.Add(-p.o.KeepFor), reports.OldestDay(now)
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
		changed := p.w.Exec(r.query, r.before, StepRows)
		if changed == StepRows {
			more = true
		}
	}
	return more
}

// pruneMembers removes the heartbeats of members that are no longer in the
// view.
func (p *Pruner) pruneMembers(time.Time) (more bool) {
	known := map[string]bool{}
	for _, m := range p.members.All() {
		known[m.ID] = true
	}
	stored := schema.Column[string](p.w.Query("SELECT DISTINCT member FROM beats"))
	gone := slices.DeleteFunc(stored, func(id string) bool { return known[id] })
	for _, id := range gone[:min(len(gone), StepRows)] {
		p.w.Exec("DELETE FROM beats WHERE member = ?", id)
	}
	return len(gone) > StepRows
}

// pruneJobs removes the names of deleted jobs that have no rows and did not
// change for as long as runs and totals are kept. Reports need their labels.
func (p *Pruner) pruneJobs(now time.Time) (more bool) {
	before := min(model.Micros(now.Add(-p.o.KeepFor)), model.Micros(reports.OldestDay(now)))
	gone := schema.Column[int64](p.w.Query(`SELECT id FROM jobs j WHERE digest IS NULL AND applied < ? AND aside = ''
		AND NOT EXISTS (SELECT 1 FROM runs WHERE job = j.id) LIMIT ?`, before, StepRows))
	for _, id := range gone {
		for _, table := range []string{"stands", "definitions", "labels", "backfills", "quarters", "pruned"} {
			p.w.Exec("DELETE FROM "+table+" WHERE job = ?", id)
		}
		p.w.Exec("DELETE FROM traits WHERE name = (SELECT name FROM jobs WHERE id = ?)", id)
		p.w.Exec("DELETE FROM jobs WHERE id = ?", id)
		p.w.Forget()
	}
	return len(gone) == StepRows
}

// notePruned records that the history lacks a run of a job.
func (p *Pruner) notePruned(job int64, r *ledger.Run) {
	p.w.Exec(`INSERT INTO pruned VALUES (?1, ?2, ?3), (0, ?2, ?3)
		ON CONFLICT DO UPDATE SET due = max(due, excluded.due), updated = max(updated, excluded.updated)`, job, model.Micros(r.Due), model.Micros(r.UpdatedAt()))
}
