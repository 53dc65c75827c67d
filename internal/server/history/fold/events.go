package fold

import (
	"fmt"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// jobBatch contains the records of a batch about one job.
type jobBatch struct {
	name   string
	events []*logged[run.Event]
}

func (b *batch) event(r *model.Record) error {
	entry := &logged[run.Event]{at: r}
	e := &entry.value
	err := topic.DecodeEventInto(e, r.Value)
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
	j.events = append(j.events, entry)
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
	// quiet says that listeners are not told of each run.
	quiet bool
}

// newJobFold returns a fold with room for so many runs.
func (b *batch) newJobFold(name string, runs int) *jobFold {
	id := b.w.ensureJob(name)
	return &jobFold{
		batch: b, job: id, name: name, summary: b.w.DirtySummary(id),
		ledger: ledger.New(ledger.Options{}), runs: make(map[run.ID]*touched, runs),
	}
}

func (b *batch) writeEvents() {
	for _, j := range b.order {
		f := b.newJobFold(j.name, len(j.events)/3+1)
		for _, e := range j.events {
			f.fold(e)
		}
		f.storeAll()
	}
}

func (f *jobFold) fold(e *logged[run.Event]) {
	switch {
	case e.value.Run != "":
		f.load(e.value.Run).last = e.at
		f.ledger.Fold(e.value)
		if ledger.Settles(&e.value) {
			f.settle(&e.value)
		}
	case e.value.Type == run.EventSkipped:
		f.skip(e)
	case e.value.Type == run.EventClockSetBack:
		f.setBack(e)
	case e.value.Type == run.EventBackfill && e.value.Progress != nil:
		f.backfill(e)
	}
}

func (f *jobFold) storeAll() {
	for _, t := range f.order {
		f.store(t)
	}
}

// load adds a run from the file to the ledger, once. The run is not counted until it is stored again.
func (f *jobFold) load(id run.ID) *touched {
	if t := f.runs[id]; t != nil {
		return t
	}
	t := &touched{id: id}
	f.runs[id] = t
	f.order = append(f.order, t)
	row := model.Row{Key: model.KeyOf(id), Job: f.name}
	known := f.w.Query("SELECT id, cluster, body FROM runs WHERE run = ? AND job = ?", row.Key.Column(), f.job).First(&t.row, &row.Cluster, &row.Body)
	if known {
		r := f.w.RunOf(row)
		t.before = new(model.ColumnsOf(r))
		f.counts.run(f.job, r, t.before, -1)
		f.ledger.Put(*r)
	}
	return t
}

// store writes the current state of a run from the ledger.
func (f *jobFold) store(t *touched) {
	r, _ := f.ledger.Run(t.id)
	r.Orphaned = r.Ended() && !r.BelongsTo(f.w.creation(f.name)) // the new job may still take over a run that has not started
	c := model.ColumnsOf(&r)
	f.storeRow(t, &c, f.w.Pack(&r))
	if r.Original != "" && r.Ended() && r.State != run.StateSkipped {
		// Earlier releases only know this form of the mark, which cannot be taken back.
		f.storeSettlement(ledger.Settlement{Dead: r.Original, Decision: ledger.Requeued}, r.EndedAt)
	}
	f.summary.Change(t.before, &c)
	if r.Marked != nil {
		f.summary.Marked = nil
	}
	f.counts.run(f.job, &r, &c, 1)
	if f.quiet {
		return
	}
	row := model.RowOf(&r)
	f.publish(model.Change{Kind: model.KindRun, Job: f.name, Cluster: r.Cluster, Run: r.ID, Row: &row}, t.last)
}

func (f *jobFold) storeRow(t *touched, c *model.Columns, body []byte) {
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
	ended, waits := model.NullIfZero(c.Ended), model.Nullable(c.Waits, c.Waiting)
	if t.before == nil {
		f.w.Exec(`INSERT INTO runs
			(run, job, due, state, begun, duration, lateness, ended, waits, cluster, worker, trigger, exit, body)
			VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
			c.Key.Column(), f.job, c.Due, model.StateColumn(c.State), begun, duration, lateness, ended, waits,
			c.Cluster, c.Worker, string(c.Trigger), exit, body)
		return
	}
	if t.before.Due != c.Due { // its first event had no due time
		f.w.Exec("UPDATE runs SET due = ? WHERE id = ?", c.Due, t.row)
	}
	f.w.Exec(`UPDATE runs SET
		state = ?, begun = ?, duration = ?, lateness = ?, ended = ?, waits = ?, cluster = ?, worker = ?, trigger = ?, exit = ?, body = ?
		WHERE id = ?`,
		model.StateColumn(c.State), begun, duration, lateness, ended, waits, c.Cluster, c.Worker, string(c.Trigger), exit, body, t.row)
}

// maxBackfills is the maximum number of backfills kept for each job.
const maxBackfills = 100

// backfill stores the state of a backfill.
func (f *jobFold) backfill(e *logged[run.Event]) {
	body, err := topic.Marshal(e.value.Progress)
	f.w.Check(err)
	f.w.Exec("REPLACE INTO backfills (job, id, at, body) VALUES (?, ?, ?, ?)",
		f.job, e.value.Progress.ID, model.Micros(e.value.At), body)
	f.publish(model.Change{Kind: model.KindJob, Job: f.name}, e.at)
	f.w.Exec(`DELETE FROM backfills WHERE job = ? AND (at, id) <=
		(SELECT at, id FROM backfills WHERE job = ? ORDER BY at DESC, id DESC LIMIT 1 OFFSET ?)`, f.job, f.job, maxBackfills)
}

// skip writes due times that were skipped together.
func (f *jobFold) skip(e *logged[run.Event]) {
	alone := ledger.New(ledger.Options{})
	alone.Fold(e.value)
	f.storeSkip(model.Key{Text: fmt.Sprintf("~%d/%d", e.at.Partition, e.at.Offset)}, alone.Skips()[0], e.value.Cluster, e.at)
}

func (f *jobFold) storeSkip(k model.Key, s ledger.Skip, cluster string, cause *model.Record) {
	f.w.Exec(`INSERT INTO runs (run, job, due, state, begun, count, cluster, worker, trigger, body)
		VALUES (?, ?, ?, ?, 0, ?, ?, '', '', ?)`,
		k.Column(), f.job, model.Micros(s.Due), model.StateColumn(run.StateSkipped), s.Count, cluster, f.w.PackSkip(&s))
	f.summary.Skips++
	f.summary.Newest = max(f.summary.Newest, model.Micros(s.Through))
	f.counts.skip(f.job, &s, cluster, 1)
	if s.Count == 0 {
		f.w.noteGap(f.name, s.Due, s.Through, model.GapUnknownSkip)
	}
	row := model.SkipRow(&s)
	f.publish(model.Change{Kind: model.KindRun, Job: f.name, Cluster: cluster, Row: &row}, cause)
}

// publish adds a change caused by record r.
func (b *batch) publish(c model.Change, r *model.Record) {
	c.Topic, c.Partition, c.Offset = r.Topic, r.Partition, r.Offset
	b.folded.Changes = append(b.folded.Changes, c)
}

// begunAside is in the column begun of a run that has started but is in no strip.
const begunAside = 3
