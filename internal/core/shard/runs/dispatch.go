package runs

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/dispatch"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// dispatch puts the attempt of a on a queue under a new fence, or fans it out. It ends a run for
// which the job's definition gives no record.
func (rs *Runs) dispatch(j *store.Job, a *jobstate.Active, d *admission.Decision, now time.Time) {
	if !rs.locate(j, a, now) {
		return
	}
	r, envNames, reason := rs.recordFor(j, a, now)
	switch {
	case reason != "":
		rs.store.Write(j)
		rs.EndUnstarted(j, a, reason, now)
		return
	case d.Run.FansOut:
		rs.fanOut(j, a, &r, envNames, now)
		return
	case !d.Until.IsZero():
		rs.delay(j, a, d.Until)
		rs.nextTimer[j.Name] = d.Until.Add(j.Def.Timers.Interval())
	default:
		rs.delay(j, a, lateFrom(j, a, d.Run, now))
	}
	rs.takeTicket(j, a, now)
	r.Deadline = rs.AdmissionJob(j).Deadline(d.Run).UTC()
	r.Fence, r.NotBefore = j.State.Fence+1, a.NotBefore.UTC()
	existing := rs.tracker.TakeUnrecorded(j.Name, a.Key(), a.Attempt)
	if existing != nil {
		r.Fence = existing.Claimed.Fence
	}
	j.State.Fence = max(j.State.Fence, r.Fence)
	if a.Permit != nil {
		r.LockFence = a.Permit.Fence
	}
	a.Fence, a.Cluster = r.Fence, r.Cluster
	place := rs.nextQueue(j, a)
	var partition int32
	a.Placed, partition = rs.placer.Place(place, r.Key(), a.Holder, rs.store.StepNumber())
	rs.pin(j, a, &r, place)
	a.Dispatch(now)
	rs.store.Event(rs.enqueuedEvent(j, a, &r, envNames), now)
	if existing != nil {
		rs.applyReports(j, a, existing, now)
		return
	}
	rs.store.Out.Enqueue = append(rs.store.Out.Enqueue, store.Enqueue{Run: r, Queue: place.Queue, Partition: partition})
	announce := rs.placer.AnnouncesCalls(place, now)
	if announce {
		rs.store.TellWorkers(run.Control{Type: run.ControlCalls, At: now.UTC(), Cluster: place.Cluster})
	}
}

// lateFrom returns the planned start of a, moved by the time that it has waited without being late.
func lateFrom(j *store.Job, a *jobstate.Active, r *admission.Run, now time.Time) time.Time {
	from := instant.Latest(a.NotBefore, instant.Earliest(j.State.Released, now))
	if r.NeedsMet {
		from = instant.Latest(from, r.Ready)
	}
	dueTime := r.Origin.Rights().Expires && !r.Retry
	switch {
	case r.Reason.IsObstacle(): // also a host that is down has delayed it
		return from
	case dueTime && r.Permit && a.Reason.Is(run.ReasonLock): // it may have been late before it asked
		return from.Add(now.Sub(a.Permit.Since))
	case r.Reason.Info().Lateness != run.Late, r.Reason == run.ReasonHostBusy && !dueTime:
		return now
	}
	return from
}

// delay moves the planned start of a, but not its start deadline.
func (rs *Runs) delay(j *store.Job, a *jobstate.Active, start time.Time) {
	if !start.After(a.NotBefore) {
		return
	}
	if j.Def.StartDeadline > 0 || retriesWithLock(j, a) {
		a.Waited = min(a.Waited+start.Sub(a.NotBefore), job.MaxDuration).Truncate(time.Millisecond)
		rs.store.Write(j)
	}
	a.NotBefore = start.UTC()
}

// ApplyNewDeadline follows an edit. Without a start deadline, delay has not kept how long the runs
// have waited, and a deadline that the edit adds would count from the end of that wait.
func ApplyNewDeadline(j *store.Job, old *job.Job) {
	added := old != nil && old.StartDeadline == 0 && j.Def.StartDeadline > 0
	if !added {
		return
	}
	for i := range j.State.Active {
		a := &j.State.Active[i]
		root := j.State.Root(a)
		origin := j.State.OriginOf(root)
		if a.IsRetry() || !origin.Rights().Expires {
			continue
		}
		planned := instant.Latest(a.Due, root.Ready)
		if origin == admission.Scheduled {
			planned = planned.Add(jitter(old.Jitter, a.ID))
		}
		waited := max(0, a.NotBefore.Sub(planned))
		a.Waited = min(waited, job.MaxDuration).Truncate(time.Millisecond)
	}
}

// enqueuedEvent returns the event about the dispatch of a as r.
func (rs *Runs) enqueuedEvent(j *store.Job, a *jobstate.Active, r *run.Run, envNames []string) run.Event {
	ev := rs.EventOn(j, a, run.EventEnqueued)
	ev.Trigger, ev.NotBefore, ev.Hops, ev.TimerKey = a.Trigger, r.NotBefore, a.Hops, r.TimerKey
	ev.Version, ev.EnvNames, ev.Params = versionFor(j, j.State.Root(a)), envNames, r.ParamValues
	ev.Repairs = makesUpForDueTime(j, a)
	return ev
}

// EventOn returns an event of type t on a.
func (rs *Runs) EventOn(j *store.Job, a *jobstate.Active, t run.EventType) run.Event {
	root := j.State.Root(a)
	return run.Event{
		Type: t, Job: j.State.Job, Run: a.ID, Cluster: a.Cluster,
		Due: a.Due.UTC(), Attempt: a.Attempt, Fence: a.Fence, Backfill: a.Backfill, Parent: a.Parent, Host: a.Host,
		OtherParams: j.HasOtherParams(root.Backfill, root.Override),
	}
}

// JitterOf returns by how much the job's jitter delays a run. With each, it delays the children instead.
func JitterOf(j *store.Job, id run.ID) time.Duration {
	if j.Def.Each != "" {
		return 0
	}
	return jitter(j.Def.Jitter, id)
}

// jitter returns the run's share of the job's jitter. It is the same wherever
// it is computed.
func jitter(width time.Duration, id run.ID) time.Duration {
	return time.Duration(float64(width) * run.Fraction(string(id))).Truncate(time.Millisecond)
}

// applyReports brings a, whose dispatch was just recorded, to the phase that its worker has reported.
func (rs *Runs) applyReports(j *store.Job, a *jobstate.Active, u *dispatch.Unrecorded, now time.Time) {
	rs.store.Write(j) // a new owner would replay the reports before the dispatch
	rs.Settled(a)
	a.Note(&u.Claimed)
	if u.Starting != nil {
		a.Note(u.Starting)
		rs.NoteStart(j, a)
	}
	if u.Finished == nil {
		return
	}
	if _, succeeded := u.Finished.Final(); !succeeded {
		rs.Finished(j, a, *u.Finished, now)
		return
	}
	// The ledger has the report as late, so this success needs an event of the shard.
	rs.End(j, a, run.Event{State: run.StateSucceeded, Outcome: u.Finished.Outcome}, now)
}
