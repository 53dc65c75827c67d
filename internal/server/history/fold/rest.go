package fold

import (
	"context"
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// entry stores an audit record or a notice, which must be a JSON object.
func (b *batch) entry(r *model.Record) error {
	if r.Value == nil {
		return nil
	}
	e, err := admin.NewEntry(r.Place(), r.At, r.Value)
	if err == nil {
		b.entries = append(b.entries, logged[admin.Entry]{e, r})
	}
	return err
}

func (b *batch) writeEntries(ctx context.Context) error {
	for i := range b.entries {
		e := &b.entries[i]
		kind := model.KindAudit
		if strings.HasSuffix(e.at.Topic, "notices") {
			kind = model.KindNotice
			if err := b.w.noteDeadline(ctx, e.value.Record); err != nil {
				return fmt.Errorf("storing a missed deadline: %w", err)
			}
		}
		if err := b.w.Exec(ctx, "REPLACE INTO entries (kind, at, id, job, by, body) VALUES (?, ?, ?, ?, ?, ?)",
			string(kind), model.Micros(e.value.At), e.value.ID, e.value.Job, e.value.By, []byte(e.value.Record)); err != nil {
			return fmt.Errorf("storing a record of %s: %w", e.at.Topic, err)
		}
		b.publish(model.Change{Kind: kind, Job: e.value.Job, Entry: &e.value}, e.at)
	}
	return nil
}
