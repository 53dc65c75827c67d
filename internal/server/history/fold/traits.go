package fold

import (
	"fmt"
	"hash/fnv"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

func (w *Writer) storeTraits(row *definitionRow) {
	j := row.job
	w.Exec("DELETE FROM ends WHERE job = ?", row.name)
	if j.Name == "" {
		w.Exec("DELETE FROM traits WHERE name = ?", row.name)
		return
	}
	w.Exec("REPLACE INTO traits VALUES (?, ? || ?, ?, ?, ?)", row.name, row.digest, model.TraitsRevision, len(j.Needs) > 0, j.Each != "", w.demandOf(j))
	for _, e := range expiry.OfJob(w.times, j) {
		w.Exec("INSERT INTO ends VALUES (?, ?, ?, ?)", row.name, string(e.Kind), e.Name, model.Micros(e.At))
	}
}

// demandOf returns a hash of the diagnosis.Group of a job that not every worker can run, that every
// worker must run, or that needs targets. It returns nil for other jobs.
func (w *Writer) demandOf(j *job.Job) any {
	facts := diagnosis.JobOf(j, false)
	plain := facts.Need == member.Need{Kind: job.KindExec} && !facts.Each && len(j.Notify) == 0
	if plain {
		return nil
	}
	if group := facts.Group(); group != w.lastGroup {
		h := fnv.New64a()
		_, _ = fmt.Fprintf(h, "%#v", group)
		w.lastGroup, w.lastDemand = group, int64(h.Sum64()>>1)
	}
	return w.lastDemand
}

// updateTraits corrects the traits of the jobs that another release has stored.
func (w *Writer) updateTraits() {
	const outdated = `SELECT j.name, j.digest, c.body FROM jobs j LEFT JOIN contents c ON c.digest = j.digest
		WHERE j.id IN (SELECT id FROM jobs LEFT JOIN traits t USING (name) WHERE t.digest IS NOT jobs.digest || ?)`
	var row definitionRow
	var body []byte
	for range w.Query(outdated, model.TraitsRevision).Rows(&row.name, &row.digest, &body) {
		row.job = &job.Job{}
		if stored, err := topic.DecodeJobWith(&w.Fields, body); err == nil {
			row.job = &stored.Job
		}
		w.storeTraits(&row)
	}
}
