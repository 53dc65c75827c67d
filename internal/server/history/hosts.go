package history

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
)

// hostTables has each rosterRow and each lock's queue as JSON. Like blockedTable, it is no migration.
const hostTables = `CREATE TABLE IF NOT EXISTS rosters (name TEXT PRIMARY KEY, body TEXT NOT NULL) WITHOUT ROWID;
	CREATE TABLE IF NOT EXISTS locks (name TEXT PRIMARY KEY, body TEXT NOT NULL) WITHOUT ROWID`

// A child is a row of runs with begunChild in the column begun, and its host in the column worker. It
// is in no strip and no count, and is removed with its parent.
const (
	begunChild = 2
	isChild    = "begun = 2"
	notChild   = "begun <> 2"
)

// rosterRow has the fields of a job's state about its hosts, its lock and its lost commands.
type rosterRow struct {
	Hosts   []jobstate.Host        `json:"hosts,omitempty"`
	Starved bool                   `json:"starved,omitzero"`
	Unknown []diagnosis.UnknownRun `json:"unknown,omitempty"`
	Lost    admin.LostCommands     `json:"lost,omitempty"`
}

func rosterRowOf(st *jobstate.JobState) rosterRow {
	return rosterRow{cmp.Or(st.Roster, &jobstate.Roster{}).Hosts, st.Starved, diagnosis.UnknownRuns(st.Active), admin.LostCommandsOf(st)}
}

func (b *batch) storeRoster(ctx context.Context, roster rosterRow, at *Record) error {
	if len(roster.Hosts)+len(roster.Unknown)+len(roster.Lost) == 0 && !roster.Starved {
		return b.w.exec(ctx, "DELETE FROM rosters WHERE name = ?", string(at.Key))
	}
	return b.w.exec(ctx, "REPLACE INTO rosters VALUES (?, ?)", string(at.Key), jsonText(roster))
}

// decodeLostCommands returns those in the body of a rosterRow, which may be missing.
func decodeLostCommands(body []byte) (admin.LostCommands, error) {
	if body == nil {
		return nil, nil
	}
	var roster rosterRow
	err := topic.Unmarshal(body, &roster)
	return roster.Lost, err
}

// jobsWithLostCommands returns the names of the jobs, also hidden ones, that have a lost command which is running.
func (d *DB) jobsWithLostCommands(ctx context.Context) (names []string, err error) {
	err = d.view(ctx, func(q *snapshot) error {
		rows, err := bodiesByName[rosterRow](q, `SELECT name, body FROM rosters WHERE instr(body, '"running":true') > 0`)
		names = slices.Collect(maps.Keys(rows))
		return err
	})
	return names, err
}

func (b *batch) storeLock(ctx context.Context, name string, state *jobstate.LockState) error {
	if state == nil {
		return b.w.exec(ctx, "DELETE FROM locks WHERE name = ?", name)
	}
	return b.w.exec(ctx, "REPLACE INTO locks VALUES (?, ?)", name, jsonText(state.Queue))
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
			return errPacked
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
	rosters, err := bodiesByName[rosterRow](q, "SELECT name, body FROM rosters CROSS JOIN jobs USING (name) WHERE digest IS NOT NULL AND (paused <> 0) = ?", paused)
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

func (d *DB) surveyHostsAndLocks(ctx context.Context, v *status.Survey) error {
	return d.view(ctx, func(q *snapshot) error {
		jobs, errHosts := q.hostFacts(false)
		paused, errPaused := q.hostFacts(true)
		locks, errLocks := q.locks()
		v.Facts.Jobs, v.Locks = slices.Concat(v.Facts.Jobs, jobs, paused), locks
		return cmp.Or(errHosts, errPaused, errLocks)
	})
}

// HostsAndLocks returns the expected hosts that are down and the held locks, as in Status.
func (d *DB) HostsAndLocks(ctx context.Context) (down []string, locks []admin.Lock, err error) {
	var v status.Survey
	err = d.surveyHostsAndLocks(ctx, &v)
	return v.Facts.HostsDown(), v.Locks, err
}

// Roster returns the hosts of a job. It is empty unless the job has each.
func (d *DB) Roster(ctx context.Context, name string) (roster jobstate.Roster, err error) {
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
func (d *DB) JobsOfHost(ctx context.Context, name string, now time.Time) (all []HostJob, err error) {
	err = d.view(ctx, func(q *snapshot) error {
		const mentioning = " FROM rosters WHERE instr(body, ?) > 0"
		rosters, errRosters := bodiesByName[jobstate.Roster](q, "SELECT name, body"+mentioning, jsonText(name))
		stands, errStands := q.summariesOf("")
		if err := cmp.Or(errRosters, errStands); err != nil {
			return err
		}
		candidates := &conditions{}
		candidates.and("(instr(j.search, ?) > 0 OR j.name IN (SELECT name"+mentioning+"))", folded(host.Label+"="+name), jsonText(name))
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
func (q *snapshot) children(parent *ledger.Run, waits *explain.Situation) (rows []RunRow, err error) {
	if !parent.IsParent() {
		return nil, nil
	}
	where := &conditions{}
	where.and("j.name = ? AND r.due = ? AND "+isChild, parent.Job, micros(parent.Due))
	runs, err := q.runs(where, "r.worker", admin.MaxRows)
	for i := range runs {
		if r := &runs[i]; r.Parent == parent.ID {
			row := rowOf(r)
			row.Wait = waits.WaitOf(r)
			rows = append(rows, row)
		}
	}
	return rows, err
}
