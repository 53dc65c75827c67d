package jobstate

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Active is an unfinished run. It is stored as an ActiveRecord.
type Active struct {
	ID        run.ID      `json:"run"`
	Due       time.Time   `json:"due" clock:"keep"`
	NotBefore time.Time   `json:"not_before" clock:"keep"`
	Trigger   run.Trigger `json:"trigger" bound:"word"`
	Attempt   int         `json:"attempt" bound:"small"`
	Fence     int64       `json:"fence,omitzero" bound:"maxFence"`
	Hops      int         `json:"hops,omitzero" bound:"small"`

	// Phase says how far the run has come. Only the methods in transitions.go change Phase and Reason.
	Phase phase.Phase `json:"-" record:"State run.State state; Yields bool yields,omitzero"`

	// Cluster is the cluster of the run's queue, and Staged the time when the run was put there.
	Cluster string    `json:"cluster" bound:"job.MaxCluster"`
	Staged  time.Time `json:"staged,omitzero" clock:"keep"`

	// Reason says why the run is on no queue although its time has come, and is empty otherwise.
	Reason run.Reason `json:"waits,omitempty" bound:"maxReason"`
	// BlackoutEnd is the end of the blackout that Reason names.
	BlackoutEnd time.Time `json:"held_until,omitzero" clock:"keep"`
	// Ready is when the run was made, or when its needs were met. Zero means its due time.
	Ready time.Time `json:"ready,omitzero" clock:"keep"`
	// Stranded is when the last worker that could take the run went away while the run waited for a slot or its turn,
	// or zero. Such a run does not count as missed, whatever the catch-up policy says.
	Stranded time.Time `json:"stranded,omitzero" clock:"keep"`

	// Waited is how far NotBefore has been postponed while the run waited for its turn, so that the planned start can
	// still be computed. It is only kept if the job has a start deadline, and for a retry with a lock.
	Waited time.Duration `json:"waited_ms,omitzero"`

	// Placed is the worker that the shard chose when it put the run on a queue. It is not stored, so a new owner does
	// not know it.
	Placed string `json:"-" copy:"clear"`

	// Holder is the worker that claimed the run, Incarnation its process, and
	// Heartbeat the number of its latest heartbeat at that time. Claim is the number of
	// the claim, or zero if it has none.
	Holder      string `json:"holder,omitempty" bound:"maxWho"`
	Incarnation int64  `json:"incarnation,omitzero" bound:"count"`
	Heartbeat   int64  `json:"beat,omitzero" bound:"count"`
	Claim       int64  `json:"claim,omitzero" bound:"count"`

	// Recall is the reason for a recall that has no answer yet. Cancel is the
	// reason why the run must end, even if it has started.
	Recall string `json:"recall,omitempty" bound:"maxReason"`
	Cancel string `json:"cancel,omitempty" bound:"maxReason"`

	// Started is when the worker announced the start.
	Started time.Time `json:"started,omitzero" clock:"limit"`
	// Late is the late_after of the last notice that reported the run as late, or zero.
	Late time.Duration `json:"late_ms,omitzero"`
	// Long says that a notice has reported the run as taking too long.
	Long bool `json:"long,omitzero"`

	// Suspended is the time since Started that does not count as running time, because the machine was suspended or
	// silent, or its clock jumped. SuspendedUntil is when the last such period ended.
	Suspended      time.Duration `json:"suspended_ms,omitzero" bound:"count" clock:"forgetJump"`
	SuspendedUntil time.Time     `json:"suspended_until,omitzero" clock:"limit"`
	// PinnedTo is the only host that can run this attempt, or "". While that host is silent, the shard waits for it and
	// does not count the run as lost. It is set at the dispatch if runs_on names one host, and cleared if that host is
	// removed. A child only has it once an edit has dropped its host from the job.
	PinnedTo string `json:"pinned_to,omitempty" bound:"maxWho"`
	// Silent is since when the result of a started run is unknown, because its host is silent.
	Silent time.Time `json:"silent,omitzero" clock:"keep"`
	// CancelledUnknown says that the run holds a lock, and was cancelled while its host was silent. An earlier cancel
	// does not end the wait for that host, because the lock must not pass on while the command may still be running.
	CancelledUnknown bool `json:"cancelled_unknown,omitzero"`
	// Location is where the attempt goes on without its worker, or "" if it does not. Takeovers
	// and Stop are as in run.Run. See shard/runs/hand_over.go.
	Location  string `json:"location,omitempty" bound:"maxReason"`
	Takeovers int    `json:"takeovers,omitzero" bound:"small"`
	Stop      string `json:"stop,omitempty" bound:"maxReason"`

	// FanOut is set on a parent, which counts as started and has no holder. Parent and Host are set on its
	// children, which have neither Backfill nor Override of their own. See shard/runs/fan_out.go.
	FanOut *FanOut `json:"fan_out,omitzero" clock:"keep" copy:"shared"`
	Parent run.ID  `json:"parent,omitempty"`
	Host   string  `json:"host,omitempty" bound:"maxWho"`

	// Permit is set while the attempt waits for a lock or holds it. It is replaced and never changed in place.
	Permit *Permit `json:"permit,omitzero" clock:"keep" copy:"shared"`

	// Orphaned says that the run's job was deleted, and a new job has taken the name. The new job's settings do not
	// apply to the run.
	Orphaned bool `json:"orphaned,omitzero"`

	// Backfill is the ID of the run's backfill. Override contains the settings that
	// replace those of its job.
	Backfill string    `json:"backfill,omitempty" bound:"maxWho"`
	Override *Override `json:"own,omitempty" clock:"keep" copy:"shared"`
}

// Deferred is a due time that waits for an unfinished run.
type Deferred struct {
	ID      run.ID      `json:"run"`
	Due     time.Time   `json:"due"`
	Trigger run.Trigger `json:"trigger" bound:"word"`
	// Override and Backfill belong to the future run. Backfill is never written,
	// because runs of a backfill are not deferred.
	Override *Override `json:"own,omitempty" copy:"shared"`
	Backfill string    `json:"-"`
	// Ready and Late are as in Active.
	Ready time.Time     `json:"ready,omitzero"`
	Late  time.Duration `json:"late_ms,omitzero"`
}

// Unseen reports whether no event about a has been written yet. That is so while it has only waited for its jitter.
func (a *Active) Unseen() bool { return a.Fence == 0 && a.Reason == "" && a.Phase != phase.Displaced }

// HasStarted reports whether the attempt of a has started, with its present worker or an earlier one.
func (a *Active) HasStarted() bool { return a.Phase == phase.Running || a.Takeovers > 0 }

// WithWorker reports whether a worker holds the run.
func (a *Active) WithWorker() bool {
	isParent := a.FanOut != nil
	return a.Phase >= phase.Claimed && !isParent
}

// IsRetry reports whether an attempt of a has started before its next or current dispatch.
func (a *Active) IsRetry() bool { return a.Attempt > 1 || a.Takeovers > 0 }

// Recalled reports whether the shard has asked for a to come back, or to end.
func (a *Active) Recalled() bool { return a.Recall != "" || a.Cancel != "" }

// AsActive returns d as a run that waits because of overlap, so that code for active runs can handle it too. It does
// not add the run to a state.
func (d *Deferred) AsActive() *Active {
	return &Active{
		ID: d.ID, Due: d.Due, NotBefore: d.Due, Trigger: d.Trigger, Attempt: 1,
		Phase: phase.Waiting, Reason: run.ReasonOverlap, Late: d.Late, Ready: d.Ready, Override: d.Override, Backfill: d.Backfill,
	}
}

// Running reports whether a is running and its start time is known.
func (a *Active) Running() bool { return a.Phase == phase.Running && !a.Started.IsZero() }

// PlannedStart returns the planned start of a. For a due time that was requested again,
// this is not the due time, which has long passed.
func (a *Active) PlannedStart() time.Time {
	if a.Trigger.Manual() {
		return instant.Latest(instant.Latest(a.NotBefore, a.Staged), a.BlackoutEnd)
	}
	return instant.Latest(a.NotBefore, a.BlackoutEnd)
}

// Key returns the key of the latest dispatch of a.
func (a *Active) Key() run.Key { return run.Key{ID: a.ID, Fence: a.Fence} }

// claimedBy reports whether the member and incarnation that sent ev hold a.
func (a *Active) claimedBy(ev *run.Event) bool {
	return a.Holder == ev.By && a.Incarnation == ev.Incarnation
}

// adoptedBy reports whether a later process of the worker that holds a sent ev.
func (a *Active) adoptedBy(ev *run.Event) bool {
	return a.WithWorker() && a.Holder == ev.By && a.Incarnation < ev.Incarnation
}

// ReadyAt returns the value of Active.Ready for a run without needs that is created now. It is zero for a scheduled
// run, which is ready at its due time.
func ReadyAt(trigger run.Trigger, now time.Time) time.Time {
	if trigger == run.TriggerSchedule {
		return time.Time{}
	}
	return now.UTC()
}

// Took returns the duration of an attempt, in whole milliseconds because records store it so. It is at least 1 ms if
// the attempt ran. It is zero if the attempt did not start, or if its times show that a clock has jumped.
func Took(o *run.Outcome, recordedAt time.Time) time.Duration {
	if o == nil || o.StartedAt.IsZero() || o.EndedAt.Before(o.StartedAt) {
		return 0
	}
	if o.EndedAt.Sub(recordedAt) > ClockTolerance { // the clock may have jumped while the command ran
		return 0
	}
	return min(max(o.Duration().Truncate(time.Millisecond), time.Millisecond), job.MaxDuration)
}
