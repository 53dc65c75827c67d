package fold

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history/model"
	"github.com/belfry-cron/belfry/internal/server/history/schema"
)

// detailTable is a table with a part of the states of jobs.
type detailTable struct {
	// key is the column with the name of the job, and columns are the others, each after a comma.
	name, key, columns string
	// announced says that listeners are told of changes.
	announced bool
	// row returns the other columns, or nil if the state has no row.
	row func(*jobstate.JobState) []any
}

func detailTables() []detailTable {
	return []detailTable{
		{"blocked", "name", ", body", true, func(s *jobstate.JobState) []any {
			return bodyIf(s.Links.Blocked() != nil, s.Links.Blocked())
		}},
		{"held", "name", ", body", true, func(s *jobstate.JobState) []any { return bodyIf(s.IsHeld(), s.Held) }},
		{"pauses", "name", ", body", true, func(s *jobstate.JobState) []any { return bodyIf(s.Pause != nil, s.Pause) }},
		{"earlier_schedules", "name", ", body", false, func(s *jobstate.JobState) []any {
			return bodyIf(len(s.Past.All()) > 0, s.Past.All())
		}},
		{"not_in_time", "name", "", true, func(s *jobstate.JobState) []any {
			_, overdue := health.Overdue(s)
			return rowIf(overdue)
		}},
		{"holds", "name", ", body", true, func(s *jobstate.JobState) []any {
			if s.Adjustments.IsZero() {
				return nil
			}
			return []any{[]byte(model.JSONText(s.Adjustments))} // as earlier releases write it
		}},
		{"verdicts", "name", ", since, body", true, verdictRow},
		{"rosters", "name", ", body", false, rosterRow},
		{"timers", "job", ", pending, next", false, func(s *jobstate.JobState) []any {
			return rowIf(!s.Timers.NextDue().IsZero(), s.Timers.Count(), model.Micros(s.Timers.NextDue()))
		}},
		{"timer_backlogs", "job", ", unstarted, waits", false, func(s *jobstate.JobState) []any {
			unstarted, waits := s.UnstartedTimers(), s.Timers.WhyDueWait()
			return rowIf(unstarted > 0 || waits != "", unstarted, string(waits))
		}},
	}
}

func rowIf(has bool, columns ...any) []any {
	if !has {
		return nil
	}
	return append([]any{}, columns...)
}

func bodyIf(has bool, value any) []any {
	if !has {
		return nil
	}
	return []any{model.JSONText(value)}
}

func verdictRow(s *jobstate.JobState) []any {
	v := model.Verdict{Stall: health.StallOf(s), Overdue: overdueOf(s)}
	switch {
	case v.Stall != nil:
		return []any{model.Micros(v.Stall.Since), model.JSONText(v)}
	case len(v.Overdue) > 0:
		return []any{nil, model.JSONText(v)}
	}
	return nil
}

func overdueOf(s *jobstate.JobState) []jobstate.Deadline {
	return cmp.Or(s.Watch, &jobstate.Watch{}).Overdue
}

func rosterRow(s *jobstate.JobState) []any {
	r := model.Roster{
		Hosts: cmp.Or(s.Roster, &jobstate.Roster{}).Hosts, Starved: s.Starved,
		Unknown: diagnosis.UnknownRuns(s.Active), Lost: jobs.LostCommandsOf(s),
	}
	return bodyIf(len(r.Hosts)+len(r.Unknown)+len(r.Lost) > 0 || r.Starved, r)
}

// stateDetails has what a state adds to the tables beside runs. Most states add nothing.
type stateDetails struct {
	rows        map[string][]any // by detailTable
	overdue     []jobstate.Deadline
	paused      bool
	adjustments jobstate.Adjustments
	unreadable  bool // schedulers set the job aside
}

func stateDetailsOf(s *jobstate.JobState) stateDetails {
	d := stateDetails{overdue: overdueOf(s), paused: s.Paused, adjustments: s.Adjustments}
	for _, table := range detailTables() {
		row := table.row(s)
		if row == nil {
			continue
		}
		if d.rows == nil {
			d.rows = map[string][]any{}
		}
		d.rows[table.name] = row
	}
	return d
}

// storeDetails writes the details of the state at, and tells the listeners if they have changed.
func (b *batch) storeDetails(id int64, d *stateDetails, at *model.Record) {
	w, name := b.w, string(at.Key)
	w.loadWithDetails()
	// A checkpoint has the states of many jobs, and each would take eight statements that find no row.
	has := len(d.rows) > 0 || d.paused || d.unreadable
	if !has && !w.withDetails[name] {
		return
	}
	announced := w.storePause(id, d)
	for _, table := range detailTables() {
		changed := w.storeRow(&table, name, d.rows[table.name])
		if table.announced {
			announced += changed
		}
	}
	for i := range d.overdue {
		w.storeDeadline(name, &d.overdue[i])
	}
	if d.adjustments.PausedAfterFailures > 0 {
		b.notePauseAfterFailures(name, &d.adjustments, at)
	}
	delete(w.withDetails, name)
	if has {
		w.withDetails[name] = true
	}
	if announced > 0 {
		b.publish(model.Change{Kind: model.KindJob, Job: name}, at)
	}
}

func (w *Writer) loadWithDetails() {
	if w.withDetails != nil {
		return
	}
	queries := []string{"SELECT name FROM jobs WHERE paused <> 0 OR aside <> ''"}
	for _, table := range detailTables() {
		queries = append(queries, "SELECT "+table.key+" FROM "+table.name)
	}
	w.withDetails = map[string]bool{}
	for _, name := range schema.Column[string](w.Query(strings.Join(queries, " UNION ALL "))) {
		w.withDetails[name] = true
	}
}

// storePause writes whether a job is paused by a request, or has an unreadable state.
func (w *Writer) storePause(id int64, d *stateDetails) (changed int64) {
	asked, aside := 0, ""
	if d.paused {
		asked = 2
	}
	if d.unreadable {
		aside = run.ReasonUnreadableState
	}
	// Shards do not list jobs with an unreadable state, so these have no aside_by.
	return w.Exec(`UPDATE jobs SET paused = (paused & 1) | ?1, aside = iif(aside_by IS NULL, ?2, aside)
		WHERE id = ?3 AND ((paused & 2) <> ?1 OR aside_by IS NULL AND aside <> ?2)`, asked, aside, id)
}

// storeRow writes the row of a job unless the table has it already, or removes it if columns is nil.
func (w *Writer) storeRow(table *detailTable, name string, columns []any) (changed int64) {
	if columns == nil {
		return w.Exec("DELETE FROM "+table.name+" WHERE "+table.key+" = ?", name)
	}
	query := fmt.Sprintf("REPLACE INTO %[1]s SELECT ?%[3]s EXCEPT SELECT %[2]s%[4]s FROM %[1]s WHERE %[2]s = ?1",
		table.name, table.key, strings.Repeat(", ?", len(columns)), table.columns)
	return w.Exec(query, append([]any{name}, columns...)...)
}

func (b *batch) storeLock(name string, state *jobstate.LockState) {
	if state == nil {
		b.w.Exec("DELETE FROM locks WHERE name = ?", name)
		return
	}
	b.w.Exec("REPLACE INTO locks VALUES (?, ?)", name, model.JSONText(state.Queue))
}
