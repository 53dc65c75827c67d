package read

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin"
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
func (q *snapshot) runs(where *conditions, order string, most int) ([]ledger.Run, error) {
	var runs []ledger.Run
	q.everVisible(where, "j.name")
	err := q.eachRun(where.String()+" ORDER BY "+order+" LIMIT ?", append(where.args, q.sqlLimit(most)), func(r *ledger.Run) error {
		if q.visibility.Run(r) {
			q.visibility.Conceal(r)
			runs = append(runs, *r)
		}
		return enough(len(runs), most)
	})
	return runs, err
}

// eachRun calls f for the runs r of jobs j that match a condition, including hidden ones.
func (q *snapshot) eachRun(where string, args []any, f func(*ledger.Run) error) error {
	return q.eachRunFrom("runs r", where, args, f)
}

// eachRunFrom is like eachRun, with the text that names the table r.
func (q *snapshot) eachRunFrom(table, where string, args []any, f func(*ledger.Run) error) error {
	return q.each("SELECT r.run, j.name, r.cluster, r.body FROM "+table+" JOIN jobs j ON j.id = r.job WHERE "+where, args, func(scan func(...any) error) error {
		var r ledger.Run
		var k any
		var body []byte
		if err := scan(&k, &r.Job, &r.Cluster, &body); err != nil {
			return err
		}
		r.ID = model.KeyFrom(k).ID()
		if err := q.d.packer.Unpack(body, &r); err != nil {
			return fmt.Errorf("run %s: %w", r.ID, err)
		}
		return f(&r)
	})
}

// RunDetail is like Run, with what else the history knows about the run.
func (d *Reader) RunDetail(ctx context.Context, prefix string) (RunDetail, error) {
	var detail RunDetail
	err := d.view(ctx, func(q *snapshot) error {
		r, err := q.named(prefix)
		if err != nil {
			return err
		}
		var jobID int64
		if _, err := q.first("SELECT id FROM jobs WHERE name = ?", []any{r.Job}, &jobID); err != nil {
			return err
		}
		about := detailsOf(q)
		detail.Run, detail.Row = r, model.RowOf(&r)
		var failed error
		waits := q.situation(d.o.Now(), &failed)
		detail.Row.Wait = waits.WaitOf(&r)
		if detail.Hosts, err = q.children(&r, waits); err != nil || failed != nil {
			return cmp.Or(err, failed)
		}
		def, err := about.ranBy(jobID, &r)
		if err != nil {
			return err
		}
		if detail.Row.Version = def.digest; def.digest != "" {
			if detail.Definition, err = about.definition(jobID, def.offset); err != nil {
				return err
			}
		}
		detail.Tail, err = about.tail(jobID, &r)
		return err
	})
	return detail, err
}

// named returns the run whose ID has the given prefix.
func (q *snapshot) named(prefix string) (ledger.Run, error) {
	lower := strings.ToLower(prefix)
	var ranges [][2]any
	if least, most, ok := model.UUIDRange(lower); ok {
		ranges = append(ranges, [2]any{least, most})
	}
	for _, text := range slices.Compact([]string{lower, prefix}) {
		ranges = append(ranges, [2]any{text, text + "\x7f"}) // IDs contain no byte above 0x7e
	}
	var runs []ledger.Run
	for _, r := range ranges {
		where := &conditions{}
		where.and("r.run BETWEEN ? AND ? AND r.count IS NULL", r[0], r[1])
		some, err := q.runs(where, "r.run", admin.MaxMatches)
		if err != nil {
			return ledger.Run{}, err
		}
		runs = append(runs, some...)
	}
	return admin.OnlyRun(prefix, runs)
}

// details reads the data that belongs to runs, and caches it.
type details struct {
	*snapshot
	definitions map[int64][]applied       // by job, latest first
	kept        map[int64]map[run.ID]bool // by job: the runs whose output is kept regardless of their result
}

func detailsOf(q *snapshot) *details {
	return &details{q, map[int64][]applied{}, map[int64]map[run.ID]bool{}}
}

// applied is a definition that was applied.
type applied struct {
	offset, at      int64
	digest, version string // empty for a removal
}

// ranBy returns the definition that a run used. Its events contain the version:
// the result is the latest definition with this version that was applied before
// the last attempt was enqueued, according to the clocks of the writers, or
// otherwise the latest with this version. Events of earlier releases have no
// version; then it is the definition that was current at that time. The result
// is empty if it is unknown.
func (d *details) ranBy(jobID int64, r *ledger.Run) (applied, error) {
	all, err := d.applied(jobID, r.Job)
	if err != nil {
		return applied{}, err
	}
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
			return applied{}, nil
		}
		return all[i], nil
	}
	if i := slices.IndexFunc(all, func(a applied) bool { return same(a) && before(a) }); i >= 0 {
		return all[i], nil
	}
	if i := slices.IndexFunc(all, same); i >= 0 {
		return all[i], nil
	}
	return applied{}, nil
}

// applied returns the definitions of a job. Hidden ones look like removals.
func (d *details) applied(jobID int64, name string) ([]applied, error) {
	if all, ok := d.definitions[jobID]; ok {
		return all, nil
	}
	var all []applied
	err := d.each("SELECT offset, applied, digest, version FROM definitions WHERE job = ? ORDER BY offset DESC", []any{jobID},
		func(scan func(...any) error) error {
			var a applied
			var digest, version sql.NullString
			err := scan(&a.offset, &a.at, &digest, &version)
			if visible, removed := d.visibility.revision(name, a.offset); visible && !removed {
				a.digest, a.version = digest.String, version.String
			}
			all = append(all, a)
			return err
		})
	d.definitions[jobID] = all
	return all, err
}

func (d *details) definition(jobID, offset int64) (*Definition, error) {
	var def Definition
	err := d.each(`SELECT d.digest, d.applied, d.by, c.body FROM definitions d LEFT JOIN contents c ON c.digest = d.digest
		WHERE d.job = ? AND d.offset = ?`, []any{jobID, offset}, func(scan func(...any) error) error {
		var err error
		def, err = scanDefinition(scan)
		return err
	})
	return &def, err
}

// keeps reports whether the output of a run is kept. For successful runs this
// is only the case if they are among the last of their job.
func (d *details) keeps(jobID int64, r *ledger.Run) (bool, error) {
	if r.State != run.StateSucceeded {
		return true, nil
	}
	last, ok := d.kept[jobID]
	if !ok {
		var body []byte
		known, err := d.first("SELECT strip FROM stands WHERE job = ?", []any{jobID}, &body)
		if err != nil {
			return false, err
		}
		last = map[run.ID]bool{}
		if known {
			strip, err := model.UnpackStrip(body)
			if err != nil {
				return false, err
			}
			for _, r := range strip[:min(len(strip), model.TailRuns)] {
				last[r.ID] = true
			}
		}
		d.kept[jobID] = last
	}
	return last[r.ID] || last[r.Parent], nil
}

// tail reads the end of a run's output.
func (d *details) tail(jobID int64, r *ledger.Run) (Tail, error) {
	tail := Tail{Chunks: []run.Output{}}
	keeps, err := d.keeps(jobID, r)
	if err != nil || !keeps {
		return tail, err
	}
	return d.tailOf(r.ID)
}

// Output returns the end of a run's output, also for unfinished runs and, without a
// scope, for unknown ones.
func (d *Reader) Output(ctx context.Context, id run.ID) (Tail, error) {
	var tail Tail
	err := d.view(ctx, func(q *snapshot) (err error) {
		if q.visibility != nil {
			if _, err := q.named(string(id)); err != nil {
				return err
			}
		}
		tail, err = q.tailOf(id)
		return err
	})
	return tail, err
}

// OutputTail implements query.HistoryReader.
func (d *Reader) OutputTail(ctx context.Context, id run.ID) ([]run.Output, error) {
	tail, err := d.Output(ctx, id)
	if len(tail.Chunks) > 0 {
		tail.Chunks[0].CutBytes += tail.Before
	}
	return tail.Chunks, err
}

func (q *snapshot) tailOf(id run.ID) (Tail, error) {
	tail := Tail{Chunks: []run.Output{}}
	var number int64
	known, err := q.first("SELECT id, bytes FROM tails WHERE run = ?", []any{model.KeyOf(id).Column()}, &number, &tail.Before)
	if err != nil {
		return tail, err
	}
	if !known {
		tail.Chunks, err = q.placeholderOf(id)
		return tail, err
	}
	room := model.TailBytes
	err = q.each(`SELECT fence, seq, attempt, at, stream, cut, last, data FROM chunks
		WHERE tail = ? ORDER BY fence DESC, seq DESC`, []any{number}, func(scan func(...any) error) error {
		if room == 0 {
			return nil
		}
		o := run.Output{V: 1, Run: id}
		var at int64
		if err := scan(&o.Fence, &o.Seq, &o.Attempt, &at, &o.Stream, &o.CutBytes, &o.Last, &o.Data); err != nil {
			return err
		}
		o.At = model.Instant(at)
		if over := len(o.Data) - room; over > 0 {
			o.Data, o.CutBytes = o.Data[over:], 0 // the removed part was before it
		} else {
			tail.Before -= o.CutBytes
		}
		room -= len(o.Data)
		tail.Before -= int64(len(o.Data))
		tail.Chunks = append(tail.Chunks, o)
		return nil
	})
	slices.Reverse(tail.Chunks)
	return tail, err
}

// placeholderOf returns what stands for the output of a run, or nothing if that is not deleted.
func (q *snapshot) placeholderOf(id run.ID) ([]run.Output, error) {
	var d admin.Deletion
	var at int64
	deleted, err := q.first("SELECT by, at FROM deletions WHERE run = ? AND NOT parent", []any{string(id)}, &d.By, &at)
	if err != nil || !deleted {
		return []run.Output{}, err
	}
	d.At = model.Instant(at)
	return []run.Output{d.Placeholder(id, 1)}, nil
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
