package read

import (
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// maxWaitRuns is how many started runs are searched for the jobs that keep slots busy, and how
// many unstarted runs of a job for the one that has waited longest.
const maxWaitRuns = 1000

// situation returns the waits.Situation in the snapshot. Its errors fail the snapshot.
func (q *snapshot) situation(now time.Time) *waits.Situation {
	return waits.Sources{
		Members: func() (member.Roster, error) { return q.d.members.Roster(0, false, now), nil },
		Locks:   func() ([]states.Lock, error) { return q.locks(), nil },
		Running: func() ([]ledger.Run, error) { return q.runsIn(run.StateStarted, maxWaitRuns), nil },
		Job: func(name string) (*job.Job, error) {
			if !q.visibility.Job(name) {
				return nil, nil
			}
			return q.currentDefinition(name), nil
		},
	}.Situation(now, new(error))
}

// currentDefinition returns the definition of a job even if it is hidden, or nil.
func (q *snapshot) currentDefinition(name string) *job.Job {
	var body []byte
	found := q.Query("SELECT body FROM jobs JOIN contents USING (digest) WHERE name = ?", name).First(&body)
	if !found {
		return nil
	}
	return &q.DefinitionOf(body).Job
}

// addWaits sets the Wait of the rows.
func (q *snapshot) addWaits(rows []JobRow, now time.Time) {
	s, timers := q.situation(now), q.timerWaits()
	for i := range rows {
		name := rows[i].Job.Job.Name
		rows[i].Wait = waits.OfTimers(timers[name])
		if rows[i].Queued == 0 && (rows[i].Running == 0 || rows[i].Job.Job.Each == "" && len(rows[i].Job.Job.RunsOn) == 0) {
			continue
		}
		runs := q.runs(condition("j.name = ? AND r.waits IS NOT NULL", name), "r.waits", maxWaitRuns)
		var started []ledger.Run
		if rows[i].Running > 0 {
			started = s.Running()
		}
		rows[i].Wait = s.WaitOfJob(name, started, runs, timers[name])
		if rows[i].Job.Job.Each == "" {
			continue
		}
		for _, r := range s.Running() {
			if r.Job == name && waits.PhaseRunning.Given(s.WaitOf(&r)) == waits.PhaseWaiting { // a parent whose hosts all wait
				rows[i].Running--
				rows[i].Queued++
			}
		}
	}
}

// lastPause is jobs.Sources.LastPause. It returns zero if that record is hidden.
func (q *snapshot) lastPause(name string) audit.Record {
	const query = "SELECT body FROM entries INDEXED BY entries_job WHERE kind = ? AND job = ? ORDER BY at DESC, id DESC"
	var body []byte
	for range q.Query(query, string(model.KindAudit), name).Rows(&body) {
		a, isPause := jobs.DecodePause(body)
		if !isPause {
			continue
		}
		if !q.visibility.At(a.Job, a.At) {
			break
		}
		return a
	}
	return audit.Record{}
}

// visiblePause decodes the pause in a job's state, unless its audit record would be hidden.
func (q *snapshot) visiblePause(name string, body []byte) *jobstate.Pause {
	if p := decoded[*jobstate.Pause](q, body); p != nil && q.visibility.At(name, p.At) {
		return p
	}
	return nil
}
