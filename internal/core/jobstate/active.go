package jobstate

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// Active is an unfinished run.
type Active struct {
	ID        run.ID      `json:"run"`
	Due       time.Time   `json:"due"`
	NotBefore time.Time   `json:"not_before"`
	Trigger   run.Trigger `json:"trigger"`
	Attempt   int         `json:"attempt"`
	Fence     int64       `json:"fence,omitzero"`
	Hops      int         `json:"hops,omitzero"`

	// State is waiting, queued, claimed or started. A run waits until shortly
	// before NotBefore.
	State run.State `json:"state"`

	// Cluster is the cluster of the run's queue, and Staged the time when the
	// run was put there. Waits is the reason why the run is on no queue
	// although its time has come.
	Cluster string    `json:"cluster"`
	Staged  time.Time `json:"staged,omitzero"`
	Waits   string    `json:"waits,omitempty"`

	// Stranded is when the run lost its last worker while it waited for a slot, or zero. Such a run
	// was not missed, whatever the catch-up policy says.
	Stranded time.Time `json:"stranded,omitzero"`

	// Waited is how far NotBefore has moved while the run waited for its turn. Only a job with a start deadline keeps it.
	Waited time.Duration `json:"waited_ms,omitzero"`

	// Placed is the worker for which this owner has put the run on its queue. It is not written.
	Placed string `json:"-"`

	// Holder is the worker that claimed the run, Incarnation its process, and
	// Heartbeat the number of its latest heartbeat at that time. Claim is the number of
	// the claim, or zero if it has none.
	Holder      string `json:"holder,omitempty"`
	Incarnation int64  `json:"incarnation,omitzero"`
	Heartbeat   int64  `json:"beat,omitzero"`
	Claim       int64  `json:"claim,omitzero"`

	// Yields means that the run was taken back because another one was
	// requested. It starts when no other run of its job is unfinished.
	Yields bool `json:"yields,omitzero"`

	// Recall is the reason for a recall that has no answer yet. Cancel is the
	// reason why the run must end, even if it has started.
	Recall string `json:"recall,omitempty"`
	Cancel string `json:"cancel,omitempty"`

	// Started is the time when its worker announced the start. Late is the
	// delay of the last notice that reported the run as late. Long means that a
	// notice has reported the run as long.
	Started time.Time     `json:"started,omitzero"`
	Late    time.Duration `json:"late_ms,omitzero"`
	Long    bool          `json:"long,omitzero"`

	// Location is where the attempt goes on without its worker, or "" if it does not. Takeovers
	// and Stop are as in run.Run. See hand_over.go.
	Location  string `json:"location,omitempty"`
	Takeovers int    `json:"takeovers,omitzero"`
	Stop      string `json:"stop,omitempty"`

	// FanOut is set on a parent, which counts as started and has no holder. Parent and Host are set on its
	// children, which have neither Backfill nor Override of their own. See fan_out.go.
	FanOut *FanOut `json:"fan_out,omitzero"`
	Parent run.ID  `json:"parent,omitempty"`
	Host   string  `json:"host,omitempty"`

	// Permit is set while the attempt waits for a lock or holds it. It is replaced and never changed in place.
	Permit *Permit `json:"permit,omitzero"`

	// Backfill is the ID of the run's backfill. Own contains the settings that
	// replace those of its job.
	Backfill string    `json:"backfill,omitempty"`
	Override *Override `json:"own,omitempty"`
}

// Deferred is a due time that waits for an unfinished run.
type Deferred struct {
	ID      run.ID      `json:"run"`
	Due     time.Time   `json:"due"`
	Trigger run.Trigger `json:"trigger"`
	// Override and Backfill belong to the future run. Backfill is never written,
	// because runs of a backfill are not deferred.
	Override *Override `json:"own,omitempty"`
	Backfill string    `json:"-"`
	// Late is as in Active.
	Late time.Duration `json:"late_ms,omitzero"`
}

// Ahead reports whether a is staged for a due time later than at.
func (a *Active) Ahead(at time.Time) bool {
	return a.Attempt == 1 && a.Trigger == run.TriggerSchedule && !a.Begun() && !a.IsChild() && a.Due.After(at)
}

// Instant returns when d is to run. For a requested run, that is now.
func (d *Deferred) Instant(now time.Time) time.Time {
	switch d.Trigger {
	case run.TriggerManual, run.TriggerRequeue, run.TriggerReplay:
		return now
	case run.TriggerSchedule, run.TriggerCatchUp, run.TriggerBackfill:
	}
	return latest(now, d.Due)
}

// Unseen reports whether the ledger has no event about a, because it has only waited for its jitter.
func (a *Active) Unseen() bool { return a.Fence == 0 && a.Waits == "" && !a.Yields }

// Begun reports whether the attempt of a has started, with its present worker or an earlier one.
func (a *Active) Begun() bool { return a.State == run.StateStarted || a.Takeovers > 0 }

// Held reports whether a worker holds the run.
func (a *Active) Held() bool {
	return a.State == run.StateClaimed || a.State == run.StateStarted && a.FanOut == nil
}

// AsActive returns the run of a due time that waits for the runs before it.
func (d *Deferred) AsActive() *Active {
	return &Active{
		ID: d.ID, Due: d.Due, NotBefore: d.Due, Trigger: d.Trigger, Attempt: 1,
		State: run.StateWaiting, Waits: run.ReasonOverlap, Late: d.Late,
	}
}

func (a *Active) Running() bool { return a.State == run.StateStarted && !a.Started.IsZero() }

// PlannedStart returns the planned start of a. For a due time that was requested again,
// this is not the due time, which has long passed.
func (a *Active) PlannedStart() time.Time {
	if a.Trigger.Manual() {
		return latest(a.NotBefore, a.Staged)
	}
	return a.NotBefore
}

// Key returns the key of the latest dispatch of a.
func (a *Active) Key() run.Key { return run.Key{ID: a.ID, Fence: a.Fence} }

// MarkQueued records that a is on a queue and that no worker holds it.
func (a *Active) MarkQueued(at time.Time) {
	a.State, a.Staged, a.Waits = run.StateQueued, at.UTC(), ""
	a.Started, a.Long, a.Yields = time.Time{}, false, false
	a.release()
}

// release records that no worker holds a and that it is not recalled.
func (a *Active) release() { a.Holder, a.Incarnation, a.Heartbeat, a.Claim, a.Recall = "", 0, 0, 0, "" }

// Wait takes a off all queues, with a reason. An attempt that cannot start keeps nobody from its lock.
func (a *Active) Wait(reason string) {
	if a.Takeovers == 0 && run.BareReason(reason) != run.ReasonLock {
		a.Permit = nil
	}
	a.State, a.Waits = run.StateWaiting, reason
	a.release()
}

// heldBy reports whether the member and incarnation that sent ev hold a.
func (a *Active) heldBy(ev *run.Event) bool {
	return a.Holder == ev.By && a.Incarnation == ev.Incarnation
}

// adoptedBy reports whether a later process of the worker that holds a sent ev.
func (a *Active) adoptedBy(ev *run.Event) bool {
	return a.Held() && a.Holder == ev.By && a.Incarnation < ev.Incarnation
}

// MarkRecalled records that a is recalled or, with cancel, that it must end even if it
// has started.
func (a *Active) MarkRecalled(reason string, cancel bool) {
	if cancel {
		a.Cancel = reason
	} else {
		a.Recall = reason
	}
}

// AwaitRetry lets a wait for its next attempt.
func (a *Active) AwaitRetry(attempt int, at time.Time) {
	a.Attempt, a.NotBefore, a.State, a.Hops = attempt, at.UTC(), run.StateWaiting, 0
	a.Takeovers, a.Permit = 0, nil
}

// Note handles a report that a was claimed or is starting. It reports whether
// this changed a. For all other reports, the shard decides what follows.
//
// A run on a queue belongs to the worker that first reports a claim. If another
// worker announces its start, a counts as started as well: the command may be
// running and must not be started again.
func (a *Active) Note(ev *run.Event) bool {
	switch ev.Type {
	case run.EventClaimed:
		switch {
		case ev.Adopts:
			a.State, a.Recall = run.StateStarted, ""
		case a.State == run.StateQueued:
			a.State = run.StateClaimed
		default:
			return false
		}
		a.Holder, a.Incarnation, a.Heartbeat, a.Claim = ev.By, ev.Incarnation, ev.Heartbeat, ev.Claim
	case run.EventStarting:
		if a.State == run.StateQueued {
			a.Holder, a.Incarnation = ev.By, ev.Incarnation
		}
		a.State, a.Recall = run.StateStarted, ""
		if a.Started.IsZero() {
			a.Started = ev.At.UTC()
		}
	case run.EventFinished, run.EventReturned, run.EventDropped, run.EventEnqueued, run.EventSkipped,
		run.EventRecalling, run.EventRetrying, run.EventLost, run.EventEnded, run.EventLate, run.EventWithdrawn, run.EventDiscarded, run.EventMarked, run.EventSignal, run.EventBackfill, run.EventDeferred:
		return false
	}
	return true
}
