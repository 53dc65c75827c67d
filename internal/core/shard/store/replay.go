package store

import (
	"cmp"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Restore adds a job with its state from the state topic.
func (s Owner) Restore(st *jobstate.JobState) *Job {
	slices.SortFunc(st.Active, func(a, b jobstate.Active) int { return cmp.Compare(a.ID, b.ID) }) // version 1 did not sort them
	st.Links.SortWaiting()
	st.TidyZone()
	s.step, s.read = max(s.step, st.Step), max(s.read, st.Read)
	for i := range st.Active {
		s.Outage.AliveAt = instant.Latest(s.Outage.AliveAt, st.Active[i].Staged)
	}
	return s.Add(st)
}

// ReplayFrom returns the offset in events from which a new owner must replay.
func (s Owner) ReplayFrom() int64 { return s.point.from }

// Replay applies an event of an earlier owner, unless the state of its job contains it.
func (s *Store) Replay(ev *run.Event) {
	s.step, s.read = max(s.step, ev.Step), max(s.read, ev.Read)
	s.Outage.AliveAt = instant.Latest(s.Outage.AliveAt, ev.At)
	if j := s.Job(ev.Job); j == nil {
		s.point.noteStateless(ev.Job)
	} else if ev.Step > j.State.Step {
		j.State.Replay(ev)
		s.MarkDirty(j)
	}
}

// EndReplay ends a replay that began at an offset, and returns the jobs that it has changed.
func (s Owner) EndReplay(from int64) []*Job {
	s.point.from = from
	return s.point.dirty
}
