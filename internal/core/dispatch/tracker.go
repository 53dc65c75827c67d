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

// Tracker follows the dispatches of one shard. It is not stored: a new owner waits from the beginning, and
// passes on the reports that it replays. It is not safe for concurrent use.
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

// NewTracker returns a Tracker that knows nothing.
func NewTracker() *Tracker {
	return &Tracker{
		secondClaims: map[run.Key][]run.Event{},
		unrecorded:   map[attempt]*Unrecorded{},
		lateStarts:   map[run.Key]time.Time{},
	}
}

// Observe takes the next snapshot. Call Judge once for each run that it Concerns.
func (t *Tracker) Observe(s Snapshot) {
	t.snapshot, t.listed, t.unheard = s, nil, nil
	t.watchesBefore, t.watches = t.watches, map[run.Key]watch{}
}

// Concerns reports whether the snapshot can say anything new about a claimed run. Most are staged ahead with
// a worker that lists them, and a shard can have tens of thousands.
func (t *Tracker) Concerns(r *Run) bool {
	return t.snapshotsUntilLost(r) > 0 || t.whyLost(r) != "" || t.announced(r)
}

// Judge returns the verdict of the snapshot on a run.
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
		v = t.judgeQueued(&w)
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

// judgeQueued judges a run that nobody holds, so that nobody answers its recall.
func (t *Tracker) judgeQueued(w *watch) Verdict {
	if t.recallExpired(w) {
		return Verdict{Do: Withdraw}
	}
	return Verdict{}
}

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

// judgeUnheard judges a claimed run that may have started, although the snapshot does not announce that.
func (t *Tracker) judgeUnheard(r *Run, w *watch, now time.Time) Verdict {
	v := Verdict{}
	forgotten := t.snapshot.Workers[r.Worker] == nil // so it has been silent for minutes
	if forgotten {
		v = t.loseStarted(r, w, run.ReasonAnnounced, now)
	}
	v.Started = true
	return v
}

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

// loseStarted judges a started run whose holder is gone. It needs a recall too: the holder may have been
// paused between the announcement and the start, or before it committed a message.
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

// awaitRecall returns the verdict on a run that cannot be taken from its holder yet.
func awaitRecall(r *Run) Verdict {
	if r.Recall != NotRecalled {
		return Verdict{}
	}
	return Verdict{Do: Recall, Reason: run.ReasonUnclaimed} // with this reason, every release dispatches the run again
}

// readSinceRecall reports whether the snapshot shows everything that the holder of r had written when the
// recall was committed. A holder that writes later reads the recall before it starts anything.
func (t *Tracker) readSinceRecall(r *Run, w *watch) bool {
	if !w.recalled || t.snapshot.Asked <= w.recalledAt {
		return false
	}
	// The last heartbeat of a process repeats its announcements, and a started run has been announced already.
	needsLanes := r.Phase == phase.Claimed && !t.sentLastHeartbeat(r.Holder)
	return !needsLanes || t.snapshot.LanesRead > w.recalledAt
}

// recallExpired reports whether a worker of an earlier release, which does not read control after its
// announcement, must have read the recall too.
func (t *Tracker) recallExpired(w *watch) bool {
	return w.recalled && t.snapshot.Asked >= w.recalledAt+recallTakes
}

// MayBeQueued reports whether the record of a run may still be on its queue, although a worker has
// claimed and returned it in one transaction. That is so if no heartbeat shows the worker.
func (t *Tracker) MayBeQueued(returned *run.Event) bool {
	return !t.snapshot.Workers.Lives(returned.By, returned.Incarnation)
}

// Remembered returns the number of entries that the Tracker has about runs.
func (t *Tracker) Remembered() int { return len(t.watches) + len(t.secondClaims) }
