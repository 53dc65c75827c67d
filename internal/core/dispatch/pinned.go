package dispatch

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// A run that is pinned to a host cannot move to another worker. So while its host is silent, it is unknown and
// not lost: it keeps its place and its permit, and its worker's report settles it.

// judgeUnknown judges a run that is unknown.
func (t *Tracker) judgeUnknown(r *Run, w *watch, now time.Time) Verdict {
	switch {
	case !t.silent(r):
		return Verdict{Do: MarkKnown}
	case t.staysUnknown(r, now):
		return Verdict{}
	}
	return t.loseStarted(r, w, run.ReasonWorkerLost, now)
}

// staysUnknown reports whether the started run r outlasts the silence of its worker.
func (t *Tracker) staysUnknown(r *Run, now time.Time) bool {
	if r.Pin == nil || r.Pin.Cancelled || !t.silent(r) {
		return false
	}
	return r.Pin.Until.IsZero() || now.Before(r.Pin.Until)
}

// silent reports whether nothing is known of the process that holds r. One that has said goodbye has
// ended its commands, unless they are to outlive it.
func (t *Tracker) silent(r *Run) bool {
	switch w := t.snapshot.Workers[r.Worker]; {
	case w == nil:
		return true
	case w.Incarnation > r.Incarnation:
		// A worker that is cut off lets its pinned commands continue, and does not learn that another has taken its name.
		return r.Pin != nil && r.Pin.Exclusive && w.MayStillRun(r.Incarnation)
	case w.Available():
		return false
	case w.Status == member.StatusLeft || w.Died:
		return r.Outlives
	}
	return true
}
