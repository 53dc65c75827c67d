package auditlog

import (
	"cmp"
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// Read returns a page of the audit log from Kafka: the changes that users have made, newest first.
func Read(ctx context.Context, t *scan.Topics, f Filter) (Page, error) {
	return ReadTopic(ctx, t, t.Names.Audit(), &f)
}

// ReadTopic returns a page of the named topic, which is the audit log or that of notices, newest first. While it reads, it
// keeps no more than two pages in memory. It passes over unreadable records, which servers report.
func ReadTopic(ctx context.Context, t *scan.Topics, name string, f *Filter) (page Page, err error) {
	var all []Entry
	err = t.ReadSince(ctx, name, nil, f.Since, func(r *kgo.Record) (err error) {
		if !topic.MayContain(r.Value, f.Job) || !topic.MayContain(r.Value, f.By) {
			return nil
		}
		if e, unreadable := NewEntry(scan.PlaceOf(r), r.Timestamp, r.Value); unreadable == nil && f.Match(&e) {
			e.Record = e.Record.Clone() // the original would keep its whole batch in memory
			all = append(all, e)
		}
		if len(all) > 2*f.Rows() {
			all, page.Next, err = paging.Cut(all, f.Page)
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
	page.Entries, next, err = paging.Cut(all, f.Page)
	page.Next = cmp.Or(next, page.Next)
	return page, err
}
