package jobstate

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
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

	// HeldUntil is the end of the blackout that Waits names.
	HeldUntil time.Time `json:"held_until,omitzero"`
	// Ready is when the run was made, or when its needs were met. Zero means its due time.
	Ready time.Time `json:"ready,omitzero"`
	// Stranded is when the run lost its last worker while it waited for a slot or its turn, or zero. Such a run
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

	// Yields means that the run has no place among those of its job. Without Waits, it has given
	// its place to another run ahead of its due time.
	Yields bool `json:"yields,omitzero"`
	// Pending is Settled between two Steps.
	Pending Pending `json:"-"`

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

	// PinnedTo is the host that the runs_on of a job without each has named at the latest dispatch, unless it was removed since.
	// A child has it once an edit has dropped its host.
	PinnedTo string `json:"pinned_to,omitempty"`
	// Silent is since when the result of a started run is unknown, because its host is silent.
	Silent time.Time `json:"silent,omitzero"`
	// Location is where the attempt goes on without its worker, or "" if it does not. Takeovers
	// and Stop are as in run.Run. See shard/hand_over.go.
	Location  string `json:"location,omitempty"`
	Takeovers int    `json:"takeovers,omitzero"`
	Stop      string `json:"stop,omitempty"`

	// FanOut is set on a parent, which counts as started and has no holder. Parent and Host are set on its
	// children, which have neither Backfill nor Override of their own. See shard/fan_out.go.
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

// Pending says what has happened to a waiting run that the shard has yet to decide about.
type Pending uint8

// The values of Pending.
const (
	Settled    Pending = iota
	Begun              // it has moved to Active
	FannedOut          // it is a new child
	Returned           // it was taken back from its queue or its worker
	Backlogged         // the same, after it had waited for a slot
	Missed             // the same, after its time had passed during an outage
)

// Deferred is a due time that waits for an unfinished run.
type Deferred struct {
	ID      run.ID      `json:"run"`
	Due     time.Time   `json:"due"`
	Trigger run.Trigger `json:"trigger"`
	// Override and Backfill belong to the future run. Backfill is never written,
	// because runs of a backfill are not deferred.
	Override *Override `json:"own,omitempty"`
	Backfill string    `json:"-"`
	// Ready and Late are as in Active.
	Ready time.Time     `json:"ready,omitzero"`
	Late  time.Duration `json:"late_ms,omitzero"`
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
		State: run.StateWaiting, Waits: run.ReasonOverlap, Late: d.Late, Ready: d.Ready, Override: d.Override, Backfill: d.Backfill,
	}
}

// Running reports whether the start of a is known.
func (a *Active) Running() bool { return a.State == run.StateStarted && !a.Started.IsZero() }

// PlannedStart returns the planned start of a. For a due time that was requested again,
// this is not the due time, which has long passed.
func (a *Active) PlannedStart() time.Time {
	if a.Trigger.Manual() {
		return latest(latest(a.NotBefore, a.Staged), a.HeldUntil)
	}
	return latest(a.NotBefore, a.HeldUntil)
}

// Key returns the key of the latest dispatch of a.
func (a *Active) Key() run.Key { return run.Key{ID: a.ID, Fence: a.Fence} }

// MarkQueued records that a is on a queue and that no worker holds it.
func (a *Active) MarkQueued(at time.Time) {
	a.State, a.Staged, a.Waits = run.StateQueued, at.UTC(), ""
	a.Started, a.Long, a.Yields = time.Time{}, false, false
	if a.Trigger.Manual() && a.FanOut == nil { // it only gave the run its turn
		a.Ready = time.Time{}
	}
	a.release()
}

// release records that no worker holds a, that it is not recalled, and that the shard has decided about it.
func (a *Active) release() {
	a.Holder, a.Incarnation, a.Heartbeat, a.Claim, a.Recall = "", 0, 0, 0, ""
	a.Pending, a.HeldUntil, a.Silent = Settled, time.Time{}, time.Time{}
}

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
	a.Takeovers, a.Permit, a.Pending, a.Waits, a.Silent = 0, nil, Settled, "", time.Time{}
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

// ReadyAt returns the Ready of a run without needs that is made now.
func ReadyAt(trigger run.Trigger, now time.Time) time.Time {
	if trigger == run.TriggerSchedule {
		return time.Time{}
	}
	return now.UTC()
}

// Took returns the duration of an attempt in whole milliseconds, as in records.
// It is at least one if the attempt ran.
func Took(o *run.Outcome) time.Duration {
	if o == nil || o.StartedAt.IsZero() || o.EndedAt.Before(o.StartedAt) {
		return 0
	}
	return min(max(o.EndedAt.Sub(o.StartedAt).Truncate(time.Millisecond), time.Millisecond), job.MaxDuration)
}
