package web

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/server/history"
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
	Periods  []choice
	Clusters picker
	Start    moment
	End      moment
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
	Tone             tone
	Job, Title, Href string
}

func (s *Site) timeline(ctx context.Context, r *http.Request, rd reader) (frame, error) {
	v, c := r.URL.Query(), rd.clock
	b := timelineBody{From: cmp.Or(v.Get("from"), timelineStart), To: v.Get("to")}
	from, errFrom := boundOf(b.From, c)
	to, errTo := boundOf(b.To, c)
	if err := cmp.Or(errFrom, errTo); err != nil {
		return frame{}, err
	}
	f := history.AttemptSearch{From: from.First, To: cmp.Or(to.Before, c.now), Cluster: v.Get("cluster"), Runs: timelineRuns}
	if !f.From.Before(f.To) {
		return frame{}, &badRequestError{"The period must end after it begins."}
	}
	attempts, cut, err := s.o.History.Attempts(ctx, f)
	if err != nil {
		return frame{}, fmt.Errorf("reading the runs: %w", err)
	}
	ahead, err := s.forecast(ctx)
	if err != nil {
		return frame{}, err
	}
	if cut {
		b.Cut = "Only the latest " + counted(timelineRuns, "run") + " are shown. Choose a shorter period or a cluster."
	}
	b.Clusters, b.Start, b.End = ahead.clusterPicker(f.Cluster), c.moment(f.From), c.moment(f.To)
	b.Workers, b.Ticks = workerLanesOf(attempts, &f, c), ticksOf(f.From, f.To, c)
	l := listingOf(r, "")
	for _, p := range []option{{"1h ago", "last hour"}, {timelineStart, "6 hours"}, {"24h ago", "24 hours"}, {"7d ago", "7 days"}} {
		b.Periods = append(b.Periods, choice{Word: p.Word, Href: l.with("from", p.Value, "to", ""), On: b.From == p.Value && b.To == ""})
	}
	return frame{Page: "timeline", Title: "Timeline", Nav: "/timeline", Body: b}, nil
}

// ticksOf returns five evenly spaced labels for a period.
func ticksOf(from, to time.Time, c clock) (ticks []string) {
	length, layout := to.Sub(from), "15:04"
	if length > 24*time.Hour {
		layout = "2 Jan 15:04"
	} else if length < 20*time.Minute {
		layout = "15:04:05"
	}
	for i := range 5 {
		ticks = append(ticks, from.Add(length/4*time.Duration(i)).In(c.zone).Format(layout))
	}
	return ticks
}

func workerLanesOf(attempts []history.Attempt, f *history.AttemptSearch, c clock) (all []workerLanes) {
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

func attemptBarOf(a *history.Attempt, lane int, f *history.AttemptSearch, c clock) attemptBar {
	percent := func(at time.Time) float64 {
		return min(100, max(0, 100*at.Sub(f.From).Seconds()/f.To.Sub(f.From).Seconds()))
	}
	x := min(percent(a.From), 100-narrowestBar)
	m := markOf(a.State)
	title := fmt.Sprintf("%s: %s, from %s for %s", a.Job, m.Word, c.short(a.From), lasting(a.To.Sub(a.From)))
	if a.Number > 1 {
		title += fmt.Sprintf(" (attempt %d)", a.Number)
	}
	return attemptBar{
		X: fmt.Sprintf("%.2f%%", x), Width: fmt.Sprintf("%.2f%%", max(narrowestBar, percent(a.To)-x)), Y: lane * laneHeight,
		Tone: m.Tone, Job: a.Job, Title: title, Href: "/runs/" + string(a.Run),
	}
}
