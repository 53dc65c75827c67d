package read

import (
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// maxWaitRuns is how many started runs are searched for the jobs that keep slots busy, and how
// many unstarted runs of a job for the one that has waited longest.
const maxWaitRuns = 1000

// situation returns the explain.Situation in the snapshot. It stores the first error in failed.
func (q *snapshot) situation(now time.Time, failed *error) *explain.Situation {
	return explain.WaitSources{
		Members: func() (member.Roster, error) { return q.d.members.Roster(0, false, now), nil },
		Locks:   q.locks,
		Running: func() ([]ledger.Run, error) { return q.startedRuns(maxWaitRuns) },
		Job: func(name string) (*job.Job, error) {
			if !q.visibility.Job(name) {
				return nil, nil
			}
			return q.currentDefinition(name)
		},
	}.Situation(now, failed)
}

// startedRuns returns the started runs that were due first.
func (q *snapshot) startedRuns(limit int) ([]ledger.Run, error) {
	where := &conditions{}
	where.and("r.state = ? AND r.state <> 5", model.StateColumn(run.StateStarted)) // as in Holdings
	return q.runs(where, "r.due", limit)
}

// currentDefinition returns the definition of a job even if it is hidden, or nil.
func (q *snapshot) currentDefinition(name string) (*job.Job, error) {
	var body []byte
	found, err := q.first("SELECT body FROM jobs JOIN contents USING (digest) WHERE name = ?", []any{name}, &body)
	if !found {
		return nil, err
	}
	j, err := model.DefinitionOf(body)
	return &j, err
}

// addWaits sets the Wait of the rows.
func (q *snapshot) addWaits(rows []JobRow, now time.Time) (failed error) {
	s := q.situation(now, &failed)
	timers, err := q.timerWaits()
	if err != nil {
		return err
	}
	for i := range rows {
		name := rows[i].Job.Job.Name
		rows[i].Wait = explain.WaitOfTimers(timers[name])
		if rows[i].Queued == 0 && (rows[i].Running == 0 || rows[i].Job.Job.Each == "" && len(rows[i].Job.Job.RunsOn) == 0) {
			continue
		}
		where := &conditions{}
		where.and("j.name = ? AND r.waits IS NOT NULL", name)
		runs, err := q.runs(where, "r.waits", maxWaitRuns)
		if err != nil {
			return err
		}
		var started []ledger.Run
		if rows[i].Running > 0 {
			started = s.Running()
		}
		rows[i].Wait = s.WaitOfJob(name, started, runs, timers[name])
		if rows[i].Job.Job.Each == "" {
			continue
		}
		for _, r := range s.Running() {
			if r.Job == name && admin.PhaseRunning.Given(s.WaitOf(&r)) == admin.PhaseWaiting { // a parent whose hosts all wait
				rows[i].Running--
				rows[i].Queued++
			}
		}
	}
	return failed
}

// lastPause is admin.JobSources.LastPause. It returns zero if that record is hidden.
func (q *snapshot) lastPause(name string) (last audit.Record, err error) {
	const query = "SELECT body FROM entries INDEXED BY entries_job WHERE kind = ? AND job = ? ORDER BY at DESC, id DESC"
	err = q.each(query, []any{string(model.KindAudit), name}, func(scan func(...any) error) error {
		var body []byte
		if err := scan(&body); err != nil {
			return err
		}
		a, ok := admin.DecodePause(body)
		if !ok {
			return nil
		}
		if q.visibility.At(a.Job, a.At) {
			last = a
		}
		return errEnough
	})
	return last, err
}
