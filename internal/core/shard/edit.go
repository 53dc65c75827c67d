package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/runs"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// changeJob handles a new definition or the deletion of a job. The old
// definition still decides the due times up to now. The shard recalls the runs
// that it staged ahead, and the new definition decides about their due times.
func (s *Shard) changeJob(in JobChanged, now time.Time) {
	if in.Job == nil {
		s.removeJob(in, now)
		return
	}
	d, problems := s.store.Compile(in.Job)
	switch {
	case len(problems) > 0:
		s.refuse(in, problems[0].Message, now)
	case in.Replayed:
		s.replayJob(in, d, now)
	case s.store.WhyAside(in.Name) != run.ReasonUnreadableState:
		wasAside := s.store.IsAside(in.Name)
		s.store.EndAside(in.Name) // it has a new definition
		s.applyJob(in, d, now)
		if wasAside {
			s.runs.AskAgain(in.Name, now)
		}
	}
}

// applyJob handles a valid definition that no owner has handled.
func (s *Shard) applyJob(in JobChanged, d store.Definition, now time.Time) {
	j, version := s.store.JobOrNew(in.Name, now), in.Job.Version()
	s.due.followZoneData(j, now)
	changed, since := j.State.Version != version, s.due.appliesFrom(in.AppliedAt, now)
	before, created := runs.CaptureBeforeEdit(j), j.State.Version == ""
	if created {
		j.State.Create(in.Job, instant.Sooner(in.AppliedAt, now))
	}
	if changed {
		s.store.Write(j)
		since = s.due.includeAt(j, d, since, now)
		if !s.due.staysBehind(j, d, since) {
			s.due.leaveOld(j, since, catchesUpAfter(d, since, now), now)
		}
		j.State.Version = version
	}
	oldPause := s.store.Health(j).Pause()
	j.Define(d)
	s.store.Inherit(j)
	if changed && !created {
		keepPast(j, before.Definition)
	}
	if changed {
		s.due.noteRescheduled(j, before.Schedule, since)
		s.due.noteNewDueTimes(j, before.Definition, since)
		j.NoteZone()
	}
	if created {
		s.due.reopenForNewJob(j, since, now)
	}
	if before.Def == nil { // the job is new, or compaction has removed its last definition and perhaps a deletion after that
		s.store.Write(j)
		s.due.skipPassedOver(j, since, now)
	}
	s.runs.Link(j, now)
	s.store.Notify(j, s.store.Notices(j).Edited(before.Def, oldPause, now))
	if _, listed := s.unsettled[in.Name]; !s.store.Loaded && !listed && s.store.Notices(j).Unsettled() {
		s.unsettled[in.Name] = ""
	}
	if j.State.Stall != nil { // expected_duration is no part of the version
		s.store.Touch(j)
	}
	if j.Def.Timers != nil {
		s.timers.Open(j)
	}
	s.resumeHostsAndLocks(j, now)
	if changed {
		runs.ApplyNewNeeds(j, before)
		runs.ApplyNewDeadline(j, before.Def)
		s.due.publishTiming(j, instant.Earliest(since, j.State.Through), now) // a backlog gets the new calendars
		if j.Def.Paused {
			s.runs.RecallAll(j, run.ReasonPaused, now)
		}
		s.due.reconsiderStaged(j, now)
		s.runs.RecallOutdated(j, now)
		s.runs.ApplyNewRate(j, now)
		s.runs.Admit(j, now)
	}
	s.scheduleWake(j, now)
}

// resumeHostsAndLocks follows a new definition or a new owner.
func (s *Shard) resumeHostsAndLocks(j *store.Job, now time.Time) {
	if !j.Unreadable {
		s.runs.UpdateRoster(j, now)
	}
	s.locks.renewTickets(j, now)
	if hasHostsOrLocks(j) {
		s.store.Touch(j)
	}
}

// hasHostsOrLocks reports whether j, whose state may be packed, has hosts or tickets.
func hasHostsOrLocks(j *store.Job) bool {
	return j.Def != nil && j.Def.Each != "" || j.State != nil && j.State.HasHostsOrLocks()
}

// removeJob handles a tombstone. If it is replayed, the state already contains
// its consequences. Then removeJob only removes the definition.
func (s *Shard) removeJob(in JobChanged, now time.Time) {
	j := s.store.Job(in.Name)
	switch {
	case j == nil, s.store.IsAside(in.Name):
	case !in.Replayed:
		s.deleteJob(j, now)
	case j.State.Version == "" && len(j.State.Active) == 0 && j.State.Through.IsZero() && j.State.Links == nil && j.State.Timers == nil:
		s.store.Remove(j)
	default:
		j.Define(store.Definition{})
	}
}

// deleteJob recalls the staged runs of a deleted job. Its state is deleted
// later (Store.ForgetAt), when no run is unfinished.
func (s *Shard) deleteJob(j *store.Job, now time.Time) {
	s.store.Write(j)
	if j.State.Version != "" {
		s.due.skipRest(j, now, run.ReasonDeleted, now)
	}
	s.runs.SkipInactive(j, now)
	s.due.skipCarried(j, now)
	delete(s.due.awaitRoom, j.Name)
	s.backfills.CancelAll(j, run.ReasonDeleted, now)
	if j.State.Through.After(now) {
		// If the job is created again, its new schedule may have earlier due times.
		s.due.reopen(j, now, now)
	}
	s.store.Notify(j, s.store.Notices(j).Deleted(now))
	old := j.Schedule
	j.Define(store.Definition{})
	s.due.noteRescheduled(j, old, now)
	s.runs.Link(j, now)
	if l := j.State.Links; l != nil {
		l.ForgetFuture(now)
	}
	j.State.Delete(now)
	s.runs.RecallAll(j, run.ReasonDeleted, now)
	for _, id := range store.Unfinished(j.State, func(a *jobstate.Active) bool { return a.Phase.InShard() }) {
		s.runs.EndUnstarted(j, j.State.Find(id), run.ReasonDeleted, now)
	}
	s.scheduleWake(j, now)
}

// refuse writes a dead letter for an invalid definition. The job keeps its last
// valid one.
func (s *Shard) refuse(in JobChanged, why string, now time.Time) {
	s.unreadable(Unreadable{Job: in.Name, Replayed: in.Replayed, Letter: run.DeadLetter{
		At: now.UTC(), By: s.store.Config.By, Reason: run.ReasonInvalidJob + ": " + why, Key: []byte(in.Name),
	}})
}

// unreadable writes a dead letter for an unreadable record.
func (s *Shard) unreadable(in Unreadable) {
	if !in.Replayed {
		s.store.DeadLetter(store.Dead{Letter: in.Letter})
	}
	if j := s.store.Peek(in.Job); j != nil && j.Def == nil {
		j.Unreadable = true
	}
}
