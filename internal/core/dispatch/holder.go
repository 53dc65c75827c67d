package dispatch

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// This file reads from a snapshot whether a worker still holds a run.

// listedAfter is the number of heartbeats after which a worker must list a claimed
// run. The next heartbeat may already be on its way, and one more is a margin.
const listedAfter = 3

// goneSnapshots is the number of snapshots in the time after which a silent worker is gone.
const goneSnapshots = member.WorkerGone / 2

// whyGone returns why the holder of r does not seem to hold it any more, or "". It counts in w the
// snapshots that do not show the holder.
func (t *Tracker) whyGone(r *Run, w *watch) (reason string) {
	limit := t.snapshotsUntilLost(r)
	if limit == 0 {
		w.unseen = 0
		return t.whyLost(r)
	}
	switch {
	case t.replacedButActive(r):
		w.unseen = 0
	case !t.snapshot.Deaf:
		w.unseen++
	}
	if w.unseen < limit || t.mayStartUnchecked(r) {
		return ""
	}
	return run.ReasonWorkerLost
}

// mayStartUnchecked reports whether the holder of r could start it without reading a recall, because a lane has no gap.
func (t *Tracker) mayStartUnchecked(r *Run) bool {
	w := t.snapshot.Workers[r.Worker]
	shown := w != nil && w.Incarnation == r.Incarnation
	return r.Phase == phase.Claimed && shown && w.WithoutGap && !t.sentLastHeartbeat(r.Holder)
}

// snapshotsUntilLost returns after how many snapshots without its holder r counts as lost. It returns zero if
// this snapshot shows the holder.
func (t *Tracker) snapshotsUntilLost(r *Run) int {
	switch w := t.snapshot.Workers[r.Worker]; {
	case t.precedes(r) && r.Phase == phase.Running:
		return member.WorkerGone
	case t.precedes(r):
		return member.WorkerSilent
	case r.Incarnation == w.Departed:
		return 1
	case w.Incarnation == r.Incarnation:
		return 0
	// The old process may be cut off on another host, where it takes its time to end its commands.
	case r.Phase == phase.Running && !w.PreviousGone:
		return goneSnapshots
	}
	return member.ReplacedSnapshots
}

// precedes reports whether the snapshot is older than the claim of r. The first claims of a worker can be
// read before its heartbeats, and so can those after a silence. Older heartbeats prove nothing about such
// claims. If the worker's status depends on lanes that are behind, the heartbeats in these lanes count.
func (t *Tracker) precedes(r *Run) bool {
	w := t.snapshot.Workers[r.Worker]
	if w == nil || w.Incarnation < r.Incarnation {
		return true
	}
	return w.Incarnation == r.Incarnation && w.Seq-w.Behind < r.Heartbeat
}

// replacedButActive reports whether a newer incarnation has replaced the holder of r, while the old one
// still sends heartbeats. It has not learned yet that it must end.
func (t *Tracker) replacedButActive(r *Run) bool {
	w := t.snapshot.Workers[r.Worker]
	return w != nil && w.Incarnation > r.Incarnation && w.PreviousActive
}

// sentLastHeartbeat reports whether the last heartbeat of a process was read.
func (t *Tracker) sentLastHeartbeat(h Holder) bool {
	w := t.snapshot.Workers[h.Worker]
	if w == nil {
		return false
	}
	if w.Incarnation == h.Incarnation {
		return w.Leaving || w.Died
	}
	return w.Departed == h.Incarnation
}

// whyLost is whyGone for a holder that the snapshot shows.
func (t *Tracker) whyLost(r *Run) string {
	w := t.snapshot.Workers[r.Worker]
	switch {
	case w.Status == member.StatusGone || w.Status == member.StatusLeft:
		return run.ReasonWorkerLost
	case w.Status == member.StatusSilent && r.Phase == phase.Claimed:
		return run.ReasonWorkerLost
	case w.Status == member.StatusLive && w.Seq >= r.Heartbeat+listedAfter && t.lacks(w, r.Key, r.Claim):
		return run.ReasonNotHeld
	}
	return ""
}

// lacks reports whether the latest heartbeat of w does not list a run. Heartbeats list runs by claim number,
// or by key if the claim has no number.
func (t *Tracker) lacks(w *member.Member, key run.Key, claim int64) bool {
	if claim > 0 {
		return w.Claims.Lacks(claim)
	}
	return w.Unlisted == 0 && !t.keysOf(w)[key.String()]
}

func (t *Tracker) keysOf(w *member.Member) map[string]bool {
	if keys, known := t.listed[w.ID]; known {
		return keys
	}
	keys := make(map[string]bool, len(w.Held)+len(w.Started))
	for _, key := range slices.Concat(w.Held, w.Started) {
		keys[key] = true
	}
	if t.listed == nil {
		t.listed = map[string]map[string]bool{}
	}
	t.listed[w.ID] = keys
	return keys
}

// announced reports whether the heartbeats of the holder announce the start of r. The command may then be
// running, although there is no event yet.
func (t *Tracker) announced(r *Run) bool {
	w := t.snapshot.Workers[r.Worker]
	return w != nil && r.Claim > 0 && w.Announces(r.Incarnation, r.Claim)
}

// lastHeard returns the time of the holder's latest heartbeat by its own clock, or zero.
func (t *Tracker) lastHeard(r *Run) time.Time {
	w := t.snapshot.Workers[r.Worker]
	switch {
	case w == nil || w.Incarnation != r.Incarnation:
		return time.Time{}
	case w.Died: // unlike a heartbeat, this does not show that runs which were just due have had a slot
		return w.At.Add(-member.WorkerEvery)
	}
	return w.At
}
