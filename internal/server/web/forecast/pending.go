package forecast

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// timersWait is how long a calendar reads timers from Kafka.
const timersWait = 5 * time.Second

// PendingQuery selects the runs that no schedule foretells: timers, retries, backfills and waiting runs.
type PendingQuery struct {
	Job, Cluster string // empty for all
	Window       plan.Window
	// AllTimers asks Kafka for the times of timers. The history only has each job's first, which
	// must do for pages that reload all the time.
	AllTimers bool
}

// Pending is the answer to a PendingQuery.
type Pending struct {
	Groups []Group      // the runs with a known time
	rows   []pendingRow // the others
	Cut    bool
	// paused and held name the jobs whose due times are left out.
	paused, held []string
}

// pendingRow describes runs of a job that a page cannot place in time.
type pendingRow struct{ Job, Text string }

// selected returns the job with that name if the query selects it, or nil.
func (q *PendingQuery) selected(ahead *Forecast, name string) *job.Job {
	i, found := slices.BinarySearchFunc(ahead.Jobs, name, func(j history.CatalogJob, name string) int { return strings.Compare(j.Job.Name, name) })
	if !found {
		return nil
	}
	if j := ahead.Jobs[i].Job; q.Cluster == "" || q.Cluster == j.Cluster {
		return j
	}
	return nil
}

// Pending returns the runs that q selects among the jobs of ahead.
func (s *Source) Pending(ctx context.Context, ahead *Forecast, q *PendingQuery, c view.Clock) (Pending, error) {
	if !q.Window.To.After(c.Now) {
		return Pending{}, nil
	}
	found, err := s.History.PendingWork(ctx, q.Job, c.Now)
	if err != nil {
		return Pending{}, fmt.Errorf("reading the waiting runs: %w", err)
	}
	timers, unread := s.pendingTimers(ctx, ahead, q, found.Timers, c.Now)
	w := Pending{rows: unread, Cut: found.Cut}
	w.addStopped(ahead, q)
	all := slices.DeleteFunc(append(found.Runs, timers...), func(p jobs.PendingRun) bool {
		return q.selected(ahead, p.Job) == nil || !p.In(q.Window, c.Now)
	})
	for _, g := range jobs.GroupPending(all) {
		if len(g.Times) > 0 {
			w.Groups = append(w.Groups, Group{Jobs: []*job.Job{q.selected(ahead, g.Job)}, due: g.Due(), Kind: g.Kind})
		}
		if g.Untimed > 0 {
			w.rows = append(w.rows, pendingRow{g.Job, view.Counted(g.Untimed, "run") + " waiting to start"})
		}
	}
	for name, backfills := range found.Backfills {
		if q.selected(ahead, name) == nil || q.Window.From.After(c.Now) {
			continue
		}
		for _, b := range backfills {
			const layout = "2 Jan 2006"
			text := fmt.Sprintf("the rest of the backfill from %s to %s", b.From.In(c.Zone).Format(layout), b.To.In(c.Zone).Format(layout))
			w.rows = append(w.rows, pendingRow{name, text})
		}
	}
	slices.SortStableFunc(w.rows, func(a, b pendingRow) int { return strings.Compare(a.Job, b.Job) })
	return w, nil
}

// pendingTimers returns the timers that can fire in the window, and a row for each job that has more than were read.
func (s *Source) pendingTimers(ctx context.Context, ahead *Forecast, q *PendingQuery, counts map[string]history.TimerCount, now time.Time) (all []jobs.PendingRun, unread []pendingRow) {
	ctx, cancel := context.WithTimeout(ctx, timersWait)
	defer cancel()
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		j, count, hold := q.selected(ahead, name), counts[name], ahead.omissions[name]
		if j == nil || hold.Indefinite || !count.First.Before(q.Window.To) {
			continue
		}
		held := ahead.holdOf(j)
		if held.indefinite() {
			unread = append(unread, pendingRow{name, view.Counted(count.Pending, "timer") + ", once the hold has ended"})
			continue
		}
		hold.PausedUntil = instant.Latest(hold.PausedUntil, held.until) // a timer waits for both
		pending := []timers.Timer{{At: count.First}}
		if q.AllTimers && count.Pending > 1 && s.Direct != nil && ctx.Err() == nil {
			list, err := s.Direct.Timers(ctx, timers.Filter{Job: name, State: timer.StatePending, Limit: timers.MaxList})
			if err == nil && len(list.Timers) > 0 { // otherwise the row says what is missing
				pending, count.Pending = list.Timers, list.Total
			}
		}
		all = append(all, timers.Pending(j, hold, pending, now)...)
		if more := count.Pending - len(pending); more > 0 && pending[len(pending)-1].At.Before(q.Window.To) {
			unread = append(unread, pendingRow{name, view.Counted(more, "later timer")})
		}
	}
	return all, unread
}

// OfCluster returns the groups whose job runs in a cluster.
func (w *Pending) OfCluster(name string) []Group {
	return slices.DeleteFunc(slices.Clone(w.Groups), func(g Group) bool { return g.Jobs[0].Cluster != name })
}

// Keep leaves out the jobs whose names are not selected.
func (w *Pending) Keep(selects func(name string) bool) {
	w.Groups = Only(w.Groups, selects)
	w.rows = slices.DeleteFunc(w.rows, func(r pendingRow) bool { return !selects(r.Job) })
	isOther := func(name string) bool { return !selects(name) }
	w.paused, w.held = slices.DeleteFunc(w.paused, isOther), slices.DeleteFunc(w.held, isOther)
}

// PendingList is the first rows of a Pending.
type PendingList struct {
	Rows []pendingRow
	More int
	// Paused and Held name the jobs whose due times are left out.
	Paused, Held string
}

// List returns the first rows.
func (w *Pending) List(limit int) PendingList {
	shown := min(limit, len(w.rows))
	return PendingList{Rows: w.rows[:shown], More: len(w.rows) - shown, Paused: run.JobList(w.paused), Held: run.JobList(w.held)}
}
