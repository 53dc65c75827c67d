package shard

import (
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// wait carries out the decision that a must not start yet. It reports whether that may change the
// answers about other runs.
func (s *Shard) wait(j *shardJob, a *jobstate.Active, d *admission.Decision, now time.Time) (changed bool) {
	switch {
	case !a.Phase.InShard():
		if !a.Recalled() {
			s.recall(j, a, string(d.Reason), now)
		}
		return false
	case d.Reason == run.ReasonNeeds && s.waitingRoom(j) > 0:
		s.awaitNewNeeds(j, a, now)
		return true
	case d.Reason == run.ReasonOverlap && !d.Until.IsZero():
		s.displace(j, a, now)
		return false
	case d.Reason == "", d.Reason == run.ReasonJitter:
		s.awaitTime(j, a, d.Reason, now)
		return false
	}
	return s.hold(j, a, d, now)
}

// displace lets a, which is not due yet, give its place to another run.
func (s *Shard) displace(j *shardJob, a *jobstate.Active, now time.Time) {
	if a.Phase == phase.Displaced {
		return
	}
	if a.Unseen() {
		s.event(s.deferredEvent(j, a, run.ReasonOverlap), now)
	}
	a.Displace()
	s.write(j)
}

// awaitTime lets a wait for its own start time. With the reason jitter, it has a place meanwhile.
func (s *Shard) awaitTime(j *shardJob, a *jobstate.Active, reason run.Reason, now time.Time) {
	waitsAlready := a.Reason == "" && !a.Phase.Transient()
	regainsPlace := a.Phase == phase.Displaced && reason == run.ReasonJitter
	if waitsAlready && !regainsPlace {
		return
	}
	if a.Phase == phase.Arrived { // it is a new child, whose host the ledger must show
		s.event(s.deferredEvent(j, a, reason), now)
	}
	a.Wait("")
	s.write(j)
}

// hold lets a wait although its time has come. It reports whether the reason is new.
func (s *Shard) hold(j *shardJob, a *jobstate.Active, d *admission.Decision, now time.Time) (changed bool) {
	reason := d.Reason
	var until time.Time
	switch reason.Word() {
	case run.ReasonLock:
		if a.Permit == nil { // the wait so far ends here
			s.delay(j, a, lateFrom(a, d.Run, now))
		}
		s.takeTicket(j, a, now)
	case run.ReasonBlackout:
		until = d.Until.UTC()
	case run.ReasonReplaced, run.ReasonNeeds:
		reason = run.ReasonOverlap
	}
	sameReason := a.Reason == reason && !a.Phase.Transient()
	sameEnd := until.IsZero() || a.HeldUntil.Equal(until)
	if sameReason && sameEnd {
		return false
	}
	if reason.LacksWorker() && s.wasBacklog(j, a, d.Run.Reason) {
		a.Stranded = now.UTC()
		s.write(j)
	}
	s.recordWait(j, a, reason, until, now)
	return true
}

// wasBacklog reports whether a, which has just lost its last worker, waited for something else
// while that worker was alive. Such a run was not missed.
func (s *Shard) wasBacklog(j *shardJob, a *jobstate.Active, waited run.Reason) bool {
	if waited == "" || waited.LacksWorker() {
		return false
	}
	// A frozen worker is noticed late. The due times since its last heartbeat belong to the outage.
	heard := s.lastHeardFor(s.nextQueue(j, a))
	return heard.IsZero() || !a.Due.After(heard)
}

// lastHeardFor returns the time of the newest heartbeat of any worker that fits q, live or not, or zero.
func (s *Shard) lastHeardFor(q placement.Target) (at time.Time) {
	for id, w := range s.workers {
		rightHost := q.Host == "" || q.Host == id
		if rightHost && w.Cluster == q.Cluster && q.MetBy(&w.Heartbeat) {
			at = instant.Latest(at, w.At)
		}
	}
	return at
}

// recordWait tells the state and the ledger why a waits. until is the end of a blackout, or zero.
func (s *Shard) recordWait(j *shardJob, a *jobstate.Active, reason run.Reason, until, now time.Time) {
	legacy := j.st.LegacyOf(a, reason, j.def.AtOnce() > 0)
	if !a.ReplaysWait(reason) || legacy != a.Legacy || a.Phase == phase.Displaced {
		s.write(j)
	}
	a.Wait(reason)
	a.Legacy, a.HeldUntil = legacy, until
	a.Cluster = j.rulesFor(a).Cluster
	s.event(s.deferredEvent(j, a, reason), now)
}

func (s *Shard) deferredEvent(j *shardJob, a *jobstate.Active, reason run.Reason) run.Event {
	ev := s.eventOn(j, a, run.EventDeferred)
	ev.Trigger, ev.Hops = a.Trigger, a.Hops
	ev.NotBefore = instant.Latest(a.NotBefore, a.HeldUntil).UTC()
	ev.Reason = string(reason)
	return ev
}

// wakeWaiting wakes the jobs with runs that a worker can take now, or whose reason has changed. The
// first snapshot wakes all jobs with waiting runs.
func (s *Shard) wakeWaiting(first bool) {
	names := maps.Keys(s.waiting)
	if first {
		names = maps.Keys(s.nextAdmission)
	}
	for _, name := range slices.Sorted(names) {
		j := s.job(name)
		if !s.decides(j) {
			continue
		}
		facts := s.factsOf(j)
		changed := func(a *jobstate.Active) bool {
			if a.Reason == run.ReasonNoSlot {
				return !s.retrySlotsBusy(j, a)
			}
			return a.Reason.LacksWorker() && s.whyNoWorker(j, a, facts) != a.Reason
		}
		if first || j.count(changed) > 0 {
			s.touch(j)
		}
	}
}
