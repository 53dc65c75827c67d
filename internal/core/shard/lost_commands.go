package shard

import (
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/dispatch"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// A command can outlast a network outage in which its run has ended as lost. Once its worker is back and
// lists it, it takes a place again. Otherwise the job's next run would start beside it.

// forgetLostAfter is how long a lost command is remembered while its worker stays silent.
const forgetLostAfter = 24 * time.Hour

// followLostCommands applies a membership snapshot to all lost commands.
func (s *Shard) followLostCommands(now time.Time) {
	for _, name := range slices.Sorted(maps.Keys(s.withLostCommands)) {
		if s.aside[name] != "" {
			continue
		}
		j := s.withLostCommands[name]
		for _, c := range slices.Clone(j.st.LostCommands) {
			s.followLostCommand(j, c.ID, now)
		}
	}
}

func (s *Shard) followLostCommand(j *shardJob, id run.ID, now time.Time) {
	c := j.st.FindLostCommand(id)
	state := s.tracker.JudgeLost(c.Key(), dispatch.Holder{Worker: c.Holder, Incarnation: c.Incarnation, Claim: c.Claim})
	running := state == dispatch.CommandRunning
	if state == dispatch.CommandUnchanged {
		running = c.Running
	}
	expired := !running && now.Sub(c.LostAt) > forgetLostAfter
	switch {
	case state == dispatch.CommandEnded || expired:
		s.write(j)
		j.st.ForgetLostCommand(id)
	case running != c.Running:
		s.write(j)
		c.Running = running
		if running {
			s.makeWayForLost(j, now)
		}
	}
}

// makeWayForLost recalls the runs that were staged while the place of a lost command seemed free.
func (s *Shard) makeWayForLost(j *shardJob, now time.Time) {
	if j.def == nil || j.def.AtOnce() == 0 {
		return
	}
	staged := func(a *jobstate.Active) bool { return recallable(a) && j.affects(run.ReasonOverlap, a, now) }
	for _, id := range unfinished(j.st, staged) {
		s.recall(j, j.st.Find(id), run.ReasonOverlap, now)
	}
}

// noteEndOfLost handles a report that does not count any more. It may say that a lost command has ended.
func (s *Shard) noteEndOfLost(j *shardJob, ev *run.Event) {
	c := j.st.FindLostCommand(ev.Run)
	if c != nil && c.Fence == ev.Fence && ev.Type == run.EventFinished {
		s.write(j)
		j.st.ForgetLostCommand(ev.Run)
	}
}

// cancelIfSuperseded tells the worker of a lost attempt to end it, if its retry or the next holder of its lock may start.
// A worker that is cut off does so by itself. But the clock of a paused machine stops, so its worker never notices the silence.
func (s *Shard) cancelIfSuperseded(j *shardJob, a *jobstate.Active, now time.Time) {
	retriedElsewhere := j.def != nil && j.rulesFor(a).OnLost == job.LostRetry && !j.pinned(a)
	superseded := retriedElsewhere || a.Permit != nil
	if superseded && a.Cancel == "" {
		s.out.Control = append(s.out.Control, run.Control{
			Type: run.ControlCancel, At: now.UTC(), Cluster: a.Cluster, Run: a.ID, Fence: a.Fence, Reason: run.ReasonWorkerLost,
		})
	}
}

// cancelLost tells the worker to end a lost command. A worker that is still cut off reads that when it is back.
func (s *Shard) cancelLost(j *shardJob, c *jobstate.LostCommand, reason string, now time.Time) {
	s.write(j)
	c.Cancelled = true
	s.out.Control = append(s.out.Control, run.Control{
		Type: run.ControlCancel, At: now.UTC(), Cluster: c.Cluster, Run: c.ID, Fence: c.Fence, Reason: reason,
	})
}

// runningLost describes the lost commands of j that take places.
func (j *shardJob) runningLost() (runs []admission.Run) {
	for _, c := range j.st.LostCommands {
		if c.Running {
			runs = append(runs, admission.Run{
				ID: c.ID, Origin: admission.Scheduled, Phase: phase.Running, Active: true,
				Child: c.Host != "", Host: c.Host, Due: c.Due, Ready: c.Due, Planned: c.Due, Started: c.Due,
			})
		}
	}
	return runs
}
