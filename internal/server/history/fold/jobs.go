package fold

import (
	"cmp"
	"context"
	"fmt"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// maxDefinitions is the maximum number of definitions kept for each job.
const maxDefinitions = 200

// maxSearch is the maximum length of the text by which a job can be found.
const maxSearch = 4 << 10

// job stores a definition. An unreadable definition removes the job, as it does
// in schedulers.
func (b *batch) job(r *model.Record) error {
	if r.Value == nil {
		if b.checkPartition(r, string(r.Key)) == nil { // otherwise it removes a copy in the wrong partition
			b.defined = append(b.defined, logged[topic.Job]{at: r})
		}
		return nil
	}
	j, err := topic.DecodeJobWith(&b.w.fields, r.Value)
	if err == nil {
		err = b.checkPartition(r, j.Job.Name)
	}
	if err != nil {
		if b.checkPartition(r, string(r.Key)) == nil {
			b.defined = append(b.defined, logged[topic.Job]{at: r})
		}
		return err
	}
	b.defined = append(b.defined, logged[topic.Job]{*j, r})
	return nil
}

func (b *batch) writeDefinitions(ctx context.Context) error {
	for i := range b.defined {
		if err := b.define(ctx, &b.defined[i]); err != nil {
			return fmt.Errorf("folding a definition of job %s: %w", b.defined[i].at.Key, err)
		}
	}
	return nil
}

// definitionRow is a record of the jobs topic as the file stores it.
type definitionRow struct {
	name            string
	job             *job.Job // without a name if it was removed
	digest, version any      // nil if it was removed
	applied         int64
}

func (b *batch) define(ctx context.Context, d *logged[topic.Job]) error {
	w, j := b.w, &d.value.Job
	row := &definitionRow{name: string(d.at.Key), job: j, applied: model.Micros(cmp.Or(d.value.AppliedAt, d.at.At))}
	if j.Name == "" { // schedulers repeat a tombstone, see mutate.RenewOverrides
		var removed bool
		const latest = "SELECT d.digest IS NULL FROM definitions d JOIN jobs j ON j.id = d.job WHERE j.name = ? ORDER BY d.offset DESC LIMIT 1"
		if _, err := w.First(ctx, latest, []any{row.name}, &removed); err != nil || removed {
			return err
		}
	} else if err := w.storeContent(ctx, row); err != nil {
		return err
	}
	id, err := w.storeJob(ctx, row)
	if err != nil {
		return err
	}
	if err := w.Exec(ctx, "REPLACE INTO definitions (job, offset, applied, by, digest, version) VALUES (?, ?, ?, ?, ?, ?)",
		id, d.at.Offset, row.applied, d.value.AppliedBy, row.digest, row.version); err != nil {
		return err
	}
	for name, value := range j.Labels {
		if err := w.Exec(ctx, "INSERT INTO labels (name, value, job) VALUES (?, ?, ?)", name, value, id); err != nil {
			return err
		}
	}
	w.plans[id] = w.planOf(j, row.applied)
	b.publish(model.Change{Kind: model.KindJob, Job: row.name, Cluster: j.Cluster}, d.at)
	if _, err := w.DirtySummary(ctx, id); err != nil {
		return err
	}
	return w.storeTraits(ctx, row)
}

// storeContent stores a definition by its digest, and sets the digest and the version of the row.
func (w *Writer) storeContent(ctx context.Context, row *definitionRow) error {
	body, err := topic.EncodeJob(topic.Job{Job: *row.job})
	if err != nil {
		return err
	}
	row.digest, row.version = row.job.Digest(), row.job.Version()
	return w.Exec(ctx, "INSERT OR IGNORE INTO contents (digest, body) VALUES (?, ?)", row.digest, body)
}

// storeJob writes the row of the table jobs, and makes room for its labels and its definition. A new
// job takes a single statement, because a large apply consists of those.
func (w *Writer) storeJob(ctx context.Context, row *definitionRow) (id int64, err error) {
	values := []any{row.name, row.digest, row.job.Cluster, searched(row.job), row.applied, row.job.Paused}
	id, inserted, err := w.Insert(ctx, "INSERT OR IGNORE INTO jobs (name, digest, cluster, search, applied, paused) VALUES (?, ?, ?, ?, ?, ?)", values...)
	if inserted > 0 {
		w.jobs[row.name], w.summaries[id] = id, &model.Summary{}
		return id, nil
	}
	if err == nil {
		id, err = w.jobID(ctx, row.name)
	}
	if err != nil {
		return 0, err
	}
	const update = "UPDATE jobs SET digest = ?2, cluster = ?3, search = ?4, applied = ?5, paused = (paused & 2) | ?6 WHERE name = ?1"
	if err := w.Exec(ctx, update, values...); err != nil {
		return 0, err
	}
	if err := w.Exec(ctx, "DELETE FROM labels WHERE job = ?", id); err != nil {
		return 0, err
	}
	return id, w.Exec(ctx, `DELETE FROM definitions WHERE job = ?1 AND offset <=
		(SELECT offset FROM definitions WHERE job = ?1 ORDER BY offset DESC LIMIT 1 OFFSET ?2)`, id, maxDefinitions-1)
}

// searched returns the text by which a job can be found.
func searched(j *job.Job) string {
	if j.Name == "" {
		return ""
	}
	return cut(admin.SearchText(j), maxSearch)
}

// plan returns when a job is due.
func (w *Writer) plan(ctx context.Context, id int64) (*health.Plan, error) {
	if p := w.plans[id]; p != nil {
		return p, nil
	}
	var applied int64
	var body []byte
	known, err := w.First(ctx, "SELECT applied, body FROM jobs JOIN contents USING (digest) WHERE id = ?", []any{id}, &applied, &body)
	if err != nil {
		return nil, fmt.Errorf("reading a definition: %w", err)
	}
	var j job.Job
	if known {
		j, err = model.DefinitionOf(body)
		if err != nil {
			return nil, err
		}
	}
	w.plans[id] = w.planOf(&j, applied)
	return w.plans[id], nil
}

// planOf returns when j is due.
func (w *Writer) planOf(j *job.Job, applied int64) *health.Plan {
	return new(health.PlanOf(w.times, j, model.Instant(applied)))
}
