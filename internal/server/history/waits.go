package history

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// maxWaitRuns is how many started runs are searched for the jobs that keep slots busy, and how
// many unstarted runs of a job for the one that has waited longest.
const maxWaitRuns = 1000

// situation returns an admin.Situation that reads each part when it first needs it. It stores the
// first error in failed.
func (q *snapshot) situation(now time.Time, failed *error) *admin.Situation {
	jobs := map[string]*job.Job{}
	return &admin.Situation{
		Now: now,
		Members: sync.OnceValue(func() []member.Listed {
			q.d.members.mu.Lock()
			defer q.d.members.mu.Unlock()
			return q.d.members.view.Roster(0, false, now).Members
		}),
		Locks: sync.OnceValue(func() []admin.Lock {
			locks, err := q.locks()
			*failed = cmp.Or(*failed, err)
			return locks
		}),
		Running: sync.OnceValue(func() []ledger.Run {
			where := &conditions{}
			where.and("r.state = ? AND r.state <> 5", stateColumn(run.StateStarted)) // as in Holdings
			runs, err := q.runs(where, "r.due", maxWaitRuns)
			*failed = cmp.Or(*failed, err)
			return slices.SortedFunc(slices.Values(runs), admin.OldestFirst)
		}),
		Job: func(name string) *job.Job {
			if _, known := jobs[name]; !known && q.visibility.Job(name) {
				var err error
				jobs[name], err = q.currentDefinition(name)
				*failed = cmp.Or(*failed, err)
			}
			return jobs[name]
		},
	}
}

// currentDefinition returns the definition of a job even if it is hidden, or nil.
func (q *snapshot) currentDefinition(name string) (*job.Job, error) {
	var body []byte
	found, err := q.first("SELECT body FROM jobs JOIN contents USING (digest) WHERE name = ?", []any{name}, &body)
	if !found {
		return nil, err
	}
	j, err := definitionOf(body)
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
		rows[i].Wait = admin.WaitOfTimers(timers[rows[i].Job.Job.Name])
		if rows[i].Queued == 0 && (rows[i].Running == 0 || rows[i].Job.Job.Each == "" && len(rows[i].Job.Job.RunsOn) == 0) {
			continue
		}
		where := &conditions{}
		where.and("j.name = ? AND r.waits IS NOT NULL", rows[i].Job.Job.Name)
		runs, err := q.runs(where, "r.waits", maxWaitRuns)
		if err != nil {
			return err
		}
		rows[i].Wait = s.WaitOfJob(runs, timers[rows[i].Job.Job.Name])
		if rows[i].Running > 0 {
			rows[i].Wait = cmp.Or(s.AllUnknown(s.Running(), rows[i].Job.Job.Name), rows[i].Wait)
		}
		if rows[i].Job.Job.Each == "" {
			continue
		}
		for _, r := range s.Running() {
			if r.Job == rows[i].Job.Job.Name && admin.PhaseRunning.Given(s.WaitOf(&r)) == admin.PhaseWaiting { // a parent whose hosts all wait
				rows[i].Running--
				rows[i].Queued++
			}
		}
	}
	return failed
}

// addPauses sets the Pause of the paused rows.
func (q *snapshot) addPauses(rows []JobRow) error {
	for i := range rows {
		r := &rows[i]
		if !r.Paused {
			continue
		}
		var last audit.Record
		err := q.each(`SELECT body FROM entries INDEXED BY entries_job WHERE kind = ? AND job = ? AND (instr(body, ?) > 0 OR instr(body, ?) > 0)
			ORDER BY at DESC, id DESC`, []any{string(KindAudit), r.Job.Job.Name, []byte(audit.JobPause), []byte(audit.JobResume)},
			func(scan func(...any) error) error {
				var body []byte
				if err := scan(&body); err != nil {
					return err
				}
				a, unreadable := topic.DecodeAudit(body)
				if unreadable == nil && admin.PausesOrResumes(&a) {
					if q.visibility.At(a.Job, a.At) {
						last = a
					}
					return errEnough
				}
				return nil
			})
		if err != nil {
			return err
		}
		r.Pause = admin.PauseOf(&r.Job, r.Holds, &last)
	}
	return nil
}
