package shard

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/dispatch"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/runs"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// A command can outlast a network outage in which its run has ended as lost. Once its worker is back and
// lists it, it takes a place again. Otherwise the job's next run would start beside it.

// forgetLostAfter is how long a lost command is remembered while its worker stays silent.
const forgetLostAfter = 24 * time.Hour

// followLostCommands applies a membership snapshot to all lost commands.
func (rp *reports) followLostCommands(now time.Time) {
	for _, j := range rp.withLostCommands.Sorted() {
		if rp.store.IsAside(j.Name) {
			continue
		}
		for _, c := range slices.Clone(j.State.LostCommands) {
			rp.followLostCommand(j, c.ID, now)
		}
	}
}

func (rp *reports) followLostCommand(j *store.Job, id run.ID, now time.Time) {
	c := j.State.FindLostCommand(id)
	state := rp.tracker.JudgeLost(c.Key(), dispatch.Holder{Worker: c.Holder, Incarnation: c.Incarnation, Claim: c.Claim})
	running := state == dispatch.CommandRunning
	if state == dispatch.CommandUnchanged {
		running = c.Running
	}
	expired := !running && now.Sub(c.LostAt) > forgetLostAfter
	switch {
	case state == dispatch.CommandEnded || expired:
		rp.store.Write(j)
		j.State.ForgetLostCommand(id)
	case running != c.Running:
		rp.store.Write(j)
		c.Running = running
		if running {
			rp.makeWayForLost(j, now)
		}
	}
}

// makeWayForLost recalls the runs that were staged while the place of a lost command seemed free.
func (rp *reports) makeWayForLost(j *store.Job, now time.Time) {
	if j.Def == nil || j.Def.AtOnce() == 0 {
		return
	}
	staged := func(a *jobstate.Active) bool { return runs.Recallable(a) && runs.Affects(j, run.ReasonOverlap, a, now) }
	for _, id := range store.Unfinished(j.State, staged) {
		rp.runs.Recall(j, j.State.Find(id), run.ReasonOverlap, now)
	}
}

// noteEndOfLost handles a report that does not count any more. It may say that a lost command has ended.
func (rp *reports) noteEndOfLost(j *store.Job, ev *run.Event) {
	c := j.State.FindLostCommand(ev.Run)
	if c == nil || c.Fence != ev.Fence {
		return
	}
	// A worker that was frozen after it had announced the start gives the run back, and its first heartbeat may still list it.
	givenBack := ev.Type == run.EventReturned || ev.Type == run.EventDropped
	neverStarted := givenBack && ev.By == c.Holder && ev.Incarnation == c.Incarnation
	if ev.Type == run.EventFinished || neverStarted {
		rp.store.Write(j)
		j.State.ForgetLostCommand(ev.Run)
	}
}

// cancelIfSuperseded tells the worker of a lost attempt to end it, if its retry or the next holder of its lock may start.
// A worker that is cut off does so by itself. But the clock of a paused machine stops, so its worker never notices the silence.
func (rp *reports) cancelIfSuperseded(j *store.Job, a *jobstate.Active, now time.Time) {
	retriedElsewhere := j.Defines(a) && j.RulesFor(a).OnLost == job.LostRetry && !runs.Pinned(j, a)
	superseded := retriedElsewhere || a.Permit != nil
	if superseded && a.Cancel == "" {
		rp.store.TellWorkers(run.Control{
			Type: run.ControlCancel, At: now.UTC(), Cluster: a.Cluster, Run: a.ID, Fence: a.Fence, Reason: run.ReasonWorkerLost,
		})
	}
}
