package shard

import (
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Restore adds a job's state from the state topic, or replaces an earlier one.
// The shard keeps st. All states must come before the first Step.
func (s *Shard) Restore(st *jobstate.JobState) {
	s.Discard(st.Job)
	if st.Version == "" {
		s.unsettled[st.Job] = ""
	}
	s.index(s.store.Restore(st))
	s.store.CloseOpened()
}

// Discard removes a state, because its record was deleted.
func (s *Shard) Discard(name string) {
	if j := s.store.Peek(name); j != nil {
		s.unindex(j)
		s.store.Remove(j)
	}
	delete(s.unsettled, name)
	if s.store.WhyAside(name) == run.ReasonUnreadableState {
		s.store.EndAside(name)
	}
}

// SetGaps tells a new shard of the gaps in its ledger. A new @at in one of them does not run.
func (s *Shard) SetGaps(gaps run.Gaps) { s.store.Gaps = gaps }

// Gaps returns the gaps in the ledger of the shard.
func (s *Shard) Gaps() run.Gaps { return s.store.Gaps }

// ReplayFrom returns the offset in events from which a new owner must replay.
func (s *Shard) ReplayFrom() int64 { return s.store.ReplayFrom() }

// Replay handles the next event of the log during a take-over, from ReplayFrom on. The states come before, and the
// first Step after. Reports can come in any order, but each must come before the first event whose Read includes it.
func (s *Shard) Replay(r run.Logged) { s.reports.replay(r) }

// EndReplay ends the replay. read is the offset up to which the last owner had
// read the events, according to the shard's record. The replay began at from.
// EndReplay returns the offset from which no owner has handled reports.
func (s *Shard) EndReplay(read, from int64) int64 {
	s.store.NoteRead(read)
	s.reports.endReplay()
	for _, j := range s.store.EndReplay(from) {
		s.index(j)
		s.store.Close(j)
	}
	s.store.CloseOpened()
	return s.store.ReadUpTo()
}

// replayJob handles a valid definition whose consequences are in the state already. It computes
// the version only if the state has none, because computing all would take a third of a load.
func (s *Shard) replayJob(in JobChanged, d store.Definition, now time.Time) {
	if s.store.IsAside(in.Name) {
		return
	}
	j := s.store.JobOrNew(in.Name, now)
	j.Define(d)
	s.store.Inherit(j)
	s.store.CheckZone(j)
	switch {
	case j.State.Version == "":
		s.unsettled[in.Name] = in.Job.Version()
	case s.store.Notices(j).Unsettled():
		s.unsettled[in.Name] = ""
	}
	s.scheduleWake(j, now)
}

// finishLoading ends the loading of definitions. From then on, the shard
// decides. A job that has a state but no definition was deleted, and compaction
// has removed its tombstone.
func (s *Shard) finishLoading(now time.Time) {
	s.store.Loaded, s.store.LoadedAt, s.store.Outage.ResumedAt = true, now, now
	s.store.Outage.SteadySince = now
	s.loadsAfterWait = false
	for name, j := range s.store.All() {
		if j.Def == nil {
			s.unsettled[name] = ""
		} else if _, listed := s.unsettled[name]; !listed && (j.DeclaresLinks() || hasHostsOrLocks(j) || j.State != nil && j.State.Links != nil) {
			s.unsettled[name] = ""
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.unsettled)) {
		j := s.store.Job(name)
		if j == nil || s.store.IsAside(name) {
			continue
		}
		switch {
		case j.Def == nil && !j.Unreadable && j.State.Version != "":
			s.deleteJob(j, now)
		case j.Def != nil && j.State.Version == "":
			// An earlier owner knew the job, but its state is lost. Past due
			// times may have run, so none of them runs now.
			s.store.Write(j)
			j.State.Through = instant.Latest(j.State.Through, now)
			j.State.Version = s.unsettled[name]
		}
		if n := s.store.Notices(j); n.Unsettled() {
			s.store.WriteIf(j, n.ExcusePassedOver())
			s.store.Touch(j)
			s.store.Notify(j, n.Edited(j.Def, n.Pause(), now))
		}
		if j.Def != nil {
			s.runs.Link(j, now)
		}
		if j.LacksCalendars() {
			s.runs.Resend(j, now)
		}
		s.resumeHostsAndLocks(j, now)
		if j.State.Links != nil {
			s.store.Touch(j) // to answer what has changed during the load
		}
		s.scheduleWake(j, now)
		s.store.CloseOpened()
	}
	clear(s.unsettled)
}
