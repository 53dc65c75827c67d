package read

import (
	"context"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// subjectOfEntry is the text in which auditlog.Filter.Subject searches. The sides of an edit have the name of a job.
const subjectOfEntry = `(SELECT iif(r ->> '$.action' IN ('` + string(audit.JobPut) + `', '` + string(audit.JobDelete) + `'), '', lower(concat_ws(' ',
	r ->> '$.after.name', r ->> '$.before.name', r ->> '$.after.hosts', r ->> '$.after.id', r ->> '$.before.id'))) FROM (SELECT CAST(body AS TEXT) r))`

// Audit implements admin.Reader.
func (d *Reader) Audit(ctx context.Context, f auditlog.Filter) (auditlog.Page, error) {
	return d.entries(ctx, model.KindAudit, &f)
}

// Notices implements admin.Reader.
func (d *Reader) Notices(ctx context.Context, f auditlog.Filter) (auditlog.Page, error) {
	return d.entries(ctx, model.KindNotice, &f)
}

func (d *Reader) entries(ctx context.Context, kind model.Kind, f *auditlog.Filter) (page auditlog.Page, err error) {
	start, err := f.Start()
	if err != nil {
		return page, err
	}
	where := condition("kind = ? AND at BETWEEN ? AND ?", string(kind), model.Micros(f.Since), start.Micros)
	where.and("(at, length(id), id) < (?, ?, ?)", start.Micros, len(start.ID), start.ID)
	where.equal("job", f.Job)
	where.equal("by", f.By)
	where.hasWords("lower(job)", f.JobPart)
	where.hasWords("lower(by)", f.ByPart)
	where.hasWords(subjectOfEntry, f.Subject)
	if kind == model.KindAudit && !f.AutomaticPauses { // commands and the API list what Kafka has
		where.and("(by != 'belfry' OR CAST(body AS TEXT) ->> '$.action' IS NOT ?)", string(audit.JobPauseAfterFailures))
	}
	if f.HostChanges {
		where.and("job = '' AND CAST(body AS TEXT) ->> '$.action' IN (?, ?)", string(audit.HostAdd), string(audit.HostRemove))
	}
	all, err := view(ctx, d, func(q *snapshot) (rows []auditlog.Entry) {
		q.everVisible(where, "job")
		// The order is that of paging.Cursor. Only the keys are sorted, because all jobs of an apply have the same time.
		keys := "SELECT kind, at, id FROM entries WHERE " + where.String() + " ORDER BY at DESC, length(id) DESC, id DESC LIMIT -1"
		query := "SELECT id, at, job, by, body FROM (" + keys + ") CROSS JOIN entries USING (kind, at, id)"
		var e auditlog.Entry
		var at int64
		for range q.Query(query, where.args...).Rows(&e.ID, &at, &e.Job, &e.By, (*[]byte)(&e.Record)) {
			e.At = model.Instant(at)
			if q.entryVisible(kind, &e) {
				rows = append(rows, q.visibility.concealedEntry(kind, e))
			}
			if len(rows) > f.Rows() {
				break
			}
		}
		return rows
	})
	if err == nil {
		page.Entries, page.Next, err = paging.Cut(all, f.Page)
	}
	return page, err
}
