package fold

import (
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// A name lists the runs of all jobs that have had it. Those of deleted jobs are marked as orphaned, and do not count for
// the health of the present job. Topics are read independently, so a state may come before or after the runs that it marks.

// storeCreation writes the creation in the state at. If it is new, the stored runs of earlier jobs are marked.
func (b *batch) storeCreation(id int64, c run.Creation, at *model.Record) {
	name := string(at.Key)
	delete(b.w.creations, name)
	if len(at.Value) == 0 {
		b.w.Exec("DELETE FROM creations WHERE name = ?", name)
	}
	if c.At.IsZero() {
		return
	}
	changed := b.w.Exec("REPLACE INTO creations SELECT ?1, ?2, ?3 EXCEPT SELECT name, fence, at FROM creations WHERE name = ?1",
		name, c.Fence, model.Micros(c.At))
	if changed == 0 {
		return
	}
	var earlier []run.ID
	for row := range b.w.RunRows("runs_job", "r.job = ? AND r.count IS NULL AND r.ended IS NOT NULL", id) {
		if r := b.w.RunOf(row); !r.Orphaned && !r.BelongsTo(c) {
			earlier = append(earlier, r.ID)
		}
	}
	if len(earlier) == 0 {
		return
	}
	f := b.newJobFold(name, len(earlier))
	f.quiet = true
	for _, id := range earlier {
		f.load(id)
	}
	f.storeAll()
	b.publish(model.Change{Kind: model.KindJob, Job: name}, at)
}

// creation returns the stored creation of a job, or zero.
func (w *Writer) creation(name string) run.Creation {
	c, cached := w.creations[name]
	if cached {
		return c
	}
	var at int64
	known := w.Query("SELECT fence, at FROM creations WHERE name = ?", name).First(&c.Fence, &at)
	if known {
		c.At = model.Instant(at)
	}
	w.creations[name] = c
	return c
}
