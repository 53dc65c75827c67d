package dispatch

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// recallTakes is how long after a recall a worker may still start a run whose claim the shard has not read.
const recallTakes = member.ControlFresh + time.Second

// Snapshot is a membership snapshot. The shard has read all events that were written before it was made.
// Its times are readings of the scheduler's monotonic clock.
type Snapshot struct {
	Workers member.Workers
	// Deaf says that a lane may contain heartbeats that were not read yet.
	Deaf bool
	// Asked is when the snapshot was made. It has all heartbeats that were written before LanesRead.
	Asked, LanesRead time.Duration
	// Committed is a time by which every recall with the state RecallCommitted was in the log.
	Committed time.Duration
	// Search is the result of the latest search for the workers of Unheard, or nil.
	Search *Search
}

// Tracker decides for one shard what has become of the runs that it has dispatched. The shard gives it each
// membership snapshot with Observe, and then asks Judge about each run.
//
// A Tracker is not stored. A new owner of the shard begins all waits again, and passes on the reports that it
// replays. It is not safe for concurrent use.
type Tracker struct {
	snapshot Snapshot
	// listed has the keys in the heartbeats of workers that do not number their claims. It is filled on demand.
	listed map[string]map[string]bool
	// watches has the runs that were judged by this snapshot, and watchesBefore those of the last one.
	// A run that misses a snapshot is forgotten.
	watches, watchesBefore map[run.Key]watch
	// unheard has the workers whose heartbeats this snapshot lacks for a verdict.
	unheard      map[string]bool
	secondClaims map[run.Key][]run.Event
	unrecorded   map[attempt]*Unrecorded
	lateStarts   map[run.Key]time.Time
}

// watch is what earlier snapshots have shown of a run.
type watch struct {
	// unseen counts the snapshots in a row that did not show the holder.
	unseen int
	// heard is the time of the holder's latest heartbeat while the run was started, by the holder's clock.
	heard time.Time
	// recalledAt is a time by which the recall was in the log, if recalled is set.
	recalledAt time.Duration
	recalled   bool
}

// NewTracker returns a Tracker without a snapshot. A shard creates one when a scheduler takes it over.
func NewTracker() *Tracker {
	return &Tracker{
		secondClaims: map[run.Key][]run.Event{},
		unrecorded:   map[attempt]*Unrecorded{},
		lateStarts:   map[run.Key]time.Time{},
	}
}

// Observe makes s the snapshot by which runs are judged. The shard calls it for each membership snapshot. It
// must then call Judge once for each run that is started, is recalled from a queue, or is claimed and passes
// Concerns. What the Tracker has counted for any other run is forgotten.
func (t *Tracker) Observe(s Snapshot) {
	t.snapshot, t.listed, t.unheard = s, map[string]map[string]bool{}, map[string]bool{}
	t.watchesBefore, t.watches = t.watches, map[run.Key]watch{}
}

// Concerns reports whether the current snapshot can say anything new about a claimed run, so that the shard
// must call Judge for it. It is a cheap filter, and changes no verdict. Most claimed runs are staged ahead
// with a worker that lists them, and a shard can have tens of thousands.
func (t *Tracker) Concerns(r *Run) bool {
	return t.snapshotsUntilLost(r) > 0 || t.whyLost(r) != "" || t.announced(r)
}

// Judge returns what the shard must do with a dispatched, claimed or started run, given the current snapshot.
// The shard calls it after Observe, at most once for each run, because it counts snapshots. A run is taken
// from its worker in two steps: one verdict recalls it, and a later one declares it lost, once a snapshot was
// made after the recall was committed.
func (t *Tracker) Judge(r Run, now time.Time) Verdict {
	w := t.watchesBefore[r.Key]
	if r.Recall == RecallCommitted && !w.recalled {
		w.recalled, w.recalledAt = true, t.snapshot.Committed
	}
	started := r.Phase == phase.Claimed && t.announced(&r)
	if started {
		r.Phase = phase.Running
	}

	var v Verdict
	switch {
	case r.Phase == phase.Dispatched:
		// No worker holds a queued run, so none will answer its recall.
		if t.recallExpired(&w) {
			v.Do = Withdraw
		}
	case r.Phase == phase.Claimed:
		v = t.judgeClaimed(&r, &w, now)
	case r.Unknown:
		v = t.judgeUnknown(&r, &w, now)
	default:
		v = t.judgeStarted(&r, &w, now)
	}
	v.Started = v.Started || started
	t.watches[r.Key] = w
	return v
}

// judgeClaimed is Judge for a run that a worker has claimed and not announced. It keeps the run while the
// holder seems to have it. If the holder is gone, a worker with a second claim takes its place. Otherwise the
// run is recalled, and is lost once a later snapshot proves that it has not started. If that cannot be proved,
// it counts as started.
func (t *Tracker) judgeClaimed(r *Run, w *watch, now time.Time) Verdict {
	reason := t.whyGone(r, w)
	switch {
	case reason == "":
		return Verdict{}
	case len(t.secondClaims[r.Key]) > 0:
		return Verdict{Do: PassOn, Claim: t.takeSecondClaim(r.Key, 0)}
	case !t.readSinceRecall(r, w):
		return awaitRecall(r)
	// The holder took its claim for failed, so it or another worker may be claiming the same record again.
	case reason == run.ReasonNotHeld && !t.recallExpired(w):
		return Verdict{}
	}

	switch t.evidence(r, w, now) {
	case notStarted:
		return Verdict{Do: Lose, Reason: reason, LastHeard: t.lastHeard(r)}
	case mayHaveStarted:
		return t.judgeUnheard(r, w, now)
	case searching:
	}
	return Verdict{}
}

// judgeUnheard returns the verdict on a claimed run whose holder is gone, when the heartbeats cannot prove
// that it has not started. The run counts as started, so that it does not start twice. If the snapshot no
// longer has the worker at all, the run is also judged as a started one whose holder is gone.
func (t *Tracker) judgeUnheard(r *Run, w *watch, now time.Time) Verdict {
	v := Verdict{}
	forgotten := t.snapshot.Workers[r.Worker] == nil // so it has been silent for minutes
	if forgotten {
		v = t.loseStarted(r, w, run.ReasonAnnounced, now)
	}
	v.Started = true
	return v
}

// judgeStarted is Judge for a run whose start was announced. It keeps the run while the holder seems to have
// it, and otherwise leaves it to loseStarted. If the worker was last heard before the run was due, the reason
// says that the command may never have started.
func (t *Tracker) judgeStarted(r *Run, w *watch, now time.Time) Verdict {
	w.heard = instant.Latest(w.heard, t.lastHeard(r))
	reason := t.whyGone(r, w)
	if reason == "" {
		return Verdict{}
	}
	// The worker was not heard since the run was due, so the command may never have started.
	if !w.heard.IsZero() && w.heard.Before(r.NotBefore) {
		reason = run.ReasonAnnounced
	}
	return t.loseStarted(r, w, reason, now)
}

// loseStarted returns the verdict on a started run whose holder is gone. A pinned run that waits for its host
// is marked unknown. Any other is first recalled, and is lost with a later snapshot. The recall is needed
// because the holder may have been paused between the announcement and the start, or before it committed a
// message.
func (t *Tracker) loseStarted(r *Run, w *watch, reason string, now time.Time) Verdict {
	switch {
	case t.staysUnknown(r, now):
		return Verdict{Do: MarkUnknown}
	case !t.readSinceRecall(r, w):
		return awaitRecall(r)
	}
	command := t.JudgeLost(r.Key, r.Holder)
	return Verdict{Do: Lose, Reason: reason, MayContinue: command == CommandUnknown || command == CommandUnchanged}
}

// awaitRecall returns the verdict on a run whose holder is gone, but which cannot be taken from it before a
// snapshot follows its recall. That is Recall if there is none yet, and otherwise Keep.
func awaitRecall(r *Run) Verdict {
	if r.Recall != NotRecalled {
		return Verdict{}
	}
	return Verdict{Do: Recall, Reason: run.ReasonUnclaimed} // with this reason, every release dispatches the run again
}

// readSinceRecall reports whether the snapshot shows everything that the holder of r had written when the
// recall was committed. That must hold before any run is taken from its holder. A holder that writes later
// reads the recall before it starts anything.
func (t *Tracker) readSinceRecall(r *Run, w *watch) bool {
	if !w.recalled || t.snapshot.Asked <= w.recalledAt {
		return false
	}
	// The last heartbeat of a process repeats its announcements, and a started run has been announced already.
	needsLanes := r.Phase == phase.Claimed && !t.sentLastHeartbeat(r.Holder)
	return !needsLanes || t.snapshot.LanesRead > w.recalledAt
}

// recallExpired reports whether the snapshot was made at least recallTakes after the run's recall was
// committed. It is asked before a run is taken that some worker may be claiming unseen. By then even a worker
// without checks_starts, which the protocol allows, must have read the recall.
func (t *Tracker) recallExpired(w *watch) bool {
	return w.recalled && t.snapshot.Asked >= w.recalledAt+recallTakes
}

// MayBeQueued reports whether the record of a run may still be on its queue, despite a `returned` event from a
// worker that never held it. That is so if no heartbeat shows that worker. The shard asks when it reads such
// an event, and then recalls the run before it dispatches it again.
func (t *Tracker) MayBeQueued(returned *run.Event) bool {
	return !t.snapshot.Workers.Lives(returned.By, returned.Incarnation)
}

// Remembered returns how many runs the Tracker watches or has second claims for. Tests use it to check that
// nothing is left when all runs have ended.
func (t *Tracker) Remembered() int { return len(t.watches) + len(t.secondClaims) }
