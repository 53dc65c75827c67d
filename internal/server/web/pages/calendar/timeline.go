package calendar

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/listing"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

const (
	// timelineRuns is the number of runs that the timeline reads.
	timelineRuns = 2000
	// laneHeight is the height of a row of bars, in pixels.
	laneHeight = 20
	// namedJobs is the number of jobs of a worker that get a row of their own, and maxTicks that of the
	// times on the axis.
	namedJobs, maxTicks = 20, 8
	// narrowestBar is the width below which an attempt also gets a dot, in percent of the period.
	narrowestBar = 0.3
	// timelineStart is the start of the period unless the reader chooses one.
	timelineStart = "6h ago"
)

// timelineBody shows when the runs of a period were running on each worker.
type timelineBody struct {
	From, To string // as typed
	Periods  []listing.Choice
	Clusters listing.Picker
	Start    view.Moment
	End      view.Moment
	Ticks    []tick
	Workers  []workerRows
	Cut      string
}

// tick is a time on the axis. X is in percent of the period.
type tick struct{ X, Text string }

// workerRows has the attempts of a worker.
type workerRows struct {
	Name   string
	AtOnce int // the highest number of attempts that ran at the same time
	Rows   []jobRow
}

// jobRow has the attempts of a job on a worker, or those of the Others jobs that have no row of their own.
// Attempts that overlap are in different lanes.
type jobRow struct {
	Job    string
	Others int
	Height int
	Bars   []attemptBar
}

// attemptBar is the bar of an attempt. X and Width are in percent of the period.
type attemptBar struct {
	X, Width    string
	Y           int
	Tone        view.Tone
	Title, Href string
	Short       bool // its bar is too narrow to see
	Overlaps    bool // another attempt ran on its worker at the same time
}

// Timeline shows when runs were running on each worker.
func (s Pages) Timeline(ctx context.Context, r *http.Request, rd site.Reader) (site.Frame, error) {
	v, c := r.URL.Query(), rd.Clock
	b := timelineBody{From: cmp.Or(v.Get("from"), timelineStart), To: v.Get("to")}
	page := site.Frame{Page: "timeline", Title: "Timeline", Nav: "/timeline", Body: &b}
	ahead, err := s.Forecasts.Current(ctx)
	if err != nil {
		return site.Frame{}, err
	}
	f := history.AttemptSearch{Cluster: v.Get("cluster"), Runs: timelineRuns}
	b.Clusters = listing.ClusterPicker(ahead, f.Cluster)
	b.addPeriods(listing.Of(r, ""))
	f.From, f.To, err = site.ParsePeriod(b.From, b.To, c)
	if err != nil {
		return page, err
	}
	f.To = cmp.Or(f.To, c.Now)
	if !f.From.Before(f.To) {
		return page, site.BadField("from", "The period must begin in the past.")
	}
	attempts, cut, err := s.History.Attempts(ctx, f)
	if err != nil {
		return site.Frame{}, fmt.Errorf("reading the runs: %w", err)
	}
	if cut {
		b.Cut = "Only the latest " + view.Counted(timelineRuns, "run") + " are shown. Choose a shorter period or a cluster."
	}
	b.Start, b.End = c.Moment(f.From), c.Moment(f.To)
	b.Workers, b.Ticks = workerRowsOf(attempts, &f, c), ticksOf(f.From, f.To, c)
	return page, nil
}

func (b *timelineBody) addPeriods(l listing.List) {
	for _, p := range []listing.Option{{Value: "1h ago", Word: "last hour"}, {Value: timelineStart, Word: "6 hours"}, {Value: "24h ago", Word: "24 hours"}, {Value: "7d ago", Word: "7 days"}} {
		b.Periods = append(b.Periods, listing.Choice{Word: p.Word, Href: l.With("from", p.Value, "to", ""), On: b.From == p.Value && b.To == ""})
	}
}

// ticksOf returns round times within a period, such as full hours.
func ticksOf(from, to time.Time, c view.Clock) (ticks []tick) {
	const day = 24 * time.Hour
	length := to.Sub(from)
	step := (length/maxTicks + day).Truncate(day)
	for _, round := range []time.Duration{
		time.Second, 10 * time.Second, time.Minute, 5 * time.Minute, 10 * time.Minute, 30 * time.Minute,
		time.Hour, 2 * time.Hour, 3 * time.Hour, 6 * time.Hour, 12 * time.Hour,
	} {
		if round*maxTicks >= length {
			step = round
			break
		}
	}
	// The steps are on the wall clock, so that they stay round after a clock change.
	year, month, date := from.In(c.Zone).Date()
	for seconds := 0; ; seconds += int(step.Seconds()) {
		at := time.Date(year, month, date, 0, 0, seconds, 0, c.Zone)
		if !at.Before(to) {
			return ticks
		}
		if at.After(from) {
			ticks = append(ticks, tick{fmt.Sprintf("%.2f%%", 100*at.Sub(from).Seconds()/length.Seconds()), tickText(at, step)})
		}
	}
}

func tickText(at time.Time, step time.Duration) string {
	switch {
	case at.Format(time.TimeOnly) == "00:00:00":
		return at.Format("2 Jan")
	case step < time.Minute:
		return at.Format(time.TimeOnly)
	}
	return at.Format("15:04")
}

// placedAttempt is an attempt on a worker. beside is the job of one that ran there at the same time, or empty.
type placedAttempt struct {
	history.Attempt
	beside string
}

// withOverlaps finds the overlaps among the attempts of a worker, which are sorted by their start.
func withOverlaps(attempts []history.Attempt) []placedAttempt {
	all := make([]placedAttempt, len(attempts))
	var endsLast *placedAttempt
	for i := range all {
		a := &all[i]
		a.Attempt = attempts[i]
		if endsLast != nil && a.From.Before(endsLast.To) {
			a.beside, endsLast.beside = endsLast.Job, cmp.Or(endsLast.beside, a.Job)
		}
		if endsLast == nil || a.To.After(endsLast.To) {
			endsLast = a
		}
	}
	return all
}

func workerRowsOf(attempts []history.Attempt, f *history.AttemptSearch, c view.Clock) (all []workerRows) {
	slices.SortFunc(attempts, func(a, b history.Attempt) int { return cmp.Or(a.From.Compare(b.From), cmp.Compare(a.Run, b.Run)) })
	byWorker := map[string][]history.Attempt{}
	for _, a := range attempts {
		byWorker[a.Worker] = append(byWorker[a.Worker], a)
	}
	for _, name := range slices.Sorted(maps.Keys(byWorker)) {
		placed := withOverlaps(byWorker[name])
		_, atOnce := lanesOf(placed)
		all = append(all, workerRows{Name: name, AtOnce: atOnce, Rows: jobRowsOf(placed, f, c)})
	}
	return all
}

// jobRowsOf gives a row to each of the jobs that ran the longest, by name, and a last one to the others.
func jobRowsOf(attempts []placedAttempt, f *history.AttemptSearch, c view.Clock) (rows []jobRow) {
	took := map[string]time.Duration{}
	for _, a := range attempts {
		took[a.Job] += a.To.Sub(a.From)
	}
	jobs := slices.SortedFunc(maps.Keys(took), func(a, b string) int { return cmp.Or(cmp.Compare(took[b], took[a]), cmp.Compare(a, b)) })
	named := jobs[:min(namedJobs, len(jobs))]
	slices.Sort(named)
	add := func(row jobRow, belongs func(job string) bool) {
		own := slices.DeleteFunc(slices.Clone(attempts), func(a placedAttempt) bool { return !belongs(a.Job) })
		lanes, count := lanesOf(own)
		for i := range own {
			row.Bars = append(row.Bars, attemptBarOf(&own[i], lanes[i], f, c))
		}
		row.Height = count * laneHeight
		rows = append(rows, row)
	}
	for _, name := range named {
		add(jobRow{Job: name}, func(job string) bool { return job == name })
	}
	if len(jobs) > len(named) {
		add(jobRow{Others: len(jobs) - len(named)}, func(job string) bool { return !slices.Contains(named, job) })
	}
	return rows
}

// lanesOf puts attempts, which are sorted by their start, into as few lanes as their overlaps allow.
func lanesOf(attempts []placedAttempt) (lanes []int, count int) {
	var ends []time.Time // of the last attempt in each lane
	for _, a := range attempts {
		lane := slices.IndexFunc(ends, func(end time.Time) bool { return !end.After(a.From) })
		if lane < 0 {
			lane, ends = len(ends), append(ends, a.To)
		}
		ends[lane] = a.To
		lanes = append(lanes, lane)
	}
	return lanes, len(ends)
}

func attemptBarOf(a *placedAttempt, lane int, f *history.AttemptSearch, c view.Clock) attemptBar {
	percent := func(at time.Time) float64 {
		return min(100, max(0, 100*at.Sub(f.From).Seconds()/f.To.Sub(f.From).Seconds()))
	}
	x, width := percent(a.From), percent(a.To)-percent(a.From)
	m := view.MarkOf(a.State)
	title := fmt.Sprintf("%s: %s, from %s for %s", a.Job, m.Word, c.Short(a.From), view.Lasting(a.To.Sub(a.From)))
	if a.Number > 1 {
		title += fmt.Sprintf(" (attempt %d)", a.Number)
	}
	if a.beside != "" {
		title += ", at the same time as " + a.beside
	}
	return attemptBar{
		X: fmt.Sprintf("%.4f%%", x), Width: fmt.Sprintf("%.4f%%", width), Y: lane * laneHeight, Short: width < narrowestBar, Overlaps: a.beside != "",
		Tone: m.Tone, Title: title, Href: "/runs/" + string(a.Run),
	}
}
