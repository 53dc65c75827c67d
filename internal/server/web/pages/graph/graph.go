package graph

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/summary"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// MaxJobs is the number of jobs that the graph and the grid show at most.
const MaxJobs = 40

// graphBody is the page with the jobs around one job.
type graphBody struct {
	Job          string
	Due          view.Moment // zero if the job has no due time that early
	Field        string      // Due for an input of the type datetime-local
	Before, Next string      // the addresses of the neighbouring due times
	Chosen       bool        // the address names a time
	Alone        bool        // the job has no needs and no dependants
	Left         int         // the number of jobs that are left out
	Cycles       []string
	Chain        summary.ChainNote
	Failure      *dueState // of the job itself, if its run has failed
	Repair       string    // the address of a repair from Due on, if the reader may start one
	Drawing      drawing
	Grid         dueGrid
}

// Graph shows the jobs around one job, at one of its due times.
func (s Pages) Graph(ctx context.Context, r *http.Request, rd site.Reader) (site.Frame, error) {
	name, text := r.PathValue("name"), r.URL.Query().Get("due")
	bound, err := site.ParseBound(text, rd.Clock)
	if err != nil {
		return site.Frame{}, err
	}
	at := rd.Clock.Now
	if text != "" {
		at = bound.Last
	}
	if at.Year() < 2000 || at.Year() > 2200 {
		return site.Frame{}, site.BadRequest("A due time must be in the years 2000 to 2200.")
	}
	f, err := s.finderOf(ctx, rd, name)
	if err != nil {
		return site.Frame{}, err
	}
	names, left := f.graph.Around(name, MaxJobs)
	b := graphBody{Job: name, Chosen: text != "", Alone: len(names) == 1, Left: left, Cycles: cyclesThrough(f.graph, names)}
	due, err := b.choose(ctx, f, at, bound.First)
	if err != nil {
		return site.Frame{}, err
	}
	states, err := f.around(ctx, names, due, at)
	if err != nil {
		return site.Frame{}, err
	}
	if b.Chain, err = summary.ChainOf(ctx, s.Env, &states[name].run, rd); err != nil {
		return site.Frame{}, err
	}
	if own := states[name]; own.run.State == run.StateDead && own.run.Marked == nil {
		b.Failure = own
	}
	if b.Failure != nil && s.Writer != nil && rd.OperatesJob(name) {
		b.Repair = view.Address("/ask/repair/"+name, url.Values{"since": {due.In(rd.Clock.Zone).Format(time.RFC3339)}})
	}
	layers := f.graph.Layers(names)
	b.Drawing = draw(f.graph, layers, states, name, rd.Clock)
	if b.Grid, err = f.grid(ctx, slices.Concat(layers...), name, due, at); err != nil {
		return site.Frame{}, err
	}
	return site.Frame{Page: "graph", Title: "Graph of " + name, Nav: "/jobs", Live: "all=1", Body: b}, nil
}

// choose returns the job's latest due time at or before an instant, or zero, and sets the
// addresses of its neighbours. A job without runs gets its first due time, unless a time was chosen.
// named is the beginning of the time that the address names, or zero.
func (b *graphBody) choose(ctx context.Context, f *finder, at, named time.Time) (time.Time, error) {
	due, err := f.shown(ctx, b.Job, at, named)
	if err != nil {
		return due, err
	}
	if due.IsZero() && !b.Chosen {
		due = f.times(b.Job).Next(at)
	}
	at = cmp.Or(due, at)
	b.Due, b.Field = f.clock.Moment(due), at.In(f.clock.Zone).Format("2006-01-02T15:04:05")
	before, err := f.latest(ctx, b.Job, at.Add(-time.Microsecond), anyRun)
	if err != nil {
		return due, err
	}
	next, err := f.first(ctx, b.Job, at.Add(time.Microsecond), f.clock.Now, anyRun)
	if !before.IsZero() {
		b.Before = view.GraphPath(b.Job, before)
	}
	if !next.IsZero() {
		b.Next = view.GraphPath(b.Job, next)
	}
	return due, err
}

// cyclesThrough lists the jobs of each cycle that contains one of names.
func cyclesThrough(g *job.Graph, names []string) (cycles []string) {
	for _, cycle := range g.Cycles() {
		if slices.ContainsFunc(cycle, func(name string) bool { return slices.Contains(names, name) }) {
			cycles = append(cycles, run.JobList(cycle[:len(cycle)-1]))
		}
	}
	return cycles
}
