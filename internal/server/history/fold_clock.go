package history

import (
	"context"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// setBack applies a clock_set_back event. It finds the due times among the rows, so it first stores what the batch has folded.
func (f *jobFold) setBack(ctx context.Context, e *logged[run.Event]) error {
	if err := f.storeAll(ctx); err != nil {
		return err
	}
	f.ledger, f.runs, f.order = ledger.New(ledger.Options{}), map[run.ID]*touched{}, nil

	from, to := micros(e.value.Due), micros(e.value.Through)
	rows, err := rowsToRemove(ctx, f.w, removedRow+"INDEXED BY runs_job WHERE job = ? AND due BETWEEN ? AND ?", f.job, from, to)
	if err != nil {
		return err
	}
	f.publish(Change{Kind: KindJob, Job: f.name}, e.at)
	if e.value.Reason == run.ClockRanEarly || e.value.Reason == run.ClockWasBehind {
		return f.updateEarly(ctx, rows, e)
	}
	for i := range rows {
		if err := f.retractIfReopened(ctx, &rows[i], &e.value); err != nil {
			return err
		}
	}
	return f.w.exec(ctx, "DELETE FROM gaps WHERE job = ? AND reason = ? AND first >= ? AND last <= ?", f.name, gapUnknownSkip, from, to)
}

// updateEarly changes which of the runs count as early.
func (f *jobFold) updateEarly(ctx context.Context, rows []removed, e *logged[run.Event]) error {
	for i := range rows {
		if rows[i].skip {
			continue
		}
		t, err := f.load(ctx, rows[i].key.id())
		if err != nil {
			return err
		}
		t.last = e.at
	}
	f.ledger.Fold(e.value)
	return nil
}

func (f *jobFold) retractIfReopened(ctx context.Context, row *removed, e *run.Event) error {
	if row.skip {
		var s ledger.Skip
		if err := f.d.packer.unpackSkip(row.body, &s); err != nil || !s.ReopenedBy(e) {
			return err
		}
		return f.retractSkip(ctx, row)
	}
	r, err := f.d.ledgerOf(row)
	if err != nil || !r.ReopenedBy(e) {
		return err
	}
	r.Job = f.name
	c := columnsOf(&r)
	f.summary.change(&c, nil)
	f.counts.run(f.job, &c, -1)
	f.counts.days.addRun(&r, &c, -1)
	return f.w.exec(ctx, "DELETE FROM runs WHERE id = ?", row.id)
}
