package fold

import (
	"context"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/schedule"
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

func (b *batch) define(ctx context.Context, d *logged[topic.Job]) error {
	name, w := string(d.at.Key), b.w
	id, err := w.jobID(ctx, name)
	if err != nil {
		return err
	}
	var digest, version any
	j := &d.value.Job
	if j.Name == "" { // schedulers repeat a tombstone, see mutate.RenewOverrides
		var removed bool
		if _, err := w.First(ctx, "SELECT digest IS NULL FROM definitions WHERE job = ? ORDER BY offset DESC LIMIT 1", []any{id}, &removed); err != nil || removed {
			return err
		}
	}
	applied := d.at.At
	if j.Name != "" {
		if !d.value.AppliedAt.IsZero() {
			applied = d.value.AppliedAt
		}
		body, err := topic.EncodeJob(topic.Job{Job: *j})
		if err != nil {
			return err
		}
		digest, version = j.Digest(), j.Version()
		if err := w.Exec(ctx, "INSERT OR IGNORE INTO contents (digest, body) VALUES (?, ?)", digest, body); err != nil {
			return err
		}
	}
	if err := w.Exec(ctx, "REPLACE INTO definitions (job, offset, applied, by, digest, version) VALUES (?, ?, ?, ?, ?, ?)",
		id, d.at.Offset, model.Micros(applied), d.value.AppliedBy, digest, version); err != nil {
		return err
	}
	if err := w.Exec(ctx, `DELETE FROM definitions WHERE job = ? AND offset <=
		(SELECT offset FROM definitions WHERE job = ? ORDER BY offset DESC LIMIT 1 OFFSET ?)`, id, id, maxDefinitions); err != nil {
		return err
	}
	if err := w.Exec(ctx, "UPDATE jobs SET digest = ?, cluster = ?, search = ?, applied = ?, paused = (paused & 2) | ? WHERE id = ?",
		digest, j.Cluster, searched(j), model.Micros(applied), j.Paused, id); err != nil {
		return err
	}
	if err := w.label(ctx, id, j); err != nil {
		return err
	}
	w.plans[id] = w.planOf(j, model.Micros(applied))
	b.publish(model.Change{Kind: model.KindJob, Job: name, Cluster: j.Cluster}, d.at)
	_, err = w.DirtySummary(ctx, id)
	return err
}

func (w *Writer) label(ctx context.Context, id int64, j *job.Job) error {
	if err := w.Exec(ctx, "DELETE FROM labels WHERE job = ?", id); err != nil {
		return err
	}
	for name, value := range j.Labels {
		if err := w.Exec(ctx, "INSERT INTO labels (name, value, job) VALUES (?, ?, ?)", name, value, id); err != nil {
			return err
		}
	}
	return nil
}

// searched returns the text by which a job can be found.
func searched(j *job.Job) string {
	if j.Name == "" {
		return ""
	}
	return cut(admin.SearchText(j), maxSearch)
}

// planned contains when a job is due.
type planned struct {
	times   *schedule.Schedule // nil if the job only runs on request
	applied int64
	jitter  time.Duration
}

// overdue returns when the next due time after the newest decided one should
// itself have been decided, or 0.
func (p *planned) overdue(newest int64) int64 {
	if p.times == nil {
		return 0
	}
	next, ok := p.times.Next(model.Instant(max(newest, p.applied)))
	if !ok {
		return 0
	}
	return model.Micros(next.Add(p.jitter))
}

// plan returns when a job is due.
func (w *Writer) plan(ctx context.Context, id int64) (*planned, error) {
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

// planOf returns when j is due. A removed job has no name.
func (w *Writer) planOf(j *job.Job, applied int64) *planned {
	if j.Name == "" {
		return &planned{}
	}
	times, _ := w.times.Schedule(j) // an invalid definition has no due times
	return &planned{times: times, applied: applied, jitter: j.Jitter}
}
