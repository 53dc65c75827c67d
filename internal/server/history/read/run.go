package read

import (
	"context"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// Run implements admin.Reader. The outcome of a successful attempt has no Tail.
func (d *Reader) Run(ctx context.Context, prefix string) (ledger.Run, error) {
	detail, err := d.RunDetail(ctx, prefix)
	return detail.Run, err
}

// runs returns the first visible runs r of jobs j that match the conditions, in an order.
func (q *snapshot) runs(where *conditions, order string, most int) (runs []ledger.Run) {
	q.everVisible(where, "j.name")
	for row := range q.RunRows("", where.String()+" ORDER BY "+order+" LIMIT ?", append(where.args, q.sqlLimit(most))...) {
		if r := q.visibleRun(row); r != nil {
			runs = append(runs, *r)
		}
		if len(runs) == most {
			break
		}
	}
	return runs
}

// runsIn returns the visible runs in an unfinished state that were due first.
func (q *snapshot) runsIn(state run.State, most int) []ledger.Run {
	return q.runs(inState(state), "r.due", most)
}

// RunDetail is like Run, with what else the history knows about the run.
func (d *Reader) RunDetail(ctx context.Context, prefix string) (RunDetail, error) {
	return view(ctx, d, func(q *snapshot) RunDetail {
		r := q.named(prefix)
		if q.Failed() {
			return RunDetail{}
		}
		waits := q.situation(d.o.Now())
		detail := RunDetail{Run: r, Row: model.RowOf(&r), Hosts: q.children(&r, waits), Tail: q.keptTail(&r)}
		detail.Row.Wait = waits.WaitOf(&r)
		if def := ranBy(q.appliedTo(r.Job), &r); def.digest != "" {
			detail.Row.Version, detail.Definition = def.digest, new(q.definition(def))
		}
		return detail
	})
}

// named returns the run whose ID has the given prefix. The snapshot fails unless there is exactly one.
func (q *snapshot) named(prefix string) ledger.Run {
	lower := strings.ToLower(prefix)
	var ranges [][2]any
	if least, most, ok := model.UUIDRange(lower); ok {
		ranges = append(ranges, [2]any{least, most})
	}
	for _, text := range slices.Compact([]string{lower, prefix}) {
		ranges = append(ranges, [2]any{text, text + "\x7f"}) // IDs contain no byte above 0x7e
	}
	var all []ledger.Run
	for _, r := range ranges {
		where := condition("r.run BETWEEN ? AND ? AND r.count IS NULL", r[0], r[1])
		all = append(all, q.runs(where, "r.run", runs.MaxMatches)...)
	}
	r, err := runs.Only(prefix, all)
	q.Check(err)
	return r
}

// ranBy returns the definition that a run used. Its events contain the version:
// the result is the latest definition with this version that was applied before
// the last attempt was enqueued, according to the clocks of the writers, or
// otherwise the latest with this version. Events of earlier releases have no
// version; then it is the definition that was current at that time. The result
// is empty if it is unknown.
func ranBy(all []applied, r *ledger.Run) applied {
	enqueued := r.EnqueuedAt
	if a, ok := r.Last(); ok && !a.EnqueuedAt.IsZero() {
		enqueued = a.EnqueuedAt
	}
	at := model.Micros(enqueued)
	before := func(a applied) bool { return a.at <= at }
	same := func(a applied) bool { return a.version == r.Version }
	if r.Version == "" {
		i := slices.IndexFunc(all, before)
		if i < 0 || enqueued.IsZero() {
			return applied{}
		}
		return all[i]
	}
	if i := slices.IndexFunc(all, func(a applied) bool { return same(a) && before(a) }); i >= 0 {
		return all[i]
	}
	if i := slices.IndexFunc(all, same); i >= 0 {
		return all[i]
	}
	return applied{}
}

// keptTail is like tailOf, but leaves out what the next pruning removes.
func (q *snapshot) keptTail(r *ledger.Run) Tail {
	if r.State == run.StateSucceeded {
		var strip []byte
		known := q.Query("SELECT strip FROM stands WHERE job = ?", q.JobID(r.Job)).First(&strip)
		if !known || !model.KeepsOutput(q.StripOf(strip), r.ID, r.Host) {
			return Tail{Chunks: []run.Output{}}
		}
	}
	return q.tailOf(r.ID)
}

// Output returns the end of a run's output, also for unfinished runs and, without a
// scope, for unknown ones.
func (d *Reader) Output(ctx context.Context, id run.ID) (Tail, error) {
	return view(ctx, d, func(q *snapshot) Tail {
		if q.visibility != nil {
			q.named(string(id)) // fails for a hidden run
		}
		return q.tailOf(id)
	})
}

// OutputTail implements runs.HistoryReader.
func (d *Reader) OutputTail(ctx context.Context, id run.ID) ([]run.Output, error) {
	tail, err := d.Output(ctx, id)
	if len(tail.Chunks) > 0 {
		tail.Chunks[0].CutBytes += tail.Before
	}
	return tail.Chunks, err
}

func (q *snapshot) tailOf(id run.ID) Tail {
	tail := Tail{Chunks: []run.Output{}}
	var number, at int64
	known := q.Query("SELECT id, bytes FROM tails WHERE run = ?", model.KeyOf(id).Column()).First(&number, &tail.Before)
	if !known {
		return Tail{Chunks: q.placeholderOf(id)}
	}
	const query = "SELECT fence, seq, attempt, at, stream, cut, last, data FROM chunks WHERE tail = ? ORDER BY fence DESC, seq DESC"
	o, room := run.Output{V: 1, Run: id}, model.TailBytes
	for range q.Query(query, number).Rows(&o.Fence, &o.Seq, &o.Attempt, &at, &o.Stream, &o.CutBytes, &o.Last, &o.Data) {
		o.At = model.Instant(at)
		if over := len(o.Data) - room; over > 0 {
			o.Data, o.CutBytes = o.Data[over:], 0 // the removed part was before it
		}
		room -= len(o.Data)
		tail.Before -= o.CutBytes + int64(len(o.Data))
		tail.Chunks = append(tail.Chunks, o)
		if room == 0 {
			break
		}
	}
	slices.Reverse(tail.Chunks)
	return tail
}

// placeholderOf returns what stands for the output of a run, or nothing if that is not deleted.
func (q *snapshot) placeholderOf(id run.ID) []run.Output {
	var d auditlog.Deletion
	var at int64
	deleted := q.Query("SELECT by, at FROM deletions WHERE run = ? AND NOT parent", string(id)).First(&d.By, &at)
	if !deleted {
		return []run.Output{}
	}
	d.At = model.Instant(at)
	return []run.Output{d.Placeholder(id, 1)}
}

// RanBy returns a run and the definition that it ran by, which is nil if it is not known.
// Package mutate calls it about runs that are to be repeated, cancelled or discarded.
func (d *Reader) RanBy(ctx context.Context, id run.ID) (ledger.Run, *job.Job, error) {
	detail, err := d.RunDetail(ctx, string(id))
	if err != nil || detail.Definition == nil {
		return detail.Run, nil, err
	}
	return detail.Run, &detail.Definition.Job.Job, nil
}
