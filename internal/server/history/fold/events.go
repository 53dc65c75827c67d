package fold

import (
	"context"
	"fmt"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// jobBatch contains the records of a batch about one job.
type jobBatch struct {
	name   string
	events []logged[run.Event]
}

func (b *batch) event(r *model.Record) error {
	e, err := topic.DecodeEvent(r.Value)
	if err == nil {
		err = b.checkPartition(r, e.Job)
	}
	if err != nil || e.Type == run.EventSignal { // signals are between shards
		return err
	}
	j := b.jobs[e.Job]
	if j == nil {
		j = &jobBatch{name: e.Job}
		b.jobs[e.Job] = j
		b.order = append(b.order, j)
	}
	j.events = append(j.events, logged[run.Event]{e, r})
	return nil
}

// touched is a run that a batch changes.
type touched struct {
	id     run.ID
	row    int64
	before *model.Columns // nil for a new run
	last   *model.Record
}

// jobFold folds the records of a batch about one job.
type jobFold struct {
	*batch
	job     int64
	name    string
	summary *model.Summary
	ledger  *ledger.Ledger
	runs    map[run.ID]*touched
	order   []*touched
}

func (b *batch) writeEvents(ctx context.Context) error {
	for _, j := range b.order {
		f := &jobFold{batch: b, name: j.name, ledger: ledger.New(ledger.Options{}), runs: make(map[run.ID]*touched, len(j.events)/3+1)}
		if err := f.write(ctx, j.events); err != nil {
			return fmt.Errorf("folding events of job %s: %w", j.name, err)
		}
	}
	return nil
}

func (f *jobFold) write(ctx context.Context, events []logged[run.Event]) error {
	var err error
	if f.job, err = f.w.jobID(ctx, f.name); err != nil {
		return err
	}
	if f.summary, err = f.w.DirtySummary(ctx, f.job); err != nil {
		return err
	}
	for i := range events {
		e := &events[i]
		if e.value.Run == "" {
			if err := f.aboutJob(ctx, e); err != nil {
				return err
			}
			continue
		}
		t := f.runs[e.value.Run]
		if t == nil {
			if t, err = f.load(ctx, e.value.Run); err != nil {
				return err
			}
		}
		t.last = e.at
		f.ledger.Fold(e.value)
		if ledger.Settles(&e.value) {
			if err := f.settle(ctx, &e.value); err != nil {
				return fmt.Errorf("marking the dead run that run %s settles: %w", t.id, err)
			}
		}
	}
	return f.storeAll(ctx)
}

func (f *jobFold) storeAll(ctx context.Context) error {
	for _, t := range f.order {
		if err := f.store(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

// load adds a run from the file to the ledger.
func (f *jobFold) load(ctx context.Context, id run.ID) (*touched, error) {
	t := &touched{id: id}
	f.runs[id] = t
	f.order = append(f.order, t)
	var cluster string
	var body []byte
	known, err := f.w.First(ctx, "SELECT id, cluster, body FROM runs WHERE run = ? AND job = ?",
		[]any{model.KeyOf(id).Column(), f.job}, &t.row, &cluster, &body)
	if err != nil || !known {
		return t, err
	}
	r := ledger.Run{ID: id, Job: f.name, Cluster: cluster}
	if err := f.w.packer.Unpack(body, &r); err != nil {
		return nil, fmt.Errorf("run %s: %w", id, err)
	}
	c := model.ColumnsOf(&r)
	t.before = &c
	f.counts.days.AddRun(&r, &c, -1)
	f.ledger.Put(r)
	return t, nil
}

// store writes the current state of a run from the ledger.
func (f *jobFold) store(ctx context.Context, t *touched) error {
	r, _ := f.ledger.Run(t.id)
	c := model.ColumnsOf(&r)
	if err := f.storeRow(ctx, t, &c, f.w.packer.Pack(&r)); err != nil {
		return fmt.Errorf("run %s: %w", t.id, err)
	}
	if r.Original != "" && r.Ended() && r.State != run.StateSkipped {
		// Earlier releases only know this form of the mark, which cannot be taken back.
		if err := f.storeSettlement(ctx, ledger.Settlement{Dead: r.Original, Decision: ledger.Requeued}, r.EndedAt); err != nil {
			return err
		}
	}
	f.summary.Change(t.before, &c)
	if r.Marked != nil {
		f.summary.Marked = nil
	}
	if t.before != nil {
		f.counts.run(f.job, t.before, -1)
	}
	f.counts.run(f.job, &c, 1)
	f.counts.days.AddRun(&r, &c, 1)
	row := model.RowOf(&r)
	f.publish(model.Change{Kind: model.KindRun, Job: f.name, Cluster: r.Cluster, Run: r.ID, Row: &row}, t.last)
	return nil
}

func (f *jobFold) storeRow(ctx context.Context, t *touched, c *model.Columns, body []byte) error {
	var exit any
	if c.Exit != nil {
		exit = *c.Exit
	}
	begun := 0
	switch {
	case c.Begun:
		begun = 1
	case c.Child:
		begun = model.BegunChild
	case c.Aside:
		begun = begunAside
	}
	duration, lateness := model.Nullable(c.Duration.Microseconds(), c.HasDuration), model.Nullable(c.Lateness.Microseconds(), c.HasLateness)
	ended, waits := model.Nullable(c.Ended, c.Ended != 0), model.Nullable(c.Waits, c.Waiting)
	if t.before == nil {
		return f.w.Exec(ctx, `INSERT INTO runs
			(run, job, due, state, begun, duration, lateness, ended, waits, cluster, worker, trigger, exit, body)
			VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
			c.Key.Column(), f.job, c.Due, model.StateColumn(c.State), begun, duration, lateness, ended, waits,
			c.Cluster, c.Worker, string(c.Trigger), exit, body)
	}
	if t.before.Due != c.Due { // its first event had no due time
		if err := f.w.Exec(ctx, "UPDATE runs SET due = ? WHERE id = ?", c.Due, t.row); err != nil {
			return err
		}
	}
	return f.w.Exec(ctx, `UPDATE runs SET
		state = ?, begun = ?, duration = ?, lateness = ?, ended = ?, waits = ?, cluster = ?, worker = ?, trigger = ?, exit = ?, body = ?
		WHERE id = ?`,
		model.StateColumn(c.State), begun, duration, lateness, ended, waits, c.Cluster, c.Worker, string(c.Trigger), exit, body, t.row)
}

// aboutJob handles an event that does not belong to a run.
func (f *jobFold) aboutJob(ctx context.Context, e *logged[run.Event]) error {
	switch {
	case e.value.Type == run.EventSkipped:
		return f.skip(ctx, e)
	case e.value.Type == run.EventClockSetBack:
		return f.setBack(ctx, e)
	case e.value.Type == run.EventBackfill && e.value.Progress != nil:
		return f.backfill(ctx, e)
	}
	return nil
}

// maxBackfills is the maximum number of backfills kept for each job.
const maxBackfills = 100

// backfill stores the state of a backfill.
func (f *jobFold) backfill(ctx context.Context, e *logged[run.Event]) error {
	body, err := topic.Marshal(e.value.Progress)
	if err != nil {
		return fmt.Errorf("storing a backfill: %w", err)
	}
	if err := f.w.Exec(ctx, "REPLACE INTO backfills (job, id, at, body) VALUES (?, ?, ?, ?)",
		f.job, e.value.Progress.ID, model.Micros(e.value.At), body); err != nil {
		return fmt.Errorf("storing a backfill: %w", err)
	}
	f.publish(model.Change{Kind: model.KindJob, Job: f.name}, e.at)
	return f.w.Exec(ctx, `DELETE FROM backfills WHERE job = ? AND (at, id) <=
		(SELECT at, id FROM backfills WHERE job = ? ORDER BY at DESC, id DESC LIMIT 1 OFFSET ?)`, f.job, f.job, maxBackfills)
}

// skip writes due times that were skipped together.
func (f *jobFold) skip(ctx context.Context, e *logged[run.Event]) error {
	alone := ledger.New(ledger.Options{})
	alone.Fold(e.value)
	return f.storeSkip(ctx, model.Key{Text: fmt.Sprintf("~%d/%d", e.at.Partition, e.at.Offset)}, alone.Skips()[0], e.value.Cluster, e.at)
}

func (f *jobFold) storeSkip(ctx context.Context, k model.Key, s ledger.Skip, cluster string, cause *model.Record) error {
	if err := f.w.Exec(ctx, `INSERT INTO runs (run, job, due, state, begun, count, cluster, worker, trigger, body)
		VALUES (?, ?, ?, ?, 0, ?, ?, '', '', ?)`,
		k.Column(), f.job, model.Micros(s.Due), model.StateColumn(run.StateSkipped), s.Count, cluster, f.w.packer.PackSkip(&s)); err != nil {
		return fmt.Errorf("storing skipped due times: %w", err)
	}
	f.summary.Skips++
	f.summary.Newest = max(f.summary.Newest, model.Micros(s.Through))
	f.counts.skip(f.job, cluster, model.Micros(s.Due), int64(max(s.Count, 1)))
	f.counts.days.AddSkip(&s, cluster, 1)
	if s.Count == 0 {
		if err := f.w.noteGap(ctx, f.name, s.Due, s.Through, model.GapUnknownSkip); err != nil {
			return err
		}
	}
	row := model.SkipRow(&s)
	f.publish(model.Change{Kind: model.KindRun, Job: f.name, Cluster: cluster, Row: &row}, cause)
	return nil
}

// publish adds a change caused by record r.
func (b *batch) publish(c model.Change, r *model.Record) {
	c.Topic, c.Partition, c.Offset = r.Topic, r.Partition, r.Offset
	b.folded.Changes = append(b.folded.Changes, c)
}

// begunAside is in the column begun of a run that has started but is in no strip.
const begunAside = 3
