package calendar

import (
	"cmp"
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/run"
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
	Kind        admin.PendingKind
	First, Last view.Moment
	Count       int
	More        bool   // there are more due times than Count
	Skipped     int    // by calendars, blackouts, pauses and skips
	Why         string // if all are skipped
	Past        string // the address of its runs, if the first due time has passed
}

// agendaOf returns the page of an agenda that the request asks for.
func agendaOf(r *http.Request, groups []forecast.Group, w plan.Window, c view.Clock) (agenda, error) {
	type entry struct {
		name string
		due  *forecast.Due
	}
	a := agenda{List: listing.Of(r, "time")}
	var entries []entry
	due := forecast.DueIn(groups, w)
	for i := range due {
		for _, j := range due[i].Jobs {
			entries = append(entries, entry{j.Name, &due[i]})
		}
		a.Runs += due[i].Count * len(due[i].Jobs)
	}
	a.Jobs = forecast.CountJobs(due)
	byName := func(x, y entry) int {
		return cmp.Or(strings.Compare(x.name, y.name), cmp.Compare(x.due.Kind, y.due.Kind))
	}
	entries, err := listing.SortPage(&a.List, entries, listing.Orders[entry]{
		"job":  byName,
		"time": listing.ThenBy(func(x, y entry) int { return x.due.First.Compare(y.due.First) }, byName),
		"runs": listing.ThenBy(func(x, y entry) int { return cmp.Compare(x.due.Count, y.due.Count) }, byName),
	})
	for _, e := range entries {
		a.Rows = append(a.Rows, agendaRowOf(e.due, e.name, w, c))
	}
	return a, err
}

func agendaRowOf(d *forecast.Due, name string, w plan.Window, c view.Clock) agendaRow {
	row := agendaRow{Job: name, Kind: d.Kind, First: c.TimeOfDay(d.First), Count: d.Count, More: d.More, Skipped: d.Excluded}
	if d.Count > 1 && !d.More {
		row.Last = c.TimeOfDay(d.Last)
	}
	if d.Count == 0 {
		row.Why = run.Words(d.Reason(d.First))
	}
	if d.First.Before(c.Now) {
		row.Past = runsIn(name, "", w, c)
	}
	return row
}

// runsIn returns the address of the runs that were due in a window.
func runsIn(name, cluster string, w plan.Window, c view.Clock) string {
	return view.RunQuery{Job: name, Cluster: cluster, From: w.From.In(c.Zone).Format(time.RFC3339), To: w.To.In(c.Zone).Format(time.RFC3339)}.Address()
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
		b.Past = runsIn(b.Job, b.Cluster, w, rd.Clock)
	}
	var cut bool
	b.Chart, cut = charts.Hour(groups, from, rd.Clock)
	b.Cut = b.Cut || cut
	b.Agenda, err = agendaOf(r, groups, w, rd.Clock)
	return site.Frame{Page: "hour", Title: "Calendar", Nav: "/calendar", Body: b}, err
}
