package fold

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// FoldDeletions applies deletions of output ahead of their audit records. The offsets of the history stay as they are.
func (w *Writer) FoldDeletions(ctx context.Context, deletions admin.Deletions) error {
	b := w.newBatch()
	b.deletions = deletions
	return b.w.Transaction(ctx, b.writeDeletions)
}

// writeDeletions stores the batch's deletions, and removes their output from the file.
func (b *batch) writeDeletions(ctx context.Context) error {
	fresh, jobs := admin.Deletions{}, map[string]bool{}
	for id, d := range b.deletions {
		inserted, err := b.w.First(ctx, "INSERT OR IGNORE INTO deletions VALUES (?, ?, ?, ?) RETURNING run",
			[]any{string(id), d.By, model.Micros(d.At), d.IsParent}, new(string))
		if err != nil {
			return fmt.Errorf("storing the deletion of the output of run %s: %w", id, err)
		}
		if inserted {
			fresh[id], jobs[d.Job] = d, true
		}
	}
	b.folded.DeletesOutput = len(b.deletions) > 0
	if len(fresh) > 0 {
		b.w.emptyLogAt = time.Now()
	}
	for id := range fresh {
		if err := b.scrubRun(ctx, fresh, id); err != nil {
			return fmt.Errorf("deleting the output of run %s: %w", id, err)
		}
	}
	for name := range jobs {
		if err := b.scrubLetters(ctx, fresh, name); err != nil {
			return fmt.Errorf("deleting output from the dead letters of %s: %w", name, err)
		}
		if err := b.scrubNotices(ctx, fresh, name); err != nil {
			return fmt.Errorf("deleting output from the notices of %s: %w", name, err)
		}
	}
	return nil
}

// emptyLog removes the old pages with deleted output from the file and its WAL. A long read prevents that, and
// each try waits for it, so it is not repeated at once.
func (w *Writer) emptyLog(ctx context.Context) {
	if w.emptyLogAt.IsZero() || time.Now().Before(w.emptyLogAt) {
		return
	}
	var busy bool
	err := w.conn.QueryRowContext(ctx, "PRAGMA wal_checkpoint(TRUNCATE)").Scan(&busy, new(int), new(int))
	w.emptyLogAt = time.Time{}
	if err != nil || busy {
		w.emptyLogAt = time.Now().Add(time.Minute)
	}
}

func (b *batch) scrubRun(ctx context.Context, deleted admin.Deletions, id run.ID) error {
	if err := b.w.RemoveTail(ctx, "run = ?", model.KeyOf(id).Column()); err != nil {
		return err
	}
	r := ledger.Run{ID: id, Job: deleted[id].Job}
	var row int64
	var body []byte
	known, err := b.w.First(ctx, "SELECT r.id, r.cluster, r.body FROM runs r JOIN jobs j ON j.id = r.job WHERE r.run = ? AND j.name = ?",
		[]any{model.KeyOf(id).Column(), r.Job}, &row, &r.Cluster, &body)
	if err != nil || !known {
		return err
	}
	if err := b.w.packer.Unpack(body, &r); err != nil {
		return err
	}
	r = deleted.Run(r)
	return b.w.Exec(ctx, "UPDATE runs SET body = ? WHERE id = ?", b.w.packer.Pack(&r), row)
}

func (b *batch) scrubLetters(ctx context.Context, deleted admin.Deletions, job string) error {
	bodies := map[string][]byte{}
	err := b.w.Each(ctx, "SELECT id, body FROM dead WHERE job = ? OR run IS NULL", []any{job}, func(scan func(...any) error) error {
		var id string
		var body []byte
		if err := scan(&id, &body); err != nil {
			return err
		}
		stored, err := topic.DecodeDeadLetter(body)
		if l, changed := deleted.Letter(stored); changed {
			bodies[id], err = topic.EncodeDeadLetter(l)
		}
		return err
	})
	if err != nil {
		return err
	}
	for id, body := range bodies {
		if err := b.w.Exec(ctx, "UPDATE dead SET body = ? WHERE id = ?", body, id); err != nil {
			return err
		}
	}
	return nil
}

func (b *batch) scrubNotices(ctx context.Context, deleted admin.Deletions, job string) error {
	var updates [][]any
	err := b.w.Each(ctx, "SELECT at, id, body FROM entries WHERE kind = 'notice' AND job = ?", []any{job}, func(scan func(...any) error) error {
		var at int64
		var id string
		var stored []byte
		err := scan(&at, &id, &stored)
		if body, changed := deleted.Notice(stored); changed {
			updates = append(updates, []any{body, at, id})
		}
		return err
	})
	if err != nil {
		return err
	}
	for _, args := range updates {
		if err := b.w.Exec(ctx, "UPDATE entries SET body = ? WHERE kind = 'notice' AND at = ? AND id = ?", args...); err != nil {
			return err
		}
	}
	return nil
}

// dropDeletedOutput removes deleted output from the batch. Topics are read independently, so in a rebuild
// a deletion can come before the records that it is about.
func (b *batch) dropDeletedOutput(ctx context.Context) error {
	deleted := admin.Deletions{}
	err := b.w.Each(ctx, "SELECT run FROM deletions", nil, func(scan func(...any) error) error {
		var id string
		err := scan(&id)
		deleted[run.ID(id)] = admin.Deletion{}
		return err
	})
	if err != nil || len(deleted) == 0 {
		return err
	}
	b.outputs = slices.DeleteFunc(b.outputs, deleted.Has)
	for _, j := range b.order {
		for i := range j.events {
			e := &j.events[i].value
			e.Outcome = deleted.Outcome(e.Run, e.Outcome)
		}
	}
	for i := range b.letters {
		b.letters[i].value, _ = deleted.Letter(b.letters[i].value)
	}
	for i := range b.entries {
		if e := &b.entries[i]; e.at.Topic == b.w.o.Names.Notices() {
			e.value.Record, _ = deleted.Notice(e.value.Record)
		}
	}
	return nil
}
