package dispatch

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// A run that is pinned to a host cannot move to another worker. So while its host is silent, it is unknown and
// not lost: it keeps its place and its permit, and its worker's report settles it.

// judgeUnknown is Judge for a pinned run that was marked unknown because its host fell silent. If the host is
// no longer silent, the run is marked known again. If it still is, the run waits until it is cancelled or its
// timeout has surely ended it, and is then lost.
func (t *Tracker) judgeUnknown(r *Run, w *watch, now time.Time) Verdict {
	switch {
	case !t.silent(r):
		return Verdict{Do: MarkKnown}
	case t.staysUnknown(r, now):
		return Verdict{}
	}
	return t.loseStarted(r, w, run.ReasonWorkerLost, now)
}

// staysUnknown reports whether the shard keeps waiting for the silent host of the started run r, instead of
// calling the run lost. It does if r is pinned, nobody has cancelled it, and its command may still be within
// its timeout.
func (t *Tracker) staysUnknown(r *Run, now time.Time) bool {
	if r.Pin == nil || r.Pin.Cancelled || !t.silent(r) {
		return false
	}
	return r.Pin.Until.IsZero() || now.Before(r.Pin.Until)
}

// silent reports whether the snapshot leaves open what has become of the command of r, because nothing is
// heard from the process that holds it. It is asked for pinned runs. A process that has shut down or was
// reported dead is not silent, because it has ended its commands, unless they are to outlive it.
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
