package runs

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// Cancel ends a run, whichever list of the state it is in.
func (rs *Runs) Cancel(j *store.Job, id run.ID, now time.Time) {
	noteCancelOfUnknown(j, id)
	if a := j.State.Find(id); a != nil {
		rs.cancelActive(j, a, run.ReasonCancelled, now)
		return
	}
	if c := j.State.FindLostCommand(id); c != nil {
		rs.cancelLost(j, c, run.ReasonCancelled, now)
	}
	rs.SkipAllWaiting(j, run.ReasonCancelled, func(w *jobstate.Waiting) bool { return w.ID == id }, now)
	d, deferred := j.State.Undefer(id)
	if deferred {
		rs.SkipRun(j, d, run.ReasonCancelled, now)
	}
}

func (rs *Runs) cancelActive(j *store.Job, a *jobstate.Active, reason string, now time.Time) {
	if a.FanOut != nil {
		rs.cancelParent(j, a, reason, now)
		return
	}
	if rs.stopsLater(j, a, reason, now) {
		return
	}
	if a.Phase.InShard() {
		rs.End(j, a, run.Event{State: run.StateCancelled, Reason: cancelReason(j, a, reason)}, now)
		return
	}
	a.MarkRecalled(reason, true)
	rs.store.TellWorkers(run.Control{
		Type: run.ControlCancel, At: now.UTC(), Cluster: a.Cluster, Run: a.ID, Fence: a.Fence, Reason: reason,
	})
	ev := rs.EventOn(j, a, run.EventRecalling)
	ev.Reason, ev.State = reason, run.StateCancelled
	rs.store.Event(ev, now)
}

// cancelParent cancels the children of a, which ends with the last of them.
func (rs *Runs) cancelParent(j *store.Job, a *jobstate.Active, reason string, now time.Time) {
	a.MarkRecalled(reason, true)
	ev := rs.EventOn(j, a, run.EventRecalling)
	ev.Reason, ev.State = reason, run.StateCancelled
	rs.store.Event(ev, now)
	for _, id := range store.Unfinished(j.State, func(c *jobstate.Active) bool { return c.Parent == ev.Run && c.Cancel != reason }) {
		rs.cancelActive(j, j.State.Find(id), reason, now)
	}
}

// cancelLost tells the worker to end a lost command. A worker that is still cut off reads that when it is back.
func (rs *Runs) cancelLost(j *store.Job, c *jobstate.LostCommand, reason string, now time.Time) {
	rs.store.Write(j)
	c.Cancelled = true
	rs.store.TellWorkers(run.Control{
		Type: run.ControlCancel, At: now.UTC(), Cluster: c.Cluster, Run: c.ID, Fence: c.Fence, Reason: reason,
	})
}

// noteCancelOfUnknown marks the holders of locks that are unknown when the run id is cancelled. The next
// membership snapshot ends them.
func noteCancelOfUnknown(j *store.Job, id run.ID) {
	for i := range j.State.Active {
		a := &j.State.Active[i]
		meant := a.ID == id || a.Parent == id
		if meant && a.Permit != nil && !a.Silent.IsZero() {
			a.CancelledUnknown = true
		}
	}
}

// SkipInactive skips the runs of a deleted job that wait outside Active. A timer among them gets a dead
// letter. The requeue of one needs none, because its skip opens the first letter again.
func (rs *Runs) SkipInactive(j *store.Job, now time.Time) {
	for _, d := range j.State.Deferred {
		if d.Trigger == run.TriggerManual {
			rs.keepDeletedTimer(j, d.Override, d.Due, now)
		}
		rs.SkipRun(j, d, run.ReasonDeleted, now)
	}
	j.State.Deferred = nil
	for i := 0; j.State.Links != nil && i < len(j.State.Links.Waiting); i++ {
		if w := &j.State.Links.Waiting[i]; w.Trigger == run.TriggerManual {
			rs.keepDeletedTimer(j, w.Override, w.Due, now)
		}
	}
	rs.SkipAllWaiting(j, run.ReasonDeleted, func(*jobstate.Waiting) bool { return true }, now)
}

// DiscardOf returns the ID under which a job's state remembers that a run was
// discarded. That stops a requeue whose sender had not read the event yet.
func DiscardOf(dead run.ID) string { return "discarded-" + string(dead) }
