package web

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// timersWait is how long a calendar reads timers from Kafka.
const timersWait = 5 * time.Second

// pendingQuery selects the runs that no schedule foretells: timers, retries, backfills and waiting runs.
type pendingQuery struct {
	job, cluster string // empty for all
	window       plan.Window
	// allTimers asks Kafka for the times of timers. The history only has each job's first, which
	// must do for pages that reload all the time.
	allTimers bool
}

// pendingWork is the answer to a pendingQuery.
type pendingWork struct {
	groups []dueGroup   // the runs with a known time
	rows   []pendingRow // the others
	cut    bool
}

// pendingRow describes runs of a job that a page cannot place in time.
type pendingRow struct{ Job, Text string }

// selected returns the job with that name if the query selects it, or nil.
func (q *pendingQuery) selected(ahead *forecast, name string) *job.Job {
	i, found := slices.BinarySearchFunc(ahead.Jobs, name, func(j history.CatalogJob, name string) int { return strings.Compare(j.Job.Name, name) })
	if !found {
		return nil
	}
	if j := ahead.Jobs[i].Job; q.cluster == "" || q.cluster == j.Cluster {
		return j
	}
	return nil
}

func (s *Site) pendingWork(ctx context.Context, ahead *forecast, q *pendingQuery, c clock) (pendingWork, error) {
	if !q.window.To.After(c.now) {
		return pendingWork{}, nil
	}
	found, err := s.o.History.PendingWork(ctx, q.job, c.now)
	if err != nil {
		return pendingWork{}, fmt.Errorf("reading the waiting runs: %w", err)
	}
	timers, unread := s.pendingTimers(ctx, ahead, q, found.Timers, c.now)
	w := pendingWork{rows: unread, cut: found.Cut}
	all := slices.DeleteFunc(append(found.Runs, timers...), func(p admin.PendingRun) bool {
		return q.selected(ahead, p.Job) == nil || !p.In(q.window, c.now)
	})
	for _, g := range admin.GroupPending(all) {
		if len(g.Times) > 0 {
			w.groups = append(w.groups, dueGroup{jobs: []*job.Job{q.selected(ahead, g.Job)}, due: g.Due(), kind: g.Kind})
		}
		if g.Untimed > 0 {
			w.rows = append(w.rows, pendingRow{g.Job, counted(g.Untimed, "run") + " waiting to start"})
		}
	}
	for name, backfills := range found.Backfills {
		if q.selected(ahead, name) == nil || q.window.From.After(c.now) {
			continue
		}
		for _, b := range backfills {
			const layout = "2 Jan 2006"
			text := fmt.Sprintf("the rest of the backfill from %s to %s", b.From.In(c.zone).Format(layout), b.To.In(c.zone).Format(layout))
			w.rows = append(w.rows, pendingRow{name, text})
		}
	}
	slices.SortStableFunc(w.rows, func(a, b pendingRow) int { return strings.Compare(a.Job, b.Job) })
	return w, nil
}

// pendingTimers returns the timers that can fire in the window, and a row for each job that has more than were read.
func (s *Site) pendingTimers(ctx context.Context, ahead *forecast, q *pendingQuery, counts map[string]history.TimerCount, now time.Time) (all []admin.PendingRun, unread []pendingRow) {
	ctx, cancel := context.WithTimeout(ctx, timersWait)
	defer cancel()
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		j, count, hold := q.selected(ahead, name), counts[name], ahead.holds[name]
		if j == nil || hold.Indefinite || !count.First.Before(q.window.To) {
			continue
		}
		timers := []admin.Timer{{At: count.First}}
		if q.allTimers && count.Pending > 1 && s.o.Topics != nil && ctx.Err() == nil {
			list, err := s.o.Topics.Timers(ctx, admin.TimerFilter{Job: name, State: timer.StatePending, Limit: admin.MaxTimerList})
			if err == nil && len(list.Timers) > 0 { // otherwise the row says what is missing
				timers, count.Pending = list.Timers, list.Total
			}
		}
		all = append(all, admin.PendingTimers(j, hold, timers, now)...)
		if more := count.Pending - len(timers); more > 0 && timers[len(timers)-1].At.Before(q.window.To) {
			unread = append(unread, pendingRow{name, counted(more, "later timer")})
		}
	}
	return all, unread
}

// ofCluster returns the groups whose job runs in a cluster.
func (w *pendingWork) ofCluster(name string) []dueGroup {
	return slices.DeleteFunc(slices.Clone(w.groups), func(g dueGroup) bool { return g.jobs[0].Cluster != name })
}

// pendingList is the first rows of a pendingWork.
type pendingList struct {
	Rows []pendingRow
	More int
}

func (w *pendingWork) list(limit int) pendingList {
	shown := min(limit, len(w.rows))
	return pendingList{Rows: w.rows[:shown], More: len(w.rows) - shown}
}

// addPending adds a job's timers, retries and waiting runs to the upcoming runs on its page.
func (s *Site) addPending(ctx context.Context, name string, b *jobBody, c clock) error {
	ahead, err := s.forecast(ctx)
	if err != nil {
		return err
	}
	q := pendingQuery{job: name, window: plan.Window{From: c.now, To: c.now.AddDate(100, 0, 0)}}
	w, err := s.pendingWork(ctx, ahead, &q, c)
	for _, d := range dueIn(w.groups, q.window) {
		row := dueRow{Due: c.moment(d.First), Note: string(d.kind)}
		if d.Count > 1 {
			row.Note += fmt.Sprintf(", the first of %d", d.Count)
		}
		b.Upcoming = append(b.Upcoming, row)
	}
	slices.SortStableFunc(b.Upcoming, func(x, y dueRow) int { return x.Due.At.Compare(y.Due.At) })
	b.Pending = w.list(listedDue)
	return err
}
