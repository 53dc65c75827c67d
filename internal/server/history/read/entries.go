package read

import (
	"context"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// Audit implements admin.Reader.
func (d *Reader) Audit(ctx context.Context, f admin.EntryFilter) (admin.EntryPage, error) {
	return d.entries(ctx, model.KindAudit, &f)
}

// Notices implements admin.Reader.
func (d *Reader) Notices(ctx context.Context, f admin.EntryFilter) (admin.EntryPage, error) {
	return d.entries(ctx, model.KindNotice, &f)
}

func (d *Reader) entries(ctx context.Context, kind model.Kind, f *admin.EntryFilter) (page admin.EntryPage, err error) {
	start, err := f.Start()
	if err != nil {
		return page, err
	}
	where := &conditions{}
	where.and("kind = ? AND at >= ? AND (at, id) < (?, ?)", string(kind), model.Micros(f.Since), start.Micros, start.ID)
	where.equal("job", f.Job)
	where.equal("by", f.By)
	var entries []admin.Entry
	err = d.view(ctx, func(q *snapshot) error {
		q.everVisible(where, "job")
		return q.each("SELECT id, at, job, by, body FROM entries WHERE "+where.String()+" ORDER BY at DESC, id DESC LIMIT ?",
			append(where.args, q.sqlLimit(f.Rows()+1)), func(scan func(...any) error) error {
				var e admin.Entry
				var at int64
				if err := scan(&e.ID, &at, &e.Job, &e.By, (*[]byte)(&e.Record)); err != nil {
					return err
				}
				e.At = model.Instant(at)
				if visible, err := q.entryVisible(kind, &e); !visible {
					return err
				}
				entries = append(entries, q.visibility.concealedEntry(kind, e))
				return enough(len(entries), f.Rows()+1)
			})
	})
	if err == nil {
		page.Entries, page.Next, err = admin.Cut(entries, f.Page)
	}
	return page, err
}
