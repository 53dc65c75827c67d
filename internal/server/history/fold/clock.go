package fold

import (
	"fmt"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// setBack applies a clock_set_back event. It finds the due times among the rows, so it first stores what the batch has folded.
func (f *jobFold) setBack(e *logged[run.Event]) {
	f.storeAll()
	f.ledger, f.runs, f.order = ledger.New(ledger.Options{}), map[run.ID]*touched{}, nil

	from, to := model.Micros(e.value.Due), model.Micros(e.value.Through)
	rows := slices.Collect(f.w.RunRows("runs_job", "job = ? AND due BETWEEN ? AND ?", f.job, from, to))
	f.publish(model.Change{Kind: model.KindJob, Job: f.name}, e.at)
	if e.value.Reason == run.ClockRanEarly || e.value.Reason == run.ClockWasBehind {
		f.updateEarly(rows, e)
		return
	}
	begunBefore := slices.Collect(f.w.RunRows("runs_job", "job = ? AND due < ? AND count IS NOT NULL ORDER BY due DESC LIMIT 1", f.job, from))
	for _, row := range append(begunBefore, rows...) {
		if row.IsSkip {
			f.reopenSkip(row, e)
		} else {
			f.reopenRun(row, e)
		}
	}
}

// updateEarly changes which of the runs count as early.
func (f *jobFold) updateEarly(rows []model.Row, e *logged[run.Event]) {
	for _, row := range rows {
		if !row.IsSkip {
			f.load(row.Key.ID()).last = e.at
		}
	}
	f.ledger.Fold(e.value)
}

// reopenSkip replaces a series of skips by the parts of it that stay skipped.
func (f *jobFold) reopenSkip(row model.Row, e *logged[run.Event]) {
	s := f.w.SkipOf(row)
	if !s.ReopenedBy(&e.value) {
		return
	}
	f.retractSkip(row)
	f.w.Exec("DELETE FROM gaps WHERE job = ? AND reason = ? AND first = ? AND last = ?", f.name, model.GapUnknownSkip, model.Micros(s.Due), model.Micros(s.Through))
	for _, part := range s.Without(&e.value) {
		k := model.Key{Text: fmt.Sprintf("~%d/%d/%d", e.at.Partition, e.at.Offset, model.Micros(part.Due))}
		f.storeSkip(k, part, row.Cluster, e.at)
	}
}

func (f *jobFold) reopenRun(row model.Row, e *logged[run.Event]) {
	r := f.w.RunOf(row)
	if !r.ReopenedBy(&e.value) {
		return
	}
	c := model.ColumnsOf(r)
	f.summary.Change(&c, nil)
	f.counts.run(f.job, r, &c, -1)
	f.w.Exec("DELETE FROM runs WHERE id = ?", row.ID)
}
