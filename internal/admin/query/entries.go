package query

import (
	"cmp"
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// Notices implements admin.Reader.
func (t *Topics) Notices(ctx context.Context, f admin.EntryFilter) (admin.EntryPage, error) {
	page, err := t.entries(ctx, t.Names.Notices(), &f)
	if err == nil {
		err = t.hideInNotices(ctx, page.Entries)
	}
	if err != nil {
		return admin.EntryPage{}, err
	}
	return page, nil
}

// Audit implements admin.Reader.
func (t *Topics) Audit(ctx context.Context, f admin.EntryFilter) (admin.EntryPage, error) {
	return t.entries(ctx, t.Names.Audit(), &f)
}

// entries reads a page of a topic. It leaves unreadable records to the servers.
func (t *Topics) entries(ctx context.Context, name string, f *admin.EntryFilter) (page admin.EntryPage, err error) {
	var all []admin.Entry
	err = t.readSince(ctx, name, nil, f.Since, func(r *kgo.Record) (err error) {
		if !topic.MayContain(r.Value, f.Job) || !topic.MayContain(r.Value, f.By) {
			return nil
		}
		if e, unreadable := admin.NewEntry(placeOf(r), r.Timestamp, r.Value); unreadable == nil && f.Match(&e) {
			e.Record = e.Record.Clone() // the original would keep its whole batch in memory
			all = append(all, e)
		}
		if len(all) > 2*f.Rows() {
			all, page.Next, err = admin.Cut(all, f.Page)
		}
		return err
	})
	if kafka.Classify(err) == kafka.ClassTopicGone {
		return page, fmt.Errorf("topic %s does not exist. Create it with \"belfry topics create\" (%w)", name, err)
	}
	if err != nil {
		return page, fmt.Errorf("reading %s: %w", name, err)
	}
	var next string
	page.Entries, next, err = admin.Cut(all, f.Page)
	page.Next = cmp.Or(next, page.Next)
	return page, err
}
