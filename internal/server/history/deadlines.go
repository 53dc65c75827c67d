package history

import (
	"bytes"
	"context"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// deadlinesTable has the deadlines of done_by and expect_success_within that were missed. Only
// the first kind has a due time. Like blockedTable, it is no migration.
const deadlinesTable = `CREATE TABLE IF NOT EXISTS deadlines (
	job TEXT NOT NULL, due INTEGER NOT NULL, until INTEGER NOT NULL, cluster TEXT NOT NULL,
	PRIMARY KEY (job, due, until)) WITHOUT ROWID`

// wasMet is the condition that a run has met a deadline d after all. A notice
// not_done is sent early if a run seems to be too late.
const wasMet = `EXISTS (SELECT 1 FROM jobs j CROSS JOIN runs r INDEXED BY runs_job ON r.job = j.id
	WHERE j.name = d.job AND r.due = d.due AND r.state = 5 AND r.begun = 1 AND r.ended <= d.until)`

// noteDeadline stores the deadline of a record of the notices topic, if it has one. States have all
// deadlines, but Kafka keeps only the latest state, and those of releases up to 0.8 have none.
func (w *writer) noteDeadline(ctx context.Context, record []byte) error {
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

func (w *writer) storeDeadline(ctx context.Context, name string, d *jobstate.Deadline) error {
	return w.exec(ctx, "INSERT OR IGNORE INTO deadlines (job, due, until, cluster) VALUES (?, ?, ?, ?)", name, micros(d.Due), micros(d.Until), d.Cluster)
}

// forgetMetDeadlines removes the deadlines that a successful run has met, before it is pruned and wasMet cannot tell.
func (w *writer) forgetMetDeadlines(ctx context.Context, r *removed) error {
	return w.exec(ctx, "DELETE FROM deadlines WHERE job = (SELECT name FROM jobs WHERE id = ?) AND due = ? AND until >= ?", r.job, r.due, r.ended)
}
