package notices

import (
	"context"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/deletions"
	"github.com/belfry-cron/belfry/internal/admin/entries"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// hideInNotices removes the excerpts of deleted output from the records of notices.
func hideInNotices(ctx context.Context, t *scan.Topics, entries []entries.Entry) error {
	var due []time.Time
	for i := range entries {
		var n run.Notice
		if err := topic.Unmarshal(entries[i].Record, &n); err == nil && n.Outcome.HasExcerpt() {
			due = append(due, n.Due)
		}
	}
	deleted, err := deletions.ReadFor(ctx, t, due)
	for i := range entries {
		entries[i].Record, _ = deleted.Notice(entries[i].Record)
	}
	return err
}

// Read implements admin.Reader.
func Read(ctx context.Context, t *scan.Topics, f entries.Filter) (entries.Page, error) {
	page, err := entries.Read(ctx, t, t.Names.Notices(), &f)
	if err == nil {
		err = hideInNotices(ctx, t, page.Entries)
	}
	if err != nil {
		return entries.Page{}, err
	}
	return page, nil
}
