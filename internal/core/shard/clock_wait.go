package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
	"github.com/belfry-cron/belfry/internal/core/wallclock"
)

// A shard takes no Step while its time is in doubt (wallclock.Gate), and is loaded again afterwards. This file has
// what it does during that wait, and what it remembers of it.

// Cancels returns the records that tell workers to end the run that r cancels. It returns none for other requests. The owner
// sends them while the shard waits for the clock. Nothing in the shard changes: a Step still has to take r.
func (s *Shard) Cancels(r *run.Request, now time.Time) (all []run.Control) {
	j := s.store.Peek(r.Job)
	if r.Type != run.RequestCancel || j == nil || j.State == nil { // a packed state has no unfinished run
		return nil
	}
	add := func(cluster string, id run.ID, fence int64) {
		all = append(all, run.Control{Type: run.ControlCancel, At: now.UTC(), Cluster: cluster, Run: id, Fence: fence, Reason: run.ReasonCancelled})
	}
	for i := range j.State.Active {
		a := &j.State.Active[i]
		meant := a.ID == r.Run || a.Parent == r.Run
		dispatched := !a.Phase.InShard() && a.FanOut == nil
		if r.Run != "" && meant && dispatched {
			add(a.Cluster, a.ID, a.Fence)
		}
	}
	if c := j.State.FindLostCommand(r.Run); c != nil {
		add(c.Cluster, c.ID, c.Fence)
	}
	return all
}

// SetClockDelay tells a new shard of the last period in which an earlier owner has waited for its clock.
func (s *Shard) SetClockDelay(delay run.Range) { s.store.ClockDelay = delay }

// ClockDelay returns the last period in which the shard has waited for its clock, or zero.
func (s *Shard) ClockDelay() run.Range { return s.store.ClockDelay }

// noteClockDelay takes the owner's last wait from the evidence. checkClock calls it before each Step. The load that follows
// a wait is part of it, or a short start_deadline would pass during that.
func (s *Shard) noteClockDelay(now time.Time) {
	waited, delay := s.store.ClockSeen.Waited, &s.store.ClockDelay
	if delay.To.After(wallclock.Horizon(now)) { // the time that was accepted then was wrong
		*delay = run.Range{}
	}
	// A scheduler remembers its wait for good, and may get this shard much later.
	recent := now.Sub(waited.To) < jobstate.ClockSettles && !waited.To.After(wallclock.Horizon(now))
	if recent && waited.To.After(delay.To) {
		*delay = waited
		s.loadsAfterWait = !s.store.Loaded && now.Sub(waited.To) < jobstate.ClockTolerance
	}
	if s.loadsAfterWait {
		delay.To = instant.Latest(delay.To, now.UTC())
	}
}
