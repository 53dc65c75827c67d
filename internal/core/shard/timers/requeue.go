package timers

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/runs"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/timer"
)

// Timers fail in thousands, and a job's state has no room for as many requeues. The others wait as the
// timers of their keys. To the ledger they are deferred runs, so each must fire or be skipped.

// RequeueAsTimer lets the run of r wait as a timer if it has to. It reports whether r is dealt with.
func (ts *Timers) RequeueAsTimer(j *store.Job, r *run.Request, now time.Time) bool {
	if !ts.couldBeTimer(j, r) {
		return false
	}
	id, due, trigger := r.NewRun()
	table := ts.tableOf(j)
	t := table.Get(r.TimerKey)
	if t.HasRun(id) {
		return true // the request has come before
	}
	tableHasRoom := t.State() != timer.StatePending && table.Pending() < j.Def.Timers.Limit() && !ts.tables.Full()
	if !tableHasRoom || ts.stateTakesRequeue(j, now) {
		return false
	}
	t.Requeue(id, due, r.Params, now)
	ts.store.Out.Timers = append(ts.store.Out.Timers, table.Put(&t))
	reason := run.ReasonOverlap
	if j.Def.Timers.Interval() > 0 {
		reason = run.ReasonRate
	}
	ts.store.Event(run.Event{
		Type: run.EventDeferred, Job: j.Name, Run: id, Cluster: j.Def.Cluster, Due: due, Trigger: trigger, Reason: reason,
		Original: r.Run, AskedBy: r.By, TimerKey: r.TimerKey, Params: r.Params,
	}, now)
	ts.store.Write(j) // or a new owner would take the run from the event into the state
	return true
}

// couldBeTimer reports whether r is a requeue that asks for nothing but what a timer can hold.
func (ts *Timers) couldBeTimer(j *store.Job, r *run.Request) bool {
	if j.Def == nil || j.State.Timers == nil || ts.tables == nil {
		return false
	}
	allHosts := len(r.Hosts) == 0 || slices.Equal(runs.SortedSet(r.Hosts), runs.SortedSet(j.State.Roster.Expected()))
	return allHosts && r.OnlyRequeuesTimer(j.Def) && !j.State.HasSeen(runs.DiscardOf(r.Run))
}

// stateTakesRequeue reports whether the state of j has room for another requeue, and for its request's
// ID. Without the ID, a repeated request would run twice.
func (ts *Timers) stateTakesRequeue(j *store.Job, now time.Time) bool {
	canAwaitNeeds := j.State.Links == nil || len(j.State.Links.Waiting) < ts.store.Config.Limits.Waiting
	return canAwaitNeeds && j.State.RoomForRequeue(j.Def, now) && !j.State.ForgetsRequests(now)
}

// skipRequeue ends the requeue that a timer was set for, if it was. That opens its dead letter again.
func (ts *Timers) skipRequeue(j *store.Job, set timer.Change, reason string, now time.Time) {
	if set.Requeues() {
		ts.runs.SkipRun(j, jobstate.Deferred{ID: set.Run, Due: set.At, Trigger: run.TriggerRequeue}, reason, now)
		ts.store.Write(j)
	}
}

// CancelRequeue cancels a run if it waits as a timer.
func (ts *Timers) CancelRequeue(j *store.Job, id run.ID, now time.Time) {
	if ts.tables == nil || j.State.Timers == nil {
		return
	}
	if t, found := ts.tableOf(j).FindRequeue(id); found {
		ts.apply(&timer.Record{Request: run.TimerRequest{Job: j.Name, Type: run.TimerCancel, Key: t.Key}, Timestamp: now.UnixMilli()}, true, now)
	}
}
