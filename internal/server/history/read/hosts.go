package read

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/lock"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
	"github.com/belfry-cron/belfry/internal/server/history/schema"
)

// decodeLostCommands returns those in the body of a model.Roster, which may be missing.
func decodeLostCommands(body []byte) (admin.LostCommands, error) {
	if body == nil {
		return nil, nil
	}
	var roster model.Roster
	err := topic.Unmarshal(body, &roster)
	return roster.Lost, err
}

// jobsWithLostCommands returns the names of the jobs, also hidden ones, that have a lost command which is running.
func (d *Reader) jobsWithLostCommands(ctx context.Context) (names []string, err error) {
	err = d.view(ctx, func(q *snapshot) error {
		rows, err := bodiesByName[model.Roster](q, "SELECT name, body FROM rosters")
		for name, roster := range rows {
			if slices.ContainsFunc(roster.Lost, func(c admin.LostCommand) bool { return c.Running }) {
				names = append(names, name)
			}
		}
		return err
	})
	return names, err
}

// bodiesByName decodes the rows of a query for a name and JSON.
func bodiesByName[T any](q *snapshot, query string, args ...any) (map[string]T, error) {
	all := map[string]T{}
	return all, q.each(query, args, func(scan func(...any) error) error {
		var name string
		var body []byte
		var value T
		if err := scan(&name, &body); err != nil {
			return err
		}
		if topic.Unmarshal(body, &value) != nil {
			return schema.ErrBadBody
		}
		all[name] = value
		return nil
	})
}

func (q *snapshot) locks() ([]admin.Lock, error) {
	queues, err := bodiesByName[lock.Queue](q, "SELECT name, body FROM locks")
	return admin.LocksOf(queues, q.visibility.Job), err
}

// hostFacts returns the visible jobs that have trouble with a host or a lock: the paused ones, or the others.
func (q *snapshot) hostFacts(paused bool) (all []diagnosis.Job, err error) {
	rosters, err := bodiesByName[model.Roster](q, "SELECT name, body FROM rosters CROSS JOIN jobs USING (name) WHERE digest IS NOT NULL AND (paused <> 0) = ?", paused)
	for name, roster := range rosters {
		troubled := roster.Starved || len(roster.Unknown) > 0 || slices.ContainsFunc(roster.Hosts, func(h jobstate.Host) bool { return h != jobstate.Host{Name: h.Name} })
		if troubled && q.visibility.Job(name) {
			j, err := q.currentDefinition(name)
			if j == nil || err != nil {
				return nil, err
			}
			facts := diagnosis.JobOf(j, paused)
			facts.Hosts, facts.Starved, facts.Unknown = roster.Hosts, roster.Starved, roster.Unknown
			all = append(all, facts)
		}
	}
	return all, err
}

func (d *Reader) surveyHostsAndLocks(ctx context.Context, v *status.Survey) error {
	return d.view(ctx, func(q *snapshot) error {
		jobs, errHosts := q.hostFacts(false)
		paused, errPaused := q.hostFacts(true)
		locks, errLocks := q.locks()
		v.Facts.Jobs, v.Locks = slices.Concat(v.Facts.Jobs, jobs, paused), locks
		return cmp.Or(errHosts, errPaused, errLocks)
	})
}

// HostsAndLocks returns the expected hosts that are down and the held locks, as in Status.
func (d *Reader) HostsAndLocks(ctx context.Context) (down []string, locks []admin.Lock, err error) {
	var v status.Survey
	err = d.surveyHostsAndLocks(ctx, &v)
	return v.Facts.HostsDown(), v.Locks, err
}

// Roster returns the hosts of a job. It is empty unless the job has each.
func (d *Reader) Roster(ctx context.Context, name string) (roster jobstate.Roster, err error) {
	err = d.view(ctx, func(q *snapshot) error {
		found, err := bodiesByName[jobstate.Roster](q, "SELECT name, body FROM rosters WHERE name = ?", name)
		if q.visibility.Job(name) {
			roster = found[name]
		}
		return err
	})
	return roster, err
}

// HostJob is a job as one of its hosts sees it.
type HostJob struct {
	JobRow
	FailsHere bool
}

// JobsOfHost returns the jobs that are bound to a host, in the order of their names.
func (d *Reader) JobsOfHost(ctx context.Context, name string, now time.Time) (all []HostJob, err error) {
	err = d.view(ctx, func(q *snapshot) error {
		rosters, errRosters := bodiesByName[jobstate.Roster](q, "SELECT name, body FROM rosters")
		maps.DeleteFunc(rosters, func(_ string, r jobstate.Roster) bool { return r.Find(name) == nil })
		stands, errStands := q.summariesOf("")
		if err := cmp.Or(errRosters, errStands); err != nil {
			return err
		}
		candidates := &conditions{}
		candidates.and("(instr(j.search, ?) > 0 OR j.name IN (SELECT key FROM json_each(?)))", folded(host.Label+"="+name), model.JSONText(rosters))
		rows, err := q.jobs(stands, candidates, math.MaxInt, now)
		for _, row := range rows {
			roster, fails := rosters[row.Job.Job.Name], row.FailuresInRow > 0
			if h := roster.Find(name); h != nil {
				fails = h.Failed
			}
			if (&admin.JobState{JobStatus: admin.JobStatus{Job: row.Job}, Hosts: roster.Hosts}).BoundTo(name) {
				all = append(all, HostJob{row, fails})
			}
		}
		return err
	})
	return all, err
}

// children returns the rows of the children of a run, by host.
func (q *snapshot) children(parent *ledger.Run, waits *explain.Situation) (rows []model.RunRow, err error) {
	if !parent.IsParent() {
		return nil, nil
	}
	where := &conditions{}
	where.and("j.name = ? AND r.due = ? AND "+model.IsChild, parent.Job, model.Micros(parent.Due))
	runs, err := q.runs(where, "r.worker", admin.MaxRows)
	for i := range runs {
		if r := &runs[i]; r.Parent == parent.ID {
			row := model.RowOf(r)
			row.Wait = waits.WaitOf(r)
			rows = append(rows, row)
		}
	}
	return rows, err
}
