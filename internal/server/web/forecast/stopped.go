package forecast

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// hold is the effect of all holds that keep a job from starting.
type hold struct {
	exists bool
	until  time.Time // zero if one of them has no end
}

func (h hold) indefinite() bool { return h.exists && h.until.IsZero() }

// lastsUntil reports whether the job is still held at a time.
func (h hold) lastsUntil(at time.Time) bool { return h.indefinite() || h.until.After(at) }

// holdOf combines the holds of a job and of those whose due times it follows.
func (f *Forecast) holdOf(chain ...*job.Job) (all hold) {
	for _, j := range chain {
		for _, h := range f.holds[j.Name] {
			if h.Until.IsZero() {
				return hold{exists: true}
			}
			all = hold{exists: true, until: instant.Latest(all.until, h.Until)}
		}
	}
	return all
}

// from returns g without the due times before the end of a hold, which may be zero.
func (g Group) from(end time.Time) Group {
	if end.IsZero() {
		return g
	}
	nextDue, nextRun := g.due.Next, g.next
	g.due.Next = func(after time.Time) (time.Time, bool) { return nextDue(instant.Latest(after, end.Add(-1))) }
	g.next = func(after time.Time) time.Time { return nextRun(instant.Latest(after, end.Add(-1))) }
	return g
}

// stoppedJob is a job with a schedule that is paused without an end or held, or that follows such a job.
type stoppedJob struct {
	job    *job.Job
	paused bool
	hold   hold
}

// addStopped names the jobs of a query whose due times the forecast leaves out.
func (w *Pending) addStopped(ahead *Forecast, q *PendingQuery) {
	for _, s := range ahead.stopped {
		inCluster := q.Cluster == "" || q.Cluster == s.job.Cluster
		named := q.Job == "" || q.Job == s.job.Name
		switch {
		case !inCluster, !named:
		case s.paused:
			w.paused = append(w.paused, s.job.Name)
		case s.hold.lastsUntil(q.Window.From):
			w.held = append(w.held, s.job.Name)
		}
	}
}
