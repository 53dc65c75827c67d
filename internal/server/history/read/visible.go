package read

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/hex"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// This file applies a Visibility to the rows of queries. SQL leaves out the jobs that the
// scope has never covered, and Go checks the rows of the others before they are counted or
// paged, so that totals and cursors say nothing about hidden ones.

// everVisible requires that the scope has ever covered the job whose name is in a column. The
// plus keeps SQLite from choosing an index by this condition.
func (q *snapshot) everVisible(where *conditions, column string) {
	if q.visibility != nil {
		where.and("+"+column+" IN (SELECT key FROM json_each(?))", q.visibility.ever())
	}
}

// sqlLimit returns the LIMIT of a query for n visible rows. With a scope there is none, and the
// caller stops reading.
func (q *snapshot) sqlLimit(n int) int {
	if q.visibility != nil {
		return -1
	}
	return n
}

// runVisible checks a run that a record names. If the file does not have it, it checks
// what the record says about it.
func (q *snapshot) runVisible(named ledger.Run) bool {
	for row := range q.RunRows("", "r.run = ? AND j.name = ?", model.KeyOf(named.ID).Column(), named.Job) {
		return q.rowVisible(row)
	}
	return q.visibility.Run(&named)
}

// visibleRun returns the run of a row as the principal sees it, or nil.
func (q *snapshot) visibleRun(row model.Row) *ledger.Run {
	r := q.RunOf(row)
	if !q.visibility.Run(r) {
		return nil
	}
	q.visibility.Conceal(r)
	return r
}

// rowVisible checks a run or a skip.
func (q *snapshot) rowVisible(row model.Row) bool {
	if row.IsSkip {
		return q.visibility.cluster(row.Cluster) && q.visibility.Skip(q.SkipOf(row))
	}
	return q.visibility == nil || q.visibility.Run(q.RunOf(row))
}

func (q *snapshot) rowWithIDVisible(id int64) bool {
	return slices.ContainsFunc(slices.Collect(q.RunRows("", "r.id = ?", id)), q.rowVisible)
}

// letterVisible checks a dead letter. Those about unreadable records can contain any job.
func (q *snapshot) letterVisible(l *dead.Letter) bool {
	if q.visibility == nil || l.Run == nil {
		return q.visibility == nil || l.Timer != nil && q.visibility.At(l.Job, l.At)
	}
	at := startOf(l.Outcome, cmp.Or(l.Run.StagedAt, l.At))
	if !q.visibility.At(l.Job, at) || !q.visibility.cluster(l.Run.Cluster) {
		return false
	}
	return q.runVisible(ledger.Run{ID: l.Run.ID, Job: l.Job, Due: l.Run.Due, Trigger: l.Run.Trigger, EndedAt: at})
}

// entryVisible checks an audit record or a notice. Unreadable ones are hidden.
func (q *snapshot) entryVisible(kind model.Kind, e *auditlog.Entry) bool {
	if q.visibility == nil {
		return true
	}
	if kind == model.KindNotice {
		return q.noticeVisible(e)
	}
	r, err := topic.DecodeAudit(e.Record)
	switch {
	case err != nil || changesDefinition(&r):
		return err == nil && q.visibility.edit(&r)
	case r.Run == "" || !q.visibility.At(r.Job, r.At):
		return q.visibility.At(r.Job, r.At)
	}
	named := ledger.Run{ID: r.Run, Job: r.Job, Due: r.At, EndedAt: r.At}
	aboutOldRun := []audit.Action{audit.RunCancel, audit.RunDiscard, audit.RunMarkSucceeded, audit.RunDeleteOutput}
	if slices.Contains(aboutOldRun, r.Action) { // the others name a new run
		named.EndedAt = r.At.Add(-aftermath)
	}
	return q.runVisible(named)
}

func (q *snapshot) noticeVisible(e *auditlog.Entry) bool {
	n := q.toldNotice(e)
	if !q.visibility.At(n.Job, n.At) || !q.visibility.At(e.Job, e.At) || !q.visibility.cluster(n.Cluster) {
		return false
	}
	if n.Run == "" {
		return true
	}
	return q.runVisible(ledger.Run{ID: n.Run, Job: n.Job, Due: n.Due, Trigger: n.Trigger, EndedAt: startOf(n.Outcome, n.At)})
}

// startOf returns when the attempt of an outcome started, or otherwise if that is unknown.
func startOf(o *run.Outcome, otherwise time.Time) time.Time {
	if o == nil || o.StartedAt.IsZero() {
		return otherwise
	}
	return o.StartedAt
}

// edit reports whether the scope covers the definitions on both sides of an audit record.
func (v *Visibility) edit(r *audit.Record) bool {
	covers := func(side []byte, at time.Time) bool {
		covered, known := v.side(side)
		return len(side) == 0 || covered || !known && v.At(r.Job, at)
	}
	return covers(r.Before, r.At.Add(-time.Microsecond)) && covers(r.After, r.At)
}

// toldNotice returns the notice of an entry. For the result of a delivery, which does not name
// the run, that is the delivered notice if it may be hidden. An unreadable one is zero.
func (q *snapshot) toldNotice(e *auditlog.Entry) run.Notice {
	n, _ := topic.DecodeNotice(e.Record)
	if t := q.visibility.jobs[e.Job]; t == nil || n.Type == run.NoticeTold || n.ID == "" || model.Micros(e.At) >= t.clear {
		return n
	}
	const query = "SELECT body FROM entries INDEXED BY entries_job WHERE kind = ? AND job = ? AND at > ? ORDER BY at"
	var body sql.RawBytes
	for range q.Query(query, string(model.KindNotice), e.Job, model.Micros(e.At.Add(-aftermath))).Rows(&body) {
		if !topic.MayContain(body, n.ID) {
			continue
		}
		if told, _ := topic.DecodeNotice(body); told.ID == n.ID {
			return told
		}
	}
	return run.Notice{}
}

// VisibleChange returns a change as the principal in the context sees it, or nil.
func (d *Reader) VisibleChange(ctx context.Context, c *model.Change) (*model.Change, error) {
	return view(ctx, d, func(q *snapshot) *model.Change {
		visible := false
		v := q.visibility
		switch {
		case v == nil:
			visible = true
		case c.Kind == model.KindMember:
			b, concealed := *c.Heartbeat, *c
			b.JobFiles, concealed.Heartbeat = b.JobFiles.Concealed(), &b
			b.Expiring, b.Down = nil, nil
			b.ConcealJobs(q.hidesJob)
			c, visible = &concealed, true
		case c.Dead != nil:
			visible = q.letterVisible(c.Dead)
		case c.Entry != nil:
			visible = q.entryVisible(c.Kind, c.Entry)
		case c.Row != nil && c.Row.Skip != nil:
			visible = v.cluster(c.Cluster) && v.Skip(c.Row.Skip)
		case c.Row != nil && v.cluster(c.Cluster):
			visible = q.runVisible(ledger.Run{ID: c.Run, Job: c.Job, Due: c.Row.Due, EndedAt: c.Row.Due})
		case c.Kind == model.KindJob && c.Topic == d.o.Names.Jobs():
			var removed bool
			if visible, removed = v.revision(c.Job, c.Offset); removed {
				c = &model.Change{Kind: model.KindJob, Job: c.Job}
			}
		case c.Kind == model.KindJob:
			visible = v.Job(c.Job)
		}
		if !visible {
			return nil
		}
		return v.concealedChange(c)
	})
}

// HiddenSkip reports whether s is hidden from the principal in the context, or may be.
func (d *Reader) HiddenSkip(ctx context.Context, s *ledger.Skip) bool {
	v, err := d.Visibility(ctx)
	return err != nil || !v.Skip(s)
}

// summaries is the table stands, or a query with its arguments that replaces it.
type summaries struct {
	table string
	args  []any
}

// summariesOf returns the summaries of some jobs, or of all if there are no names. With a scope, those of hidden jobs
// are missing, and the others leave out hidden runs. Queries about jobs join it.
func (q *snapshot) summariesOf(names []string) summaries {
	v := q.visibility
	if v == nil {
		return summaries{table: "stands"}
	}
	jobs := v.current()
	if len(names) > 0 {
		clearTimes := map[string]int64{}
		for _, name := range v.visibleJobs(names) {
			clearTimes[name] = v.jobs[name].clear
		}
		jobs = model.JSONText(clearTimes)
	}
	const query = `SELECT j.id, j.name, s.running, s.queued, coalesce(s.last_success, 0), coalesce(s.last_end, 0), s.overdue,
		coalesce(s.last_success < v.value OR s.last_end < v.value, 0) OR EXISTS (SELECT 1 FROM runs WHERE job = j.id AND due < v.value)
		FROM json_each(?) v CROSS JOIN jobs j ON j.name = v.key CROSS JOIN stands s ON s.job = j.id`
	var (
		stored    []int64
		corrected [][]any
		id        int64
		name      string
		all       model.Summary
		overdue   any
		unclear   bool
	)
	for range q.Query(query, jobs).Rows(&id, &name, &all.Running, &all.Queued, &all.LastSuccess, &all.LastEnd, &overdue, &unclear) {
		if !unclear {
			stored = append(stored, id)
			continue
		}
		s := q.visibleSummary(id, name, &all)
		corrected = append(corrected, []any{
			id, hex.EncodeToString(model.PackStrip(s.Strip)), s.Failures(), s.Running, s.Queued, s.LastSuccess, s.LastEnd, model.NullIfZero(s.Oldest), overdue,
		})
	}
	return summaries{
		`(SELECT job, strip, failures, running, queued, last_success, last_end, oldest, overdue FROM stands
		WHERE job IN (SELECT value FROM json_each(?)) UNION ALL
		SELECT value->>0, unhex(value->>1), value->>2, value->>3, value->>4, value->>5, value->>6, value->>7, value->>8 FROM json_each(?))`,
		[]any{model.JSONText(stored), model.JSONText(corrected)},
	}
}

// visibleSummary computes the summary of a job from the visible runs of its strip and, if there are
// any, its unfinished ones. all is the summary of all its runs.
func (q *snapshot) visibleSummary(id int64, name string, all *model.Summary) *model.Summary {
	s, hidden := &model.Summary{Marked: map[run.ID]bool{}}, false
	for row := range q.RunRows("", "r.job = ? AND r.begun = 1 ORDER BY r.due DESC, r.run DESC LIMIT ?", id, model.StripRuns) {
		r := q.RunOf(row)
		if !q.visibility.Run(r) {
			hidden = true
			continue
		}
		c := model.ColumnsOf(r)
		s.Marked[r.ID] = r.Marked != nil
		s.NoteResult(&c)
		s.Strip = append(s.Strip, c.Strip())
		s.LastSuccess, s.LastEnd = max(s.LastSuccess, model.SuccessOf(&c)), max(s.LastEnd, model.EndOf(&c))
	}
	if !hidden && q.visibility.At(name, model.Instant(all.LastSuccess)) {
		s.LastSuccess = max(s.LastSuccess, all.LastSuccess)
	}
	if !hidden && q.visibility.At(name, model.Instant(all.LastEnd)) {
		s.LastEnd = max(s.LastEnd, all.LastEnd)
	}
	if all.Running+all.Queued == 0 {
		return s
	}
	unfinished := condition("r.job = ?", id)
	inStates(unfinished, []run.State{run.StateQueued, run.StateClaimed, run.StateStarted, run.StateWaiting})
	for row := range q.RunRows("", unfinished.String(), unfinished.args...) {
		r := q.RunOf(row)
		if !q.visibility.Run(r) {
			continue
		}
		c := model.ColumnsOf(r)
		s.Count(&c, 1)
		if c.Waiting {
			s.Oldest = min(cmp.Or(s.Oldest, c.Waits), c.Waits)
		}
	}
	return s
}
