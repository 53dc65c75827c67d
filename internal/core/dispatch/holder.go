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

// whyGone returns why the holder of r no longer seems to hold it, or "" if it does or it is too early to say.
// Judge calls it once for each snapshot, for a claimed or started run. If the snapshot shows the holder's
// process, its heartbeats decide. Otherwise whyGone counts in w the snapshots in a row without it, and gives
// up on the holder after snapshotsUntilLost of them.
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

// mayStartUnchecked reports whether the holder of the claimed run r could start it without reading a recall. A
// worker does that when the control topic is unavailable and one lane shows no gap in its heartbeats. As long
// as that is so, whyGone does not give up on it.
func (t *Tracker) mayStartUnchecked(r *Run) bool {
	w := t.snapshot.Workers[r.Worker]
	shown := w != nil && w.Incarnation == r.Incarnation
	return r.Phase == phase.Claimed && shown && w.WithoutGap && !t.sentLastHeartbeat(r.Holder)
}

// snapshotsUntilLost returns after how many snapshots without its holder r counts as lost, or zero if this
// snapshot shows the holder. The number depends on why the holder is missing: its heartbeats may not have been
// read yet, or a newer incarnation may have replaced it. A started run usually gets longer, because its
// command may still be running.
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

// precedes reports whether what the snapshot has of the holder is older than its claim of r, and so proves
// nothing about that run. The first claims of a worker can be read before its heartbeats, and so can those
// after a silence. If the worker's status depends on lanes that are behind, the heartbeats in those lanes
// count.
func (t *Tracker) precedes(r *Run) bool {
	w := t.snapshot.Workers[r.Worker]
	if w == nil || w.Incarnation < r.Incarnation {
		return true
	}
	return w.Incarnation == r.Incarnation && w.Seq-w.Behind < r.Heartbeat
}

// replacedButActive reports whether a newer incarnation has replaced the holder of r, while the old one still
// sends heartbeats. It has not yet learned that it must stop, so whyGone does not count it as missing.
func (t *Tracker) replacedButActive(r *Run) bool {
	w := t.snapshot.Workers[r.Worker]
	return w != nil && w.Incarnation > r.Incarnation && w.PreviousActive
}

// sentLastHeartbeat reports whether the snapshot has the heartbeat which says that the process h has shut down
// or died. Such a process starts nothing more, and that heartbeat repeats its announcements, so the shard need
// not wait for the other lanes.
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

// whyLost returns why r is lost, or "", if the snapshot shows its holder. The holder may be gone or have left,
// may be silent before it has started r, or may be live and no longer list r in its heartbeats. whyGone and
// Concerns call it only after snapshotsUntilLost has returned zero.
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

// lacks reports whether the latest heartbeat of w proves that the worker does not hold a run. Heartbeats list
// runs by claim number, or by key if the claim has no number. A heartbeat that had no room for all runs may
// prove nothing.
func (t *Tracker) lacks(w *member.Member, key run.Key, claim int64) bool {
	if claim > 0 {
		return w.Claims.Lacks(claim)
	}
	return w.Unlisted == 0 && !t.keysOf(w)[key.String()]
}

// keysOf returns the set of run keys in the latest heartbeat of w. lacks needs it for workers that do not
// number their claims. The set is built once for each snapshot.
func (t *Tracker) keysOf(w *member.Member) map[string]bool {
	if keys, known := t.listed[w.ID]; known {
		return keys
	}
	keys := make(map[string]bool, len(w.Held)+len(w.Started))
	for _, key := range slices.Concat(w.Held, w.Started) {
		keys[key] = true
	}
	t.listed[w.ID] = keys
	return keys
}

// announced reports whether the holder's heartbeats announce the start of r, as they do while events are
// stalled. The command may then be running although there is no `starting` event, so Judge counts the run as
// started.
func (t *Tracker) announced(r *Run) bool {
	w := t.snapshot.Workers[r.Worker]
	return w != nil && r.Claim > 0 && w.Announces(r.Incarnation, r.Claim)
}

// lastHeard returns the time of the holder's latest heartbeat by the holder's clock, or zero if the snapshot
// does not show that process. When a run is lost, it tells whether its worker was still alive at the run's
// planned start.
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
