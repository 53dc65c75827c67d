package fold

import (
	"context"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
	"github.com/belfry-cron/belfry/internal/server/history/schema"
)

// FoldDeletions applies deletions of output ahead of their audit records. The offsets of the history stay as they are.
func (w *Writer) FoldDeletions(ctx context.Context, deletions auditlog.Deletions) error {
	b := w.newBatch()
	b.deletions = deletions
	return b.w.Transaction(ctx, b.writeDeletions)
}

// writeDeletions stores the batch's deletions, and removes their output from the file.
func (b *batch) writeDeletions() {
	fresh, jobs := auditlog.Deletions{}, map[string]bool{}
	for id, d := range b.deletions {
		inserted := b.w.Exec("INSERT OR IGNORE INTO deletions VALUES (?, ?, ?, ?)", string(id), d.By, model.Micros(d.At), d.IsParent)
		if inserted > 0 {
			fresh[id], jobs[d.Job] = d, true
			b.w.emptyLogAt = time.Now()
		}
	}
	b.folded.DeletesOutput = len(b.deletions) > 0
	for id := range fresh {
		b.scrubRun(fresh, id)
	}
	for name := range jobs {
		b.scrubLetters(fresh, name)
		b.scrubNotices(fresh, name)
	}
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

func (b *batch) scrubRun(deleted auditlog.Deletions, id run.ID) {
	key := model.KeyOf(id)
	b.w.RemoveTail(key)
	for _, row := range slices.Collect(b.w.RunRows("", "r.run = ? AND j.name = ?", key.Column(), deleted[id].Job)) {
		r := deleted.Run(*b.w.RunOf(row))
		b.w.Exec("UPDATE runs SET body = ? WHERE id = ?", b.w.Pack(&r), row.ID)
	}
}

func (b *batch) scrubLetters(deleted auditlog.Deletions, job string) {
	scrubbed := map[string]run.DeadLetter{}
	var id string
	var body []byte
	for range b.w.Query("SELECT id, body FROM dead WHERE job = ? OR run IS NULL", job).Rows(&id, &body) {
		stored, err := topic.DecodeDeadLetter(body)
		b.w.Check(err)
		if l, changed := deleted.Letter(stored); changed {
			scrubbed[id] = l
		}
	}
	for id, l := range scrubbed {
		body, err := topic.EncodeDeadLetter(l)
		b.w.Check(err)
		b.w.Exec("UPDATE dead SET body = ? WHERE id = ?", body, id)
	}
}

func (b *batch) scrubNotices(deleted auditlog.Deletions, job string) {
	var updates [][]any
	var at int64
	var id string
	var stored []byte
	for range b.w.Query("SELECT at, id, body FROM entries WHERE kind = 'notice' AND job = ?", job).Rows(&at, &id, &stored) {
		if body, changed := deleted.Notice(stored); changed {
			updates = append(updates, []any{body, at, id})
		}
	}
	for _, args := range updates {
		b.w.Exec("UPDATE entries SET body = ? WHERE kind = 'notice' AND at = ? AND id = ?", args...)
	}
}

// dropDeletedOutput removes deleted output from the batch. Topics are read independently, so in a rebuild
// a deletion can come before the records that it is about.
func (b *batch) dropDeletedOutput() {
	deleted := auditlog.Deletions{}
	for _, id := range schema.Column[run.ID](b.w.Query("SELECT run FROM deletions")) {
		deleted[id] = auditlog.Deletion{}
	}
	if len(deleted) == 0 {
		return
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
}
