package dispatch

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// recallTakes is how long after a recall a worker may still start a run whose claim the shard has not read.
const recallTakes = member.ControlFresh + time.Second

// Snapshot is a membership snapshot. The shard has read all events that were written before it was made.
// Its times are readings of the scheduler's monotonic clock.
type Snapshot struct {
	Workers member.Workers
	// Deaf says that a lane may contain heartbeats that were not read yet.
	Deaf bool
	// Asked is when the snapshot was made.
	Asked time.Duration
	// Committed is a time by which every recall with the state RecallCommitted was in the log.
	Committed time.Duration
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
	secondClaims           map[run.Key][]run.Event
	unrecorded             map[attempt]*Unrecorded
	lateStarts             map[run.Key]time.Time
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
	t.snapshot, t.listed = s, nil
	t.watchesBefore, t.watches = t.watches, map[run.Key]watch{}
}

// Concerns reports whether the snapshot can say anything new about a claimed run. Most are staged ahead with
// a worker that lists them, and a shard can have tens of thousands.
func (t *Tracker) Concerns(r *Run) bool {
	return t.patience(r) > 0 || t.whyLost(r) != "" || t.announced(r)
}

// Judge returns the verdict of the snapshot on a run.
func (t *Tracker) Judge(r Run, now time.Time) Verdict {
	switch {
	case r.Phase == phase.Dispatched:
		return t.judgeQueued(&r)
	case r.Unknown:
		return t.judgeUnknown(&r, now)
	}
	started := r.Phase == phase.Claimed && t.announced(&r)
	if started {
		r.Phase = phase.Running
	}
	v := t.judgeHeld(&r, now)
	v.Started = started
	return v
}

// judgeQueued judges a run that nobody holds, so that nobody answers its recall.
func (t *Tracker) judgeQueued(r *Run) Verdict {
	var w watch
	expired := t.recallExpired(r, &w)
	t.watches[r.Key] = w
	if expired {
		return Verdict{Do: Withdraw}
	}
	return Verdict{}
}

func (t *Tracker) judgeHeld(r *Run, now time.Time) Verdict {
	var w watch
	defer func() { t.watches[r.Key] = w }()
	if r.Phase == phase.Running {
		w.heard = latest(t.watchesBefore[r.Key].heard, t.lastHeard(r))
	}
	reason := t.whyGone(r, &w)
	switch {
	case reason == "":
		return Verdict{}
	case r.Phase == phase.Running:
		return t.loseStarted(r, reason, w.heard, now)
	case len(t.secondClaims[r.Key]) > 0:
		return Verdict{Do: PassOn, Claim: t.takeSecondClaim(r.Key, 0)}
	case reason != run.ReasonNotHeld:
	// The holder took its claim for failed, so it or another worker may be claiming the same record again.
	case r.Recall == NotRecalled:
		return Verdict{Do: Recall, Reason: run.ReasonUnclaimed} // with this reason, every release dispatches the run again
	case !t.recallExpired(r, &w):
		return Verdict{}
	}
	return Verdict{Do: Lose, Reason: reason, LastHeard: t.lastHeard(r)}
}

// recallExpired reports whether every worker that may still claim r must read its recall before a start.
func (t *Tracker) recallExpired(r *Run, w *watch) bool {
	before := t.watchesBefore[r.Key]
	if before.recalled {
		w.recalled, w.recalledAt = true, before.recalledAt
		return t.snapshot.Asked >= w.recalledAt+recallTakes
	}
	if r.Recall == RecallCommitted {
		w.recalled, w.recalledAt = true, t.snapshot.Committed
	}
	return false
}

// loseStarted judges a started run whose holder is gone. heard is the time of the holder's last heartbeat.
func (t *Tracker) loseStarted(r *Run, reason string, heard, now time.Time) Verdict {
	if t.staysUnknown(r, now) {
		return Verdict{Do: MarkUnknown}
	}
	// The worker was not heard since the run was due, so the command may never have started.
	if !heard.IsZero() && heard.Before(r.NotBefore) {
		reason = run.ReasonAnnounced
	}
	return Verdict{Do: Lose, Reason: reason}
}

// MayBeQueued reports whether the record of a run may still be on its queue, although a worker has
// claimed and returned it in one transaction. That is so if no heartbeat shows the worker.
func (t *Tracker) MayBeQueued(returned *run.Event) bool {
	return !t.snapshot.Workers.Lives(returned.By, returned.Incarnation)
}

// Remembered returns the number of entries that the Tracker has about runs.
func (t *Tracker) Remembered() int { return len(t.watches) + len(t.secondClaims) }

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
