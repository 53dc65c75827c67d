package web

import (
	"cmp"
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// agenda lists the jobs that are due in a period, as belfry next does.
type agenda struct {
	List listing
	Rows []agendaRow
	Jobs int // on all pages
	Runs int
}

// agendaRow is a job in an agenda.
type agendaRow struct {
	Job         string
	Kind        admin.PendingKind
	First, Last moment
	Count       int
	More        bool   // there are more due times than Count
	Skipped     int    // by calendars, blackouts, pauses and skips
	Why         string // if all are skipped
	Past        string // the address of its runs, if the first due time has passed
}

// dueJobs is a group with its due times in a period.
type dueJobs struct {
	*dueGroup
	admin.DueTimes
}

// dueIn returns the groups that have due times in a window, even if these are skipped.
func dueIn(groups []dueGroup, w plan.Window) (due []dueJobs) {
	var c counter
	for i := range groups {
		times := admin.DueIn(groups[i].due, w, c.allowed())
		c.counted += times.Count + times.Excluded
		if times.Count+times.Excluded > 0 {
			due = append(due, dueJobs{&groups[i], times})
		}
	}
	return due
}

// countJobs returns the number of different jobs. One can have both a schedule and timers.
func countJobs(due []dueJobs) int {
	names := map[string]bool{}
	for _, d := range due {
		for _, j := range d.jobs {
			names[j.Name] = true
		}
	}
	return len(names)
}

// agendaOf returns the page of an agenda that the request asks for.
func agendaOf(r *http.Request, groups []dueGroup, w plan.Window, c clock) (agenda, error) {
	type entry struct {
		name string
		due  *dueJobs
	}
	a := agenda{List: listingOf(r, "time")}
	var entries []entry
	due := dueIn(groups, w)
	for i := range due {
		for _, j := range due[i].jobs {
			entries = append(entries, entry{j.Name, &due[i]})
		}
		a.Runs += due[i].Count * len(due[i].jobs)
	}
	a.Jobs = countJobs(due)
	byName := func(x, y entry) int {
		return cmp.Or(strings.Compare(x.name, y.name), cmp.Compare(x.due.kind, y.due.kind))
	}
	entries, err := sortPage(&a.List, entries, orders[entry]{
		"job":  byName,
		"time": thenBy(func(x, y entry) int { return x.due.First.Compare(y.due.First) }, byName),
		"runs": thenBy(func(x, y entry) int { return cmp.Compare(x.due.Count, y.due.Count) }, byName),
	})
	for _, e := range entries {
		a.Rows = append(a.Rows, e.due.row(e.name, w, c))
	}
	return a, err
}

func (d *dueJobs) row(name string, w plan.Window, c clock) agendaRow {
	row := agendaRow{Job: name, Kind: d.kind, First: c.timeOfDay(d.First), Count: d.Count, More: d.More, Skipped: d.Excluded}
	if d.Count > 1 && !d.More {
		row.Last = c.timeOfDay(d.Last)
	}
	if d.Count == 0 {
		row.Why = run.Words(d.reason(d.First))
	}
	if d.First.Before(c.now) {
		row.Past = runsIn(name, "", w, c)
	}
	return row
}

// runsIn returns the address of the runs that were due in a window.
func runsIn(name, cluster string, w plan.Window, c clock) string {
	return runQuery{Job: name, Cluster: cluster, From: w.From.In(c.zone).Format(time.RFC3339), To: w.To.In(c.zone).Format(time.RFC3339)}.address()
}

// hourBody is the calendar's page of an hour.
type hourBody struct {
	calendarHead

	Chart  columns
	Agenda agenda
	Past   string // the address of its runs, if it has begun
}

// hour shows the jobs that are due in the hour that starts at "hour=2026-11-23T02:00:00+01:00".
func (s *Site) hour(ctx context.Context, r *http.Request, rd reader, head *calendarHead, ahead *forecast) (frame, error) {
	bound, err := boundOf(r.URL.Query().Get("hour"), rd.clock)
	if err != nil {
		return frame{}, err
	}
	from := bound.First.In(rd.clock.zone)
	w := plan.Window{From: from, To: from.Add(time.Hour)}
	groups, err := s.calendarGroups(ctx, head, ahead, w, rd.clock)
	if err != nil {
		return frame{}, err
	}
	b := hourBody{calendarHead: *head}
	b.Title = from.Format("Monday 2 January 2006, 15:04–") + w.To.Format("15:04 ") + zoneName(from)
	b.Key, b.Value = "hour", from.Format(time.RFC3339)
	b.Before, b.Next = b.hourAt(from.Add(-time.Hour)), b.hourAt(w.To)
	b.Month, b.Day = b.at("month", from.Format(monthLayout)), b.at("day", from.Format(time.DateOnly))
	if from.Before(rd.clock.now) {
		b.Past = runsIn(b.Job, b.Cluster, w, rd.clock)
	}
	var cut bool
	b.Chart, cut = hourChart(groups, from, rd.clock)
	b.Cut = b.Cut || cut
	b.Agenda, err = agendaOf(r, groups, w, rd.clock)
	return frame{Page: "hour", Title: "Calendar", Nav: "/calendar", Body: b}, err
}
