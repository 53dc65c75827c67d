package calendar

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/charts"
	"github.com/belfry-cron/belfry/internal/server/web/forecast"
	"github.com/belfry-cron/belfry/internal/server/web/listing"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

const (
	// monthLayout is how addresses write a month.
	monthLayout = "2006-01"
	// dayCell is the time that one cell of a day's calendar covers.
	dayCell = 5 * time.Minute
	// monthCellWidth and dayCellWidth are the widths of cells.
	monthCellWidth, dayCellWidth = 38, 42
)

// calendarHead is what the pages of a month, a day and an hour have in common.
type calendarHead struct {
	Job, Cluster string
	Clusters     listing.Picker
	Key, Value   string // of the period in the address
	Title        string
	Before, Next string // the addresses of the neighbours
	Today        string
	Month, Day   string // the addresses of the periods that contain this one
	Cut          bool   // not all due times were counted
	Pending      forecast.PendingList
	Zone         string
	NoJob        bool // the filter selects none

	jobs []string // those that the filter selects; "" stands for all
}

// calendarBody shows what ran and what will run in a month or on a day.
type calendarBody struct {
	calendarHead

	Map         charts.Heat
	Quiet       string // the day before which the month has no runs, if those days are left out
	Changes     []string
	Excluded    int // due times to come that will be skipped
	Ran, Failed int
	Skipped     int
	Coming      int
	Agenda      agenda // of a day
}

// calendarRow is a row of the map.
type calendarRow struct {
	Label, Href string
	Cells       []history.Hour
}

// Calendar shows the runs of a month, a day or an hour.
func (s Pages) Calendar(ctx context.Context, r *http.Request, rd site.Reader) (site.Frame, error) {
	v := r.URL.Query()
	b := calendarBody{calendarHead: calendarHead{Job: v.Get("job"), Cluster: v.Get("cluster"), Zone: rd.Clock.Zone.String()}}
	if err := s.selectJobs(ctx, &b.calendarHead); err != nil {
		return site.Frame{}, err
	}
	if b.Job == "" && b.Cluster != "" && !rd.CoversCluster(b.Cluster) {
		return site.Frame{}, site.NotFound(fmt.Sprintf("There is no cluster %q that you may see.", b.Cluster))
	}
	ahead, err := s.Forecasts.Current(ctx)
	if err != nil {
		return site.Frame{}, err
	}
	b.Clusters, b.Today = listing.ClusterPicker(ahead, b.Cluster), b.at("day", rd.Clock.Now.In(rd.Clock.Zone).Format(time.DateOnly))
	if v.Get("hour") != "" {
		return s.hour(ctx, r, rd, &b.calendarHead, ahead)
	}
	span, err := spanOf(v, rd.Clock)
	if err != nil {
		return site.Frame{}, err
	}
	b.neighbours(span)
	rows, err := s.calendarRows(ctx, &b, span, rd.Clock.Zone)
	if err != nil {
		return site.Frame{}, fmt.Errorf("reading the calendar: %w", err)
	}
	if !span.day {
		rows = b.trimQuiet(rows, rd.Clock)
	}
	groups, err := s.calendarGroups(ctx, &b.calendarHead, ahead, span.window(), rd.Clock)
	if err != nil {
		return site.Frame{}, err
	}
	coming := countComing(groups, rows, span.cell(), rd.Clock.Now)
	b.Cut = b.Cut || coming.cut
	b.draw(rows, span, coming, rd.Clock)
	if span.day {
		b.Agenda, err = s.agendaOf(r.WithContext(ctx), &b.calendarHead, groups, span.window(), rd.Clock)
	}
	return site.Frame{Page: "calendar", Title: "Calendar", Nav: "/calendar", Body: b}, err
}

// trimQuiet leaves out the first days of the current month if nothing ran on them, so that a new
// installation shows today at the top.
func (b *calendarBody) trimQuiet(days []calendarRow, c view.Clock) []calendarRow {
	if c.Now.In(c.Zone).Format(monthLayout) != b.Value {
		return days
	}
	first := slices.IndexFunc(days, func(day calendarRow) bool {
		return slices.ContainsFunc(day.Cells, func(h history.Hour) bool { return h.Ran+h.Skipped > 0 || h.At.Add(time.Hour).After(c.Now) })
	})
	if first <= 0 {
		return days
	}
	b.Quiet = days[first].Cells[0].At.In(c.Zone).Format("2 January")
	return days[first:]
}

// span is the month or the day that a calendar shows, by its first instant.
type span struct {
	from time.Time
	day  bool
}

func (s span) window() plan.Window {
	if s.day {
		return plan.Window{From: s.from, To: view.AddDays(s.from, 1)}
	}
	return plan.Window{From: s.from, To: periods.StartOfDay(s.from.Year(), s.from.Month()+1, 1, s.from.Location())}
}

// cell returns the time that one cell covers.
func (s span) cell() time.Duration {
	if s.day {
		return dayCell
	}
	return time.Hour
}

// spanOf reads "month=2026-11" or "day=2026-11-23". Without either it is this month.
func spanOf(v url.Values, c view.Clock) (span, error) {
	if text := v.Get("day"); text != "" {
		day, err := site.ParseBound(text, c)
		return span{from: view.AddDays(day.First.In(c.Zone), 0), day: true}, err
	}
	now := c.Now.In(c.Zone)
	first := periods.StartOfDay(now.Year(), now.Month(), 1, c.Zone)
	if text := v.Get("month"); text != "" {
		month, err := time.Parse(monthLayout, text)
		if err != nil || month.Year() < 2000 || month.Year() > 2200 {
			return span{}, site.BadRequest(fmt.Sprintf("Write the month as 2026-12, not as %.60q.", text))
		}
		first = periods.StartOfDay(month.Year(), month.Month(), 1, c.Zone)
	}
	return span{from: first}, nil
}

// at returns the address of another period with the same filter.
func (b *calendarHead) at(key, value string) string {
	return view.Address("/calendar", url.Values{"job": {b.Job}, "cluster": {b.Cluster}, "zone": {b.Zone}, key: {value}})
}

// hourAt returns the address of the hour that begins at an instant.
func (b *calendarHead) hourAt(from time.Time) string { return b.at("hour", from.Format(time.RFC3339)) }

// neighbours sets the title and the addresses of the months or days beside it.
func (b *calendarBody) neighbours(s span) {
	if s.day {
		b.Title, b.Key, b.Value = s.from.Format("Monday 2 January 2006"), "day", s.from.Format(time.DateOnly)
		b.Before, b.Next = b.at("day", view.AddDays(s.from, -1).Format(time.DateOnly)), b.at("day", view.AddDays(s.from, 1).Format(time.DateOnly))
		b.Month = b.at("month", s.from.Format(monthLayout))
		return
	}
	b.Title, b.Key, b.Value = s.from.Format("January 2006"), "month", s.from.Format(monthLayout)
	b.Before, b.Next = b.at("month", s.from.AddDate(0, -1, 0).Format(monthLayout)), b.at("month", s.from.AddDate(0, 1, 0).Format(monthLayout))
}

// calendarRows reads what ran. A month has one row per day, a day one per hour.
func (s Pages) calendarRows(ctx context.Context, b *calendarBody, sp span, zone *time.Location) (rows []calendarRow, err error) {
	if sp.day {
		cells, err := s.statsCells(ctx, &b.calendarHead, sp.window(), dayCell)
		for hour := range slices.Chunk(cells, int(time.Hour/dayCell)) {
			from := hour[0].At.In(zone)
			rows = append(rows, calendarRow{Label: from.Format("15:04"), Href: b.hourAt(from), Cells: hour})
		}
		return rows, err
	}
	hours, err := b.pastCells(func(job string) (hours []history.Hour, err error) {
		days, err := s.History.Calendar(ctx, job, b.Cluster, sp.from, sp.from.AddDate(0, 1, -1), zone)
		for _, d := range days {
			hours = append(hours, d.Hours...)
		}
		return hours, err
	})
	for _, h := range hours {
		at := h.At.In(zone)
		if label := at.Format("Mon 2"); len(rows) == 0 || rows[len(rows)-1].Label != label {
			rows = append(rows, calendarRow{Label: label, Href: b.at("day", at.Format(time.DateOnly))})
		}
		last := &rows[len(rows)-1]
		last.Cells = append(last.Cells, h)
	}
	return rows, err
}

// column returns where a cell of a row is drawn.
func (s span) column(row *calendarRow, cell int) int {
	if s.day {
		return cell
	}
	return charts.HourColumn(row.Cells, cell, s.from.Location())
}

// coming counts due times to come by the beginning of their cell, in seconds.
type coming struct {
	due, excluded map[int64]int
	cut           bool
}

// countComing counts the due times after now in the cells of the rows.
func countComing(groups []forecast.Group, rows []calendarRow, cell time.Duration, now time.Time) coming {
	c := coming{due: map[int64]int{}, excluded: map[int64]int{}}
	var starts []int64
	for _, row := range rows {
		for _, h := range row.Cells {
			starts = append(starts, h.At.Unix())
		}
	}
	if len(starts) == 0 {
		return c
	}
	w := plan.Window{From: time.Unix(max(starts[0], now.Unix()+1), 0), To: time.Unix(starts[len(starts)-1], 0).Add(cell)}
	due, excluded := make([]int, len(starts)), make([]int, len(starts))
	var limit forecast.Counter
	for k := range groups {
		i, jobs := 0, len(groups[k].Jobs)
		limit.Each(&groups[k], w, func(at time.Time, skipped bool) {
			for second := at.Unix(); i+1 < len(starts) && starts[i+1] <= second; {
				i++
			}
			if skipped {
				excluded[i] += jobs
			} else {
				due[i] += jobs
			}
		})
	}
	for i, start := range starts {
		c.due[start], c.excluded[start] = due[i], excluded[i]
	}
	c.cut = limit.Cut
	return c
}

// draw draws the rows as a heat map.
func (b *calendarBody) draw(rows []calendarRow, s span, coming coming, c view.Clock) {
	columns, most, highest := 0, 0, 0
	for _, row := range rows {
		columns = max(columns, len(row.Cells))
		for _, h := range row.Cells {
			highest = max(highest, h.Ran)
		}
	}
	for _, n := range coming.due {
		most = max(most, n)
		b.Coming += n
	}
	for _, n := range coming.excluded {
		b.Excluded += n
	}
	if s.day {
		b.Map = charts.NewHeat(len(rows), columns, dayCellWidth, "")
		for i := 0; i < columns; i += 3 {
			b.Map.Column(i, fmt.Sprintf(":%02d", i*int(dayCell/time.Minute)))
		}
	} else {
		b.Map = charts.NewHeat(len(rows), columns, monthCellWidth, "")
		for hour := 0; hour < 24; hour += 3 {
			b.Map.Column(hour, fmt.Sprintf("%02d:00", hour))
		}
	}
	for i, row := range rows {
		b.Map.Row(i, row.Label, row.Href)
		for k, h := range row.Cells {
			href := row.Href
			if !s.day {
				href = b.hourAt(h.At.In(c.Zone))
			}
			b.cell(i, s.column(&row, k), h, href, s.cell(), highest, most, coming, c)
		}
	}
	b.clockChanges(rows, s, c)
	b.Map.Label = fmt.Sprintf("%s: %s ran, %d failed, %d skipped; %s scheduled.", b.Title, view.Grouped(b.Ran), b.Failed, b.Skipped, view.Grouped(b.Coming))
}

// cell draws one cell. It shows past runs if the cell has begun, and due times
// otherwise.
func (b *calendarBody) cell(row, column int, h history.Hour, href string, length time.Duration, highest, most int, coming coming, c view.Clock) {
	b.Ran, b.Failed, b.Skipped = b.Ran+h.Ran, b.Failed+h.Failed, b.Skipped+h.Skipped
	due, excluded := coming.due[h.At.Unix()], coming.excluded[h.At.Unix()]
	class, title := charts.PastClass(h, highest), charts.PastTitle(h, length, c)
	if h.At.After(c.Now) {
		at := h.At.In(c.Zone)
		class = fmt.Sprintf("p%d", charts.Level(due, most))
		title = fmt.Sprintf("%s–%s: %s scheduled", at.Format("Mon 2 Jan 15:04"), at.Add(length).Format("15:04"), view.Grouped(due))
	}
	if excluded > 0 {
		title += fmt.Sprintf(", %d will be skipped", excluded)
	}
	b.Map.Cell(row, column, class, title, href)
	if excluded > 0 {
		b.Map.Special(row, column)
	}
	if !h.At.After(c.Now) && c.Now.Before(h.At.Add(length)) {
		b.Map.Now(row, column)
	}
}

// clockChanges lists the clock changes of the reader's zone and marks their cells.
func (b *calendarBody) clockChanges(rows []calendarRow, s span, c view.Clock) {
	end := s.from.AddDate(0, 1, 0)
	if s.day {
		end = s.from.AddDate(0, 0, 1)
	}
	for _, change := range plan.Changes(s.from.Add(-1), end) {
		word := "back"
		if change.Forward() {
			word = "forward"
		}
		b.Changes = append(b.Changes, fmt.Sprintf("On %s the clock of %s goes %s, from %s to %s.",
			change.Before().Format("Monday 2 January"), c.Zone, word, change.Before().Format("15:04"), change.After().Format("15:04")))
		for i, row := range rows {
			for k, h := range row.Cells {
				if h.At.Equal(change.At.Truncate(s.cell())) {
					b.Map.Special(i, s.column(&row, k))
				}
			}
		}
	}
}
