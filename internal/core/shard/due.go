package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	grace = admission.Grace
	// maxWalk is the maximum number of due times of a job that a Step looks at.
	maxWalk = 10_000
	// maxBurst is the maximum number of runs of a job that a Step enqueues.
	maxBurst = 500
)

// next returns the first undecided due time.
func (j *shardJob) next() (time.Time, bool) {
	if j.sched == nil {
		return time.Time{}, false
	}
	return j.nextAfter(j.st.Through)
}

// decidable returns the time from which the shard may decide the next due time of j. That is ahead
// of it only if its run can be staged. Whatever is in its way may end before, an edit may still
// prevent a skip, and the ledger must not contain a due time twice.
func (s *Shard) decidable(j *shardJob, due time.Time) time.Time {
	rules := s.admissionJob(j)
	othersAwaitNeeds := j.st.Links != nil && len(j.st.Links.Waiting) > 0
	awaitsNeeds := j.def.Waits() || othersAwaitNeeds
	// A backfill or a timer would never get a turn if the next run were staged as soon as the last has ended.
	getsOffers := j.st.Backfilling() || j.st.Timers != nil
	takesTurns := j.def.AtOnce() > 0 && getsOffers
	unfinished := j.st.Unfinished()
	if j.def.AtOnce() == 0 { // backfills do not count for max_unfinished
		unfinished = j.st.Others() + len(j.st.Deferred)
	}
	unfinished += len(j.runningLost())
	if awaitsNeeds || takesTurns || j.skips(due) != "" || !rules.Uncontended(unfinished+1) {
		return due
	}
	return rules.DispatchAt(due)
}

// scheduleWake sets the time at which the shard looks at j again. That is when it must
// decide about a due time, a waiting run, a notice or a backfill. There is no
// such time if j is set aside or its definition cannot be read.
func (s *Shard) scheduleWake(j *shardJob, now time.Time) {
	var wake time.Time
	noDefinition := j.def == nil && j.unreadable
	if s.aside[j.name] != "" || noDefinition {
		s.wakes.set(j, wake)
		return
	}
	earlier := func(t time.Time) { wake = instant.Sooner(wake, t) }
	if j.over() {
		earlier(j.forgetAt())
	}
	if due, ok := j.next(); j.def != nil && ok && s.waitingRoom(j) > 0 {
		earlier(s.decidable(j, due))
	} else if j.def != nil && ok {
		if due, ok = j.nextPostponed(); ok {
			earlier(due)
		}
	}
	earlier(j.followsClockAt(now))
	s.wakeLinks(j, earlier)
	if j.st.Lock != nil {
		earlier(j.st.Lock.RepeatAt)
	}
	if j.st.Drain != nil {
		earlier(j.st.Drain.RepeatAt)
	}
	earlier(s.notices(j).SyncAt(now))
	earlier(j.nextHoldEnd())
	next, admitted := s.nextAdmission[j.name]
	earlier(next)
	if !admitted && j.st.HasWaiting() {
		earlier(now)
	} else if len(j.st.Backfills) > 0 && s.backfillsReady(j, now) {
		earlier(now)
	}
	for i := range j.st.Active {
		if a := &j.st.Active[i]; a.Phase == phase.Dispatched && s.late[a.Key()] == nil {
			earlier(overdueAt(a))
		}
	}
	s.wakes.set(j, wake)
}

// advance decides everything about j that is due at now. It stops and returns true before it would
// stage the runs of a second batch window, because other jobs may have earlier runs. Workers claim in
// the order of the queue, and after an outage a late run must not stand behind a lead of others.
func (s *Shard) advance(j *shardJob, now time.Time) (more bool) {
	s.followClock(j, now)
	s.endExpiredHolds(j, now, now)
	s.repeatDrain(j, now)
	s.noteLate(j, now)
	s.advanceLinks(j, now)
	behind := j.def != nil && s.decideCome(j, now)
	s.admit(j, now)
	if j.def == nil || behind {
		return false
	}
	turn := j.wake.time()
	for range maxBurst {
		due, ok := j.next()
		if !ok || !due.After(now) {
			break
		}
		if from := s.decidable(j, due); from.After(turn) {
			more = !from.After(now)
			break
		}
		j.st.Through = due
		s.decide(j, due, run.TriggerSchedule, now)
		s.admitArrivals(j, now)
	}
	s.postpone(j, now)
	s.advanceBackfills(j, now)
	s.endSkip(j, now)
	return more
}

// decideCome decides the due times that have come, as far as there is room. It returns true if a Step
// cannot look at all missed ones.
func (s *Shard) decideCome(j *shardJob, now time.Time) (behind bool) {
	if room := s.waitingRoom(j); room > 0 && s.decideMissed(j, now, min(room, maxBurst), now) {
		return true
	}
	for due, ok := j.next(); ok && !due.After(now) && s.waitingRoom(j) > 0; due, ok = j.next() {
		j.st.Through = due
		s.decide(j, due, run.TriggerSchedule, now)
	}
	return false
}

// decide decides a due time: it skips it, or submits its run.
func (s *Shard) decide(j *shardJob, due time.Time, trigger run.Trigger, now time.Time) {
	s.decideAs(j, due, trigger, j.skips(due), now)
}

// decideAs is like decide. It skips the due time if there is a reason.
func (s *Shard) decideAs(j *shardJob, due time.Time, trigger run.Trigger, reason string, now time.Time) {
	id := run.NewID(j.st.Job, due, "")
	if j.st.Knows(id) {
		s.write(j)
		return // it was staged before an edit; the answer to its recall decides
	}
	full := s.waitingRoom(j) <= 0
	asksFirst := reason != "" && !full && j.asksFirst(reason)
	if reason != "" && !asksFirst {
		s.skip(j, span{due, due, 1}, reason, now)
		return
	}
	if full {
		s.carry(j, due, now)
		return
	}
	s.submit(j, jobstate.Deferred{ID: id, Due: due, Trigger: trigger}, nil, now)
	if reason != "" {
		s.skipConfirmed(j, j.st.Links.FindWaiting(id), reason, nil, now)
	}
}

// skips returns the reason why a due time of j does not run, apart from the
// overlap policy, or "".
func (j *shardJob) skips(due time.Time) string {
	// Dependants must see that an excluded due time does not count, paused or not.
	reason := j.except.Reason(due)
	dependantsMustSee := reason != "" && j.st.Links != nil
	switch {
	case dependantsMustSee:
		return reason
	case j.pausedAt(due):
		return run.ReasonPaused
	case reason == "" && due.Equal(j.st.Holds.Skip):
		return run.ReasonSkipRequested
	}
	return reason
}

// span is a series of consecutive due times of a job.
type span struct {
	first, last time.Time
	count       int
}

func (sp *span) add(due time.Time) {
	if sp.count == 0 {
		sp.first = due
	}
	sp.last = due
	sp.count++
}

// skip writes to the ledger that the due times of sp are skipped, with the
// reason.
func (s *Shard) skip(j *shardJob, sp span, reason string, now time.Time) {
	if sp.count == 0 {
		return
	}
	ev := run.Event{Type: run.EventSkipped, Job: j.st.Job, Due: sp.first, Reason: reason, State: run.StateSkipped}
	if j.def != nil {
		ev.Cluster = j.def.Cluster
	}
	if sp.count == 1 {
		ev.Run = run.NewID(j.st.Job, sp.first, "")
	} else {
		ev.Through, ev.Count = sp.last, sp.count
	}
	if sp.count == 1 && j.except.Inherited(sp.first) != "" && run.Reason(reason).Is(run.ReasonUpstreamNotDue) {
		ev.Need = j.inheritedExclusion(sp.first)
	}
	s.event(ev, now)
	s.notifySkipped(j, &ev, now)
	if run.Reason(reason).Is(run.ReasonPaused) {
		s.subscribe(j, now)
	}
}
