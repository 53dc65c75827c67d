package fold

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/core/audit"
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
	e, err := auditlog.NewEntry(r.Place(), r.At, r.Value)
	if err == nil {
		b.entries = append(b.entries, logged[auditlog.Entry]{e, r})
	}
	return err
}

func (b *batch) writeEntries() {
	for i := range b.entries {
		e := &b.entries[i]
		kind := model.KindAudit
		if strings.HasSuffix(e.at.Topic, "notices") {
			kind = model.KindNotice
			b.w.noteDeadline(e.value.Record)
		}
		if e.at.Moved { // the copy replaces its original, whose ID is another position
			b.w.Exec("DELETE FROM entries INDEXED BY entries_job WHERE kind = ? AND job = ? AND at = ? AND body = ?",
				string(kind), e.value.Job, model.Micros(e.value.At), []byte(e.value.Record))
		}
		b.w.Exec("REPLACE INTO entries (kind, at, id, job, by, body) VALUES (?, ?, ?, ?, ?, ?)",
			string(kind), model.Micros(e.value.At), e.value.ID, e.value.Job, e.value.By, []byte(e.value.Record))
		b.publish(model.Change{Kind: kind, Job: e.value.Job, Entry: &e.value}, e.at)
	}
}

// notePauseAfterFailures adds an automatic pause to the audit log, unless an earlier state of the job has done so.
func (b *batch) notePauseAfterFailures(name string, a *jobstate.Adjustments, state *model.Record) {
	const author = "belfry"
	noted := b.w.Query("SELECT count(*) FROM entries INDEXED BY entries_job WHERE kind = ? AND job = ? AND at = ? AND by = ?",
		string(model.KindAudit), name, model.Micros(a.PausedAt), author).Int()
	if noted > 0 {
		return
	}
	id := state.Place().String()
	body, err := topic.EncodeAudit(audit.Record{
		ID: id, At: a.PausedAt, By: author, Action: audit.JobPauseAfterFailures, Job: name,
		After: fmt.Appendf(nil, `{"failures":%d}`, a.PausedAfterFailures),
	})
	b.w.Check(err)
	b.w.Exec("REPLACE INTO entries (kind, at, id, job, by, body) VALUES (?, ?, ?, ?, ?, ?)", string(model.KindAudit), model.Micros(a.PausedAt), id, name, author, body)
}

// noteDeadline stores the deadline of a record of the notices topic, if it has one. States have all
// deadlines, but Kafka keeps only the latest state, and those of releases up to 0.8 have none.
func (w *Writer) noteDeadline(record []byte) {
	if !bytes.Contains(record, []byte(`"until"`)) {
		return
	}
	n, _ := topic.DecodeNotice(record) // an unreadable one has no occasion
	aboutDeadline := n.When == job.WhenNotDone || n.When == job.WhenNoSuccess
	if n.Type != run.NoticeTold || !aboutDeadline {
		return
	}
	w.storeDeadline(n.Job, &jobstate.Deadline{Due: n.Due, Until: n.Until, Cluster: n.Cluster})
}

func (w *Writer) storeDeadline(name string, d *jobstate.Deadline) {
	w.Exec("INSERT OR IGNORE INTO deadlines (job, due, until, cluster) VALUES (?, ?, ?, ?)", name, model.Micros(d.Due), model.Micros(d.Until), d.Cluster)
}
