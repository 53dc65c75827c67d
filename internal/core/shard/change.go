package shard

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// changeJob handles a new definition or the deletion of a job. The old
// definition still decides the due times up to now. The shard recalls the runs
// that it staged ahead, and the new definition decides about their due times.
func (s *Shard) changeJob(in JobChanged, now time.Time) {
	if in.Job == nil {
		s.removeJob(in, now)
		return
	}
	d, problems := s.compile(in.Job)
	switch {
	case len(problems) > 0:
		s.refuse(in, problems[0].Message, now)
	case in.Replayed:
		s.replayJob(in, d, now)
	case s.aside[in.Name] != run.ReasonUnreadableState:
		wasAside := s.aside[in.Name] != ""
		delete(s.aside, in.Name) // it has a new definition
		s.applyJob(in, d, now)
		if wasAside {
			s.askAgain(in.Name, now)
		}
	}
}

// applyJob handles a valid definition that no owner has handled.
func (s *Shard) applyJob(in JobChanged, d definition, now time.Time) {
	j, version := s.jobOrNew(in.Name, now), in.Job.Version()
	changed, since := j.st.Version != version, s.since(in.AppliedAt, now)
	before := j.beforeEdit()
	if changed {
		s.write(j)
		since = s.includeAt(j, d, since, now)
		if !s.staysBehind(j, d, since) {
			s.leaveOld(j, since, now)
		}
		j.st.Version = version
	}
	oldPause := s.health(j).Pause()
	j.define(d)
	s.inherit(j)
	if changed {
		s.noteRescheduled(j, before.sched, since)
		s.noteNewDueTimes(j, before.definition, since)
	}
	s.link(j, now)
	s.notify(j, s.notices(j).Edited(before.def, oldPause, now))
	if _, listed := s.unsettled[in.Name]; !s.loaded && !listed && s.notices(j).Unsettled() {
		s.unsettled[in.Name] = ""
	}
	if j.st.Stall != nil { // expected_duration is no part of the version
		s.touch(j)
	}
	if j.def.Timers != nil {
		s.openTimers(j)
	}
	s.resumeHostsAndLocks(j, now)
	if changed {
		j.applyNewNeeds(before)
		j.applyNewDeadline(before.def)
		s.publishTiming(j, since, now)
		if j.def.Paused {
			s.recallAll(j, run.ReasonPaused, now)
		}
		s.revise(j, now)
		s.recallOverdue(j, now)
		if next, paced := s.timers.next[j.name]; paced { // its rate may be higher now
			s.timers.next[j.name] = instant.Earliest(next, now.Add(j.def.Timers.Interval()))
		}
		s.admit(j, now)
	}
	s.scheduleWake(j, now)
}

// resumeHostsAndLocks follows a new definition or a new owner.
func (s *Shard) resumeHostsAndLocks(j *shardJob, now time.Time) {
	if !j.unreadable {
		s.updateRoster(j, now)
	}
	if s.renewTickets(j); j.st.Lock != nil {
		j.st.Lock = &jobstate.LockState{Queue: j.st.Lock.Queue, Wanted: j.st.Lock.Wanted, RepeatAt: now.UTC()} // signals may be lost
	}
	if j.hasHostsOrLocks() {
		s.touch(j)
	}
}

// hasHostsOrLocks reports whether j, whose state may be packed, has hosts or tickets.
func (j *shardJob) hasHostsOrLocks() bool {
	return j.def != nil && j.def.Each != "" || j.st != nil && j.st.HasHostsOrLocks()
}

// replayJob handles a valid definition whose consequences are in the state already. It computes
// the version only if the state has none, because computing all would take a third of a load.
func (s *Shard) replayJob(in JobChanged, d definition, now time.Time) {
	if s.aside[in.Name] != "" {
		return
	}
	j := s.jobOrNew(in.Name, now)
	j.define(d)
	s.inherit(j)
	switch {
	case j.st.Version == "":
		s.unsettled[in.Name] = in.Job.Version()
	case s.notices(j).Unsettled():
		s.unsettled[in.Name] = ""
	}
	s.scheduleWake(j, now)
}

// jobOrNew is like job, but adds the job if there is none.
func (s *Shard) jobOrNew(name string, now time.Time) *shardJob {
	if j := s.job(name); j != nil {
		return j
	}
	// A deleted job of the same name also had fences. There was less than
	// one start per microsecond, so they are below this number.
	return s.add(&jobstate.JobState{Job: name, Fence: now.UnixMicro()})
}

// removeJob handles a tombstone. If it is replayed, the state already contains
// its consequences. Then removeJob only removes the definition.
func (s *Shard) removeJob(in JobChanged, now time.Time) {
	j := s.job(in.Name)
	switch {
	case j == nil, s.aside[in.Name] != "":
	case !in.Replayed:
		s.deleteJob(j, now)
	case j.st.Version == "" && len(j.st.Active) == 0 && j.st.Through.IsZero() && j.st.Links == nil && j.st.Timers == nil:
		delete(s.jobs, in.Name)
		s.wakes.remove(j)
	default:
		j.undefine()
	}
}

// finishLoading ends the loading of definitions. From then on, the shard
// decides. A job that has a state but no definition was deleted, and compaction
// has removed its tombstone.
func (s *Shard) finishLoading(now time.Time) {
	s.loaded, s.loadedAt, s.outage.resumedAt = true, now, now
	for name, j := range s.jobs {
		if j.def == nil {
			s.unsettled[name] = ""
		} else if _, listed := s.unsettled[name]; !listed && (j.declaresLinks() || j.hasHostsOrLocks() || j.st != nil && j.st.Links != nil) {
			s.unsettled[name] = ""
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.unsettled)) {
		j := s.job(name)
		if j == nil || s.aside[name] != "" {
			continue
		}
		switch {
		case j.def == nil && !j.unreadable && j.st.Version != "":
			s.deleteJob(j, now)
		case j.def != nil && j.st.Version == "":
			// An earlier owner knew the job, but its state is lost. Past due
			// times may have run, so none of them runs now.
			s.write(j)
			j.st.Through = instant.Latest(j.st.Through, now)
			j.st.Version = s.unsettled[name]
		}
		if n := s.notices(j); n.Unsettled() {
			s.touch(j)
			s.notify(j, n.Edited(j.def, n.Pause(), now))
		}
		if j.def != nil {
			s.link(j, now)
		}
		if j.lacksCalendars() {
			s.resend(j, now)
		}
		s.resumeHostsAndLocks(j, now)
		if j.st.Links != nil {
			s.touch(j) // to answer what has changed during the load
		}
		s.scheduleWake(j, now)
		s.closeOpened()
	}
	clear(s.unsettled)
}

// since returns the time from which a definition applies. That is when it was written, however late the
// shard reads it. Only if that time cannot be right, because the writer's clock is off, it is now.
func (s *Shard) since(applied, now time.Time) time.Time {
	if applied.IsZero() || applied.After(now) {
		return now.UTC()
	}
	// Within PastAtWindow, the shard still knows the due times of a deleted job of the same name.
	recent := now.Sub(applied) <= PastAtWindow
	unattended := !s.loaded || s.outage.justEndedAfter(applied, now)
	if recent || unattended {
		return applied.UTC()
	}
	return now.UTC()
}

// PastAtWindow is how long ago the time of a new @at may be and still count. Within it, the shard
// knows whether a deleted job of the same name has had that due time.
const PastAtWindow = forgetAfter - time.Minute

// SetGaps tells a new shard of the gaps in its ledger. A new @at in one of them does not run.
func (s *Shard) SetGaps(gaps run.Gaps) { s.gaps = gaps }

// includeAt moves since before the time of an @at that has just passed, if nothing of j is decided or
// due from that time on.
func (s *Shard) includeAt(j *shardJob, d definition, since, now time.Time) time.Time {
	at, once := d.sched.Once()
	gap := s.gaps.At(at)
	mayHaveRun := gap != nil && gap.Reason != run.GapMoving
	if !once || at.After(since) || since.Sub(at) > PastAtWindow || mayHaveRun {
		return since
	}
	before := at.Add(-time.Millisecond)
	if due, ok := j.next(); ok && !due.After(since) || s.stillDecided(j, before, now).After(before) {
		return since
	}
	return before
}

// staysBehind reports whether the new definition d takes over the undecided due times of j. With needs,
// they may be more than can wait at once. Without, a job that was corrected during an outage
// must not catch up as it was before.
func (s *Shard) staysBehind(j *shardJob, d definition, since time.Time) bool {
	if due, ok := j.next(); !ok || !due.Before(since) || j.paused() || j.def.Waits() != d.def.Waits() || j.def.Follows() != d.def.Follows() {
		return false
	}
	sameTimes := j.follows() || job.TimingOf(j.sched) == job.TimingOf(d.sched)
	return sameTimes && (j.def.Waits() || !s.loaded && reflect.DeepEqual(j.except, d.except))
}

// leaveOld decides the remaining due times of the old definition. The new one
// decides from since on.
func (s *Shard) leaveOld(j *shardJob, since, now time.Time) {
	switch {
	case j.def != nil:
		s.endTimedPause(j, since, now)
		s.decidePast(j, since, now)
	case j.st.Version != "":
		// The old definition was removed by compaction, so its due times are
		// unknown.
		s.skipRest(j, since, run.ReasonEdited, now)
	}
	s.recallAll(j, run.ReasonEdited, now)
	s.reopen(j, since, now)
}

// decidePast decides the due times of j up to until with the old definition. It
// skips those that do not fit into one transaction.
func (s *Shard) decidePast(j *shardJob, until, now time.Time) {
	for _, id := range unfinished(j.st, func(a *jobstate.Active) bool {
		return j.paused() && a.Phase.InShard() && j.affects(run.ReasonPaused, a, now) && !a.NotBefore.After(until)
	}) {
		s.endUnstarted(j, j.st.Find(id), run.ReasonPaused, now) // the pause has taken it back, and may end next
	}
	for s.decideMissed(j, until, maxBurst, now) {
		if s.admitArrivals(j, now); s.out.Records() >= maxEffects {
			s.skipRest(j, until, run.ReasonEdited, now)
			return
		}
	}
	for due, ok := j.next(); ok && !due.After(until); due, ok = j.next() {
		j.st.Through = due
		s.decide(j, due, run.TriggerSchedule, now)
	}
	s.admitArrivals(j, now)
}

// skipRest skips the undecided due times up to until. The ledger contains their
// number, unless there is no schedule or there are more than maxWalk.
func (s *Shard) skipRest(j *shardJob, until time.Time, reason string, now time.Time) {
	if !until.After(j.st.Through) || j.def != nil && j.sched == nil {
		return
	}
	if until.Sub(j.st.Through) > jobstate.ClockTolerance {
		j.st.Clock.CaughtUp = now.UTC()
	}
	var rest []time.Time
	due, ok := j.next()
	for ; ok && !due.After(until) && len(rest) < maxWalk; due, ok = j.nextAfter(due) {
		if !j.st.Knows(run.NewID(j.st.Job, due, "")) {
			rest = append(rest, due)
		}
	}
	if j.sched == nil || ok && !due.After(until) {
		s.event(run.Event{
			Type: run.EventSkipped, Job: j.st.Job, Through: until,
			Due:    j.st.Through.Truncate(time.Second).Add(time.Second), // the earliest possible one
			Reason: reason, State: run.StateSkipped,
		}, now)
	} else {
		s.skipAll(j, rest, reason, now)
	}
	j.st.Through = until
}

// skipAll skips consecutive due times. Dependants must still see which of them are excluded.
func (s *Shard) skipAll(j *shardJob, dues []time.Time, reason string, now time.Time) {
	row, why := span{}, reason
	for _, due := range dues {
		if j.interrupts(row, due) {
			s.skip(j, row, why, now)
			row = span{}
		}
		if next := cmp.Or(j.except.Reason(due), reason); next != why && j.st.Links != nil {
			s.skip(j, row, why, now)
			row, why = span{}, next
		}
		row.add(due)
	}
	s.skip(j, row, why, now)
}

// forgetAfter is how long the state of a deleted job is kept after its last
// decided due time. It must be longer than the difference between clocks.
// Otherwise a host whose clock is behind could create the job again, and due
// times would run twice.
const forgetAfter = 5 * time.Minute

// over reports whether j is deleted and has no unfinished run and no dependant.
func (j *shardJob) over() bool {
	return j.def == nil && !j.unreadable && len(j.st.Active) == 0 && j.st.Links == nil && j.st.Lock == nil && j.st.Timers == nil && j.st.Drain == nil
}

// forgetAt returns the time at which the state of such a job is deleted.
func (j *shardJob) forgetAt() time.Time {
	return instant.Latest(j.st.Through, j.st.Clock.Reached).Add(forgetAfter)
}

// deleteJob recalls the staged runs of a deleted job. Its state is deleted
// forgetAfter after the last decision, when no run is unfinished.
func (s *Shard) deleteJob(j *shardJob, now time.Time) {
	s.write(j)
	if j.st.Version != "" {
		s.skipRest(j, now, run.ReasonDeleted, now)
	}
	s.skipInactive(j, now)
	s.skipCarried(j, now)
	s.cancelBackfills(j, now)
	if j.st.Through.After(now) {
		// If the job is created again, its new schedule may have earlier due times.
		s.reopen(j, now, now)
	}
	s.notify(j, s.notices(j).Deleted(now))
	old := j.sched
	j.undefine()
	s.noteRescheduled(j, old, now)
	s.link(j, now)
	if l := j.st.Links; l != nil {
		l.ForgetFuture(now)
	}
	j.st.Version, j.st.Paused, j.st.Starved, j.st.Roster = "", false, false, nil
	j.st.Holds = jobstate.Holds{}
	j.st.Watch, j.st.Owed, j.st.Stall = nil, nil, nil
	j.st.Timers = j.st.Timers.Deleted(now)
	if j.st.Timers != nil {
		j.st.Timers.JobDeleted = true
	}
	s.recallAll(j, run.ReasonDeleted, now)
	for _, id := range unfinished(j.st, func(a *jobstate.Active) bool { return a.Phase.InShard() }) {
		s.endUnstarted(j, j.st.Find(id), run.ReasonDeleted, now)
	}
	s.scheduleWake(j, now)
}

// skipInactive skips the runs of a deleted job that wait outside Active. A timer among them gets a dead
// letter. The requeue of one needs none, because its skip opens the first letter again.
func (s *Shard) skipInactive(j *shardJob, now time.Time) {
	for _, d := range j.st.Deferred {
		if d.Trigger == run.TriggerManual {
			s.keepDeletedTimer(j, d.Override, d.Due, now)
		}
		s.skipRun(j, d, run.ReasonDeleted, now)
	}
	j.st.Deferred = nil
	for i := 0; j.st.Links != nil && i < len(j.st.Links.Waiting); i++ {
		if w := &j.st.Links.Waiting[i]; w.Trigger == run.TriggerManual {
			s.keepDeletedTimer(j, w.Override, w.Due, now)
		}
	}
	s.skipAllWaiting(j, run.ReasonDeleted, func(*jobstate.Waiting) bool { return true }, now)
}

// refuse writes a dead letter for an invalid definition. The job keeps its last
// valid one.
func (s *Shard) refuse(in JobChanged, why string, now time.Time) {
	s.unreadable(Unreadable{Job: in.Name, Replayed: in.Replayed, Letter: run.DeadLetter{
		At: now.UTC(), By: s.cfg.By, Reason: run.ReasonInvalidJob + ": " + why, Key: []byte(in.Name),
	}})
}

// unreadable writes a dead letter for an unreadable record.
func (s *Shard) unreadable(in Unreadable) {
	if !in.Replayed {
		s.out.Dead = append(s.out.Dead, Dead{Letter: in.Letter})
	}
	if j := s.jobs[in.Job]; j != nil && j.def == nil {
		j.unreadable = true
	}
}
