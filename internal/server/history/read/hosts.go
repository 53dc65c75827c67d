package read

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/lock"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// jobsWithLostCommands returns the names of the jobs, also hidden ones, that have a lost command which is running.
func (q *snapshot) jobsWithLostCommands() (names []string) {
	for name, roster := range bodiesByName[model.Roster](q, "SELECT name, body FROM rosters") {
		if slices.ContainsFunc(roster.Lost, func(c jobs.LostCommand) bool { return c.Running }) {
			names = append(names, name)
		}
	}
	return names
}

func (q *snapshot) locks() []states.Lock {
	return states.LocksOf(bodiesByName[lock.Queue](q, "SELECT name, body FROM locks"), q.visibility.Job)
}

// hostFacts returns the visible jobs that have trouble with a host or a lock.
func (q *snapshot) hostFacts() (all []diagnosis.Job) {
	var name string
	var paused bool
	var body []byte
	for range q.Query("SELECT name, paused <> 0, body FROM rosters CROSS JOIN jobs USING (name)").Rows(&name, &paused, &body) {
		roster := decoded[model.Roster](q, body)
		troubled := roster.Starved || len(roster.Unknown) > 0 || slices.ContainsFunc(roster.Hosts, func(h jobstate.Host) bool { return h != jobstate.Host{Name: h.Name} })
		if !troubled || !q.visibility.Job(name) {
			continue
		}
		if j := q.currentDefinition(name); j != nil {
			facts := diagnosis.JobOf(j, paused)
			facts.Hosts, facts.Starved, facts.Unknown = roster.Hosts, roster.Starved, roster.Unknown
			all = append(all, facts)
		}
	}
	return all
}

// HostsAndLocks returns the expected hosts that are down and the held locks, as in Status.
func (d *Reader) HostsAndLocks(ctx context.Context) (down []string, locks []states.Lock, err error) {
	err = d.view(ctx, func(q *snapshot) {
		facts := diagnosis.Facts{Jobs: q.hostFacts()}
		down, locks = facts.HostsDown(), q.locks()
	})
	return down, locks, err
}

// Roster returns the hosts of a job. It is empty unless the job has each.
func (d *Reader) Roster(ctx context.Context, name string) (jobstate.Roster, error) {
	return view(ctx, d, func(q *snapshot) jobstate.Roster {
		if !q.visibility.Job(name) {
			return jobstate.Roster{}
		}
		return bodiesByName[jobstate.Roster](q, "SELECT name, body FROM rosters WHERE name = ?", name)[name]
	})
}

// HostJob is a job as one of its hosts sees it.
type HostJob struct {
	JobRow
	FailsHere bool
}

// JobsOfHost returns the jobs that are bound to a host, in the order of their names.
func (d *Reader) JobsOfHost(ctx context.Context, name string, now time.Time) ([]HostJob, error) {
	return view(ctx, d, func(q *snapshot) (all []HostJob) {
		rosters := bodiesByName[jobstate.Roster](q, "SELECT name, body FROM rosters")
		maps.DeleteFunc(rosters, func(_ string, r jobstate.Roster) bool { return r.Find(name) == nil })
		candidates := q.matching(&JobSearch{}, now)
		candidates.where.and("(instr(j.search, ?) > 0 OR j.name IN (SELECT key FROM json_each(?)))", folded(host.Label+"="+name), model.JSONText(rosters))
		for row := range candidates.rows(math.MaxInt, now) {
			roster, fails := rosters[row.Job.Job.Name], row.FailuresInRow > 0
			if h := roster.Find(name); h != nil {
				fails = h.Failed
			}
			if (&jobs.JobState{JobStatus: jobs.JobStatus{Job: row.Job}, Hosts: roster.Hosts}).BoundTo(name) {
				all = append(all, HostJob{row, fails})
			}
		}
		return all
	})
}

// children returns the rows of the children of a run, by host.
func (q *snapshot) children(parent *ledger.Run, waits *waits.Situation) (rows []model.RunRow) {
	if !parent.IsParent() {
		return nil
	}
	runs := q.runs(condition("j.name = ? AND r.due = ? AND "+model.IsChild, parent.Job, model.Micros(parent.Due)), "r.worker", paging.MaxRows)
	for i := range runs {
		if r := &runs[i]; r.Parent == parent.ID {
			row := model.RowOf(r)
			row.Wait = waits.WaitOf(r)
			rows = append(rows, row)
		}
	}
	return rows
}
