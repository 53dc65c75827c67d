package fold

import (
	"cmp"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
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
			b.defined = append(b.defined, logged[*topic.Job]{&topic.Job{}, r})
		}
		return nil
	}
	j, err := topic.DecodeJobWith(&b.w.Fields, r.Value)
	if err == nil {
		err = b.checkPartition(r, j.Job.Name)
	}
	if err != nil {
		if b.checkPartition(r, string(r.Key)) == nil {
			b.defined = append(b.defined, logged[*topic.Job]{&topic.Job{}, r})
		}
		return err
	}
	b.defined = append(b.defined, logged[*topic.Job]{j, r})
	return nil
}

func (b *batch) writeDefinitions() {
	for i := range b.defined {
		b.define(&b.defined[i])
	}
}

// definitionRow is a record of the jobs topic as the file stores it.
type definitionRow struct {
	name            string
	job             *job.Job // without a name if it was removed
	digest, version any      // nil if it was removed
	applied         int64
}

func (b *batch) define(d *logged[*topic.Job]) {
	w, j := b.w, &d.value.Job
	row := &definitionRow{name: string(d.at.Key), job: j, applied: model.Micros(cmp.Or(d.value.AppliedAt, d.at.At))}
	if j.Name != "" {
		w.storeContent(row)
	} else if w.isRemoved(row.name) { // schedulers repeat a tombstone, see edits.Editor.RenewOverrides
		return
	}
	id := w.storeJob(row)
	w.Exec("REPLACE INTO definitions (job, offset, applied, by, digest, version) VALUES (?, ?, ?, ?, ?, ?)",
		id, d.at.Offset, row.applied, d.value.AppliedBy, row.digest, row.version)
	for name, value := range j.Labels {
		w.Exec("INSERT INTO labels (name, value, job) VALUES (?, ?, ?)", name, value, id)
	}
	w.plans[id] = new(health.PlanOf(w.times, j, model.Instant(row.applied)))
	b.publish(model.Change{Kind: model.KindJob, Job: row.name, Cluster: j.Cluster}, d.at)
	w.DirtySummary(id)
	w.storeTraits(row)
}

func (w *Writer) isRemoved(name string) (removed bool) {
	w.Query("SELECT digest IS NULL FROM definitions WHERE job = ? ORDER BY offset DESC LIMIT 1", w.JobID(name)).First(&removed)
	return removed
}

// storeContent stores a definition by its digest, and sets the digest and the version of the row.
func (w *Writer) storeContent(row *definitionRow) {
	body, err := topic.EncodeJob(topic.Job{Job: *row.job})
	w.Check(err)
	row.digest, row.version = row.job.Digest(), row.job.Version()
	w.Exec("INSERT OR IGNORE INTO contents (digest, body) VALUES (?, ?)", row.digest, body)
}

// storeJob writes the row of the table jobs, and makes room for its labels and its definition. A new
// job takes a single statement, because a large apply consists of those.
func (w *Writer) storeJob(row *definitionRow) (id int64) {
	values := []any{row.name, row.digest, row.job.Cluster, searched(row.job), row.applied, row.job.Paused}
	id, inserted := w.Insert("INSERT OR IGNORE INTO jobs (name, digest, cluster, search, applied, paused) VALUES (?, ?, ?, ?, ?, ?)", values...)
	if inserted > 0 {
		w.jobs[row.name], w.summaries[id] = id, &model.Summary{}
		return id
	}
	id = w.ensureJob(row.name)
	w.Exec("UPDATE jobs SET digest = ?2, cluster = ?3, search = ?4, applied = ?5, paused = (paused & 2) | ?6 WHERE name = ?1", values...)
	w.Exec("DELETE FROM labels WHERE job = ?", id)
	w.Exec(`DELETE FROM definitions WHERE job = ?1 AND offset <=
		(SELECT offset FROM definitions WHERE job = ?1 ORDER BY offset DESC LIMIT 1 OFFSET ?2)`, id, maxDefinitions-1)
	return id
}

// searched returns the text by which a job can be found.
func searched(j *job.Job) string {
	if j.Name == "" {
		return ""
	}
	return cut(jobs.SearchText(j), maxSearch)
}

// plan returns when a job is due.
func (w *Writer) plan(id int64) *health.Plan {
	if p := w.plans[id]; p != nil {
		return p
	}
	var p health.Plan
	var applied int64
	var body []byte
	defined := w.Query("SELECT applied, body FROM jobs JOIN contents USING (digest) WHERE id = ?", id).First(&applied, &body)
	if defined {
		p = health.PlanOf(w.times, &w.DefinitionOf(body).Job, model.Instant(applied))
	}
	w.plans[id] = &p
	return &p
}
