package fold

import (
	"context"
	"fmt"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// setBack applies a clock_set_back event. It finds the due times among the rows, so it first stores what the batch has folded.
func (f *jobFold) setBack(ctx context.Context, e *logged[run.Event]) error {
	if err := f.storeAll(ctx); err != nil {
		return err
	}
	f.ledger, f.runs, f.order = ledger.New(ledger.Options{}), map[run.ID]*touched{}, nil

	from, to := model.Micros(e.value.Due), model.Micros(e.value.Through)
	rows, err := f.w.FindRuns(ctx, "INDEXED BY runs_job WHERE job = ? AND due BETWEEN ? AND ?", f.job, from, to)
	if err != nil {
		return err
	}
	f.publish(model.Change{Kind: model.KindJob, Job: f.name}, e.at)
	if e.value.Reason == run.ClockRanEarly || e.value.Reason == run.ClockWasBehind {
		return f.updateEarly(ctx, rows, e)
	}
	begunBefore, err := f.w.FindRuns(ctx, "INDEXED BY runs_job WHERE job = ? AND due < ? AND count IS NOT NULL ORDER BY due DESC LIMIT 1", f.job, from)
	if err != nil {
		return err
	}
	for _, row := range append(begunBefore, rows...) {
		reopen := f.reopenRun
		if row.Skip {
			reopen = f.reopenSkip
		}
		if err := reopen(ctx, &row, e); err != nil {
			return err
		}
	}
	return nil
}

// updateEarly changes which of the runs count as early.
func (f *jobFold) updateEarly(ctx context.Context, rows []RunRef, e *logged[run.Event]) error {
	for i := range rows {
		if rows[i].Skip {
			continue
		}
		t, err := f.load(ctx, rows[i].Key.ID())
		if err != nil {
			return err
		}
		t.last = e.at
	}
	f.ledger.Fold(e.value)
	return nil
}

// reopenSkip replaces a series of skips by the parts of it that stay skipped.
func (f *jobFold) reopenSkip(ctx context.Context, row *RunRef, e *logged[run.Event]) error {
	var s ledger.Skip
	if err := f.w.packer.UnpackSkip(row.body, &s); err != nil || !s.ReopenedBy(&e.value) {
		return err
	}
	s.Job = f.name
	if err := f.retractSkip(ctx, row); err != nil {
		return err
	}
	err := f.w.Exec(ctx, "DELETE FROM gaps WHERE job = ? AND reason = ? AND first = ? AND last = ?", f.name, model.GapUnknownSkip, model.Micros(s.Due), model.Micros(s.Through))
	if err != nil {
		return err
	}
	for _, part := range s.Without(&e.value) {
		k := model.Key{Text: fmt.Sprintf("~%d/%d/%d", e.at.Partition, e.at.Offset, model.Micros(part.Due))}
		if err := f.storeSkip(ctx, k, part, row.cluster, e.at); err != nil {
			return err
		}
	}
	return nil
}

func (f *jobFold) reopenRun(ctx context.Context, row *RunRef, e *logged[run.Event]) error {
	r, err := f.w.RunOf(row)
	if err != nil || !r.ReopenedBy(&e.value) {
		return err
	}
	r.Job = f.name
	c := model.ColumnsOf(&r)
	f.summary.Change(&c, nil)
	f.counts.run(f.job, &c, -1)
	f.counts.days.AddRun(&r, &c, -1)
	return f.w.Exec(ctx, "DELETE FROM runs WHERE id = ?", row.Id)
}

// RunRef is a row of the table runs.
type RunRef struct {
	Id, Job    int64
	Key        model.Key
	Due, Ended int64 // ended is 0 if it has not ended
	cluster    string
	Skip       bool
	body       []byte
}

// FindRuns returns the rows of runs that the rest of a query selects, which follows the name of the table.
func (w *Writer) FindRuns(ctx context.Context, rest string, args ...any) ([]RunRef, error) {
	var rows []RunRef
	err := w.Each(ctx, "SELECT id, job, run, due, coalesce(ended, 0), cluster, count, body FROM runs "+rest, args, func(scan func(...any) error) error {
		var r RunRef
		var k, count any
		if err := scan(&r.Id, &r.Job, &k, &r.Due, &r.Ended, &r.cluster, &count, &r.body); err != nil {
			return err
		}
		r.Key, r.Skip = model.KeyFrom(k), count != nil
		rows = append(rows, r)
		return nil
	})
	return rows, err
}

// RunOf reads the run of a row.
func (w *Writer) RunOf(r *RunRef) (ledger.Run, error) {
	l := ledger.Run{ID: r.Key.ID(), Cluster: r.cluster}
	if err := w.packer.Unpack(r.body, &l); err != nil {
		return l, fmt.Errorf("run %s: %w", l.ID, err)
	}
	return l, nil
}
