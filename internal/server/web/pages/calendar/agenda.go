package calendar

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
	"github.com/belfry-cron/belfry/internal/server/web/charts"
	"github.com/belfry-cron/belfry/internal/server/web/forecast"
	"github.com/belfry-cron/belfry/internal/server/web/listing"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// agenda lists the jobs that are due in a period, as belfry next does.
type agenda struct {
	List listing.List
	Rows []agendaRow
	Jobs int // on all pages
	Runs int
}

// agendaRow is a job in an agenda.
type agendaRow struct {
	Job         string
	Kind        jobs.PendingKind
	First, Last view.Moment
	Count       int
	More        bool   // there are more due times than Count
	Skipped     int    // by calendars, blackouts, pauses and skips
	Why         string // if all are skipped
	Past        string // the address of its runs, if Ran
	Ran         bool   // it has runs or skips in the history

	first, last time.Time
}

// agendaOf returns the page of an agenda that the request asks for. The past comes from what ran, because
// definitions change. A job has one row for its past and its scheduled runs.
func (s Pages) agendaOf(r *http.Request, head *calendarHead, groups []forecast.Group, w plan.Window, c view.Clock) (agenda, error) {
	a := agenda{List: listing.Of(r, "time")}
	past, coming := splitAt(w, c.Now)
	ran, err := s.History.PastJobs(r.Context(), head.Cluster, past.From, past.To)
	if err != nil {
		return a, fmt.Errorf("reading what ran: %w", err)
	}
	var rows []agendaRow
	rowOf := map[string]int{}
	for _, j := range ran {
		if head.selects(j.Job) {
			rowOf[j.Job] = len(rows)
			rows = append(rows, agendaRow{Job: j.Job, Count: j.Ran, Skipped: j.Skipped, Ran: true, first: j.First, last: j.Last})
		}
	}
	for _, d := range forecast.DueIn(groups, coming) {
		for _, j := range d.Jobs {
			i, hasPast := rowOf[j.Name]
			if !hasPast || d.Kind != "" {
				i, rows = len(rows), append(rows, agendaRow{Job: j.Name, Kind: d.Kind, first: d.First})
			}
			rows[i].addComing(&d)
		}
	}
	return a, a.show(rows, head.Cluster, past, c)
}

// splitAt returns the parts of a window up to an instant and after it. Each may be empty.
func splitAt(w plan.Window, now time.Time) (past, coming plan.Window) {
	border := instant.Latest(w.From, instant.Earliest(w.To, now.Truncate(time.Second).Add(time.Second)))
	return plan.Window{From: w.From, To: border}, plan.Window{From: border, To: w.To}
}

func (row *agendaRow) addComing(d *forecast.Due) {
	row.Count, row.Skipped, row.More = row.Count+d.Count, row.Skipped+d.Excluded, d.More
	row.last = instant.Latest(row.last, d.Last)
	if row.Count == 0 && !row.Ran {
		row.Why = run.Words(d.Reason(d.First))
	}
}

// show counts all rows, and keeps those of the page.
func (a *agenda) show(rows []agendaRow, cluster string, past plan.Window, c view.Clock) (err error) {
	jobs := map[string]bool{}
	for i := range rows {
		jobs[rows[i].Job] = true
		a.Runs += rows[i].Count
	}
	a.Jobs = len(jobs)
	byName := func(x, y agendaRow) int { return cmp.Or(strings.Compare(x.Job, y.Job), cmp.Compare(x.Kind, y.Kind)) }
	a.Rows, err = listing.SortPage(&a.List, rows, listing.Orders[agendaRow]{
		"job":  byName,
		"time": listing.ThenBy(func(x, y agendaRow) int { return x.first.Compare(y.first) }, byName),
		"runs": listing.ThenBy(func(x, y agendaRow) int { return cmp.Compare(x.Count, y.Count) }, byName),
	})
	for i := range a.Rows {
		row := &a.Rows[i]
		row.First = c.TimeOfDay(row.first)
		if row.Count > 1 && !row.More {
			row.Last = c.TimeOfDay(row.last)
		}
		if row.Ran {
			row.Past = view.RunsIn(row.Job, cluster, past.From, past.To)
		}
	}
	return err
}

// hourBody is the calendar's page of an hour.
type hourBody struct {
	calendarHead

	Chart  charts.Columns
	Agenda agenda
	Past   string // the address of its runs, if it has begun
}

// hour shows the jobs that are due in the hour that starts at "hour=2026-11-23T02:00:00+01:00".
func (s Pages) hour(ctx context.Context, r *http.Request, rd site.Reader, head *calendarHead, ahead *forecast.Forecast) (site.Frame, error) {
	bound, err := site.ParseBound(r.URL.Query().Get("hour"), rd.Clock)
	if err != nil {
		return site.Frame{}, err
	}
	from := bound.First.In(rd.Clock.Zone)
	w := plan.Window{From: from, To: from.Add(time.Hour)}
	groups, err := s.calendarGroups(ctx, head, ahead, w, rd.Clock)
	if err != nil {
		return site.Frame{}, err
	}
	b := hourBody{calendarHead: *head}
	b.Title = from.Format("Monday 2 January 2006, 15:04–") + w.To.Format("15:04 ") + view.ZoneName(from)
	b.Key, b.Value = "hour", from.Format(time.RFC3339)
	b.Before, b.Next = b.hourAt(from.Add(-time.Hour)), b.hourAt(w.To)
	b.Month, b.Day = b.at("month", from.Format(monthLayout)), b.at("day", from.Format(time.DateOnly))
	if from.Before(rd.Clock.Now) {
		b.Past = view.RunsIn(b.Job, b.Cluster, w.From, w.To)
	}
	minutes, err := s.statsCells(ctx, head, w, time.Minute)
	if err != nil {
		return site.Frame{}, fmt.Errorf("reading what ran: %w", err)
	}
	var cut bool
	b.Chart, cut = charts.Hour(groups, minutes, from, rd.Clock)
	b.Cut = b.Cut || cut
	b.Agenda, err = s.agendaOf(r.WithContext(ctx), head, groups, w, rd.Clock)
	return site.Frame{Page: "hour", Title: "Calendar", Nav: "/calendar", Body: b}, err
}
