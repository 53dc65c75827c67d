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
	laneHeight = 22
	// narrowestBar keeps a short run visible, in percent of the period.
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
	Ticks    []string
	Workers  []workerLanes
	Cut      string
}

// workerLanes has the attempts of a worker. Attempts that overlap are in different lanes, and there are
// only as many lanes as that needs.
type workerLanes struct {
	Name          string
	Lanes, Height int
	Bars          []attemptBar
}

// attemptBar is the bar of an attempt. X and Width are in percent of the period.
type attemptBar struct {
	X, Width         string
	Y                int
	Tone             view.Tone
	Job, Title, Href string
}

// Timeline shows when runs were running on each worker.
func (s Pages) Timeline(ctx context.Context, r *http.Request, rd site.Reader) (site.Frame, error) {
	v, c := r.URL.Query(), rd.Clock
	b := timelineBody{From: cmp.Or(v.Get("from"), timelineStart), To: v.Get("to")}
	from, errFrom := site.ParseBound(b.From, c)
	to, errTo := site.ParseBound(b.To, c)
	if err := cmp.Or(errFrom, errTo); err != nil {
		return site.Frame{}, err
	}
	f := history.AttemptSearch{From: from.First, To: cmp.Or(to.Before, c.Now), Cluster: v.Get("cluster"), Runs: timelineRuns}
	if !f.From.Before(f.To) {
		return site.Frame{}, site.BadRequest("The period must end after it begins.")
	}
	attempts, cut, err := s.History.Attempts(ctx, f)
	if err != nil {
		return site.Frame{}, fmt.Errorf("reading the runs: %w", err)
	}
	ahead, err := s.Forecasts.Current(ctx)
	if err != nil {
		return site.Frame{}, err
	}
	if cut {
		b.Cut = "Only the latest " + view.Counted(timelineRuns, "run") + " are shown. Choose a shorter period or a cluster."
	}
	b.Clusters, b.Start, b.End = listing.ClusterPicker(ahead, f.Cluster), c.Moment(f.From), c.Moment(f.To)
	b.Workers, b.Ticks = workerLanesOf(attempts, &f, c), ticksOf(f.From, f.To, c)
	l := listing.Of(r, "")
	for _, p := range []listing.Option{{Value: "1h ago", Word: "last hour"}, {Value: timelineStart, Word: "6 hours"}, {Value: "24h ago", Word: "24 hours"}, {Value: "7d ago", Word: "7 days"}} {
		b.Periods = append(b.Periods, listing.Choice{Word: p.Word, Href: l.With("from", p.Value, "to", ""), On: b.From == p.Value && b.To == ""})
	}
	return site.Frame{Page: "timeline", Title: "Timeline", Nav: "/timeline", Body: b}, nil
}

// ticksOf returns five evenly spaced labels for a period.
func ticksOf(from, to time.Time, c view.Clock) (ticks []string) {
	length, layout := to.Sub(from), "15:04"
	if length > 24*time.Hour {
		layout = "2 Jan 15:04"
	} else if length < 20*time.Minute {
		layout = "15:04:05"
	}
	for i := range 5 {
		ticks = append(ticks, from.Add(length/4*time.Duration(i)).In(c.Zone).Format(layout))
	}
	return ticks
}

func workerLanesOf(attempts []history.Attempt, f *history.AttemptSearch, c view.Clock) (all []workerLanes) {
	slices.SortFunc(attempts, func(a, b history.Attempt) int { return cmp.Or(a.From.Compare(b.From), cmp.Compare(a.Run, b.Run)) })
	byWorker := map[string][]history.Attempt{}
	for _, a := range attempts {
		byWorker[a.Worker] = append(byWorker[a.Worker], a)
	}
	for _, name := range slices.Sorted(maps.Keys(byWorker)) {
		w := workerLanes{Name: name}
		var ends []time.Time // of the last attempt in each lane
		for _, a := range byWorker[name] {
			lane := slices.IndexFunc(ends, func(end time.Time) bool { return !end.After(a.From) })
			if lane < 0 {
				lane, ends = len(ends), append(ends, a.To)
			}
			ends[lane] = a.To
			w.Bars = append(w.Bars, attemptBarOf(&a, lane, f, c))
		}
		w.Lanes, w.Height = len(ends), len(ends)*laneHeight
		all = append(all, w)
	}
	return all
}

func attemptBarOf(a *history.Attempt, lane int, f *history.AttemptSearch, c view.Clock) attemptBar {
	percent := func(at time.Time) float64 {
		return min(100, max(0, 100*at.Sub(f.From).Seconds()/f.To.Sub(f.From).Seconds()))
	}
	x := min(percent(a.From), 100-narrowestBar)
	m := view.MarkOf(a.State)
	title := fmt.Sprintf("%s: %s, from %s for %s", a.Job, m.Word, c.Short(a.From), view.Lasting(a.To.Sub(a.From)))
	if a.Number > 1 {
		title += fmt.Sprintf(" (attempt %d)", a.Number)
	}
	return attemptBar{
		X: fmt.Sprintf("%.2f%%", x), Width: fmt.Sprintf("%.2f%%", max(narrowestBar, percent(a.To)-x)), Y: lane * laneHeight,
		Tone: m.Tone, Job: a.Job, Title: title, Href: "/runs/" + string(a.Run),
	}
}
