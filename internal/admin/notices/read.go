package notices

import (
	"context"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// hideInNotices removes from the records of notices, in place, what they quote of output that a user has deleted.
func hideInNotices(ctx context.Context, t *scan.Topics, entries []auditlog.Entry) error {
	var due []time.Time
	for i := range entries {
		var n run.Notice
		if err := topic.Unmarshal(entries[i].Record, &n); err == nil && n.Outcome.HasExcerpt() {
			due = append(due, n.Due)
		}
	}
	deleted, err := auditlog.ReadDeletionsFor(ctx, t, due)
	for i := range entries {
		entries[i].Record, _ = deleted.Notice(entries[i].Record)
	}
	return err
}

// Read returns a page of the records about notices from Kafka, newest first, without what
// they quote of deleted output. Join turns them into notices.
func Read(ctx context.Context, t *scan.Topics, f auditlog.Filter) (auditlog.Page, error) {
	page, err := auditlog.ReadTopic(ctx, t, t.Names.Notices(), &f)
	if err == nil {
		err = hideInNotices(ctx, t, page.Entries)
	}
	if err != nil {
		return auditlog.Page{}, err
	}
	return page, nil
}
