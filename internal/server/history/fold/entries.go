package fold

import (
	"bytes"
	"context"
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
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

// noteDeadline stores the deadline of a record of the notices topic, if it has one. States have all
// deadlines, but Kafka keeps only the latest state, and those of releases up to 0.8 have none.
func (w *Writer) noteDeadline(ctx context.Context, record []byte) error {
	if !bytes.Contains(record, []byte(`"until"`)) {
		return nil
	}
	n, _ := topic.DecodeNotice(record) // an unreadable one has no occasion
	aboutDeadline := n.When == job.WhenNotDone || n.When == job.WhenNoSuccess
	if n.Type != run.NoticeTold || !aboutDeadline {
		return nil
	}
	return w.storeDeadline(ctx, n.Job, &jobstate.Deadline{Due: n.Due, Until: n.Until, Cluster: n.Cluster})
}

func (w *Writer) storeDeadline(ctx context.Context, name string, d *jobstate.Deadline) error {
	return w.Exec(ctx, "INSERT OR IGNORE INTO deadlines (job, due, until, cluster) VALUES (?, ?, ?, ?)", name, model.Micros(d.Due), model.Micros(d.Until), d.Cluster)
}
