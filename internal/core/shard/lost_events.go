package shard

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// A new owner needs the events after the saved states. Kafka deletes them if no scheduler runs for longer than their
// retention. The shard then does not guess what they said. As after a restore, it gives up all work that may have started.

// LostEvents describes the events that a new owner should replay and cannot.
type LostEvents struct {
	// Start is the first offset that is left.
	Start int64
	// OnlyReports says that the last owner has saved all its decisions when it stopped.
	OnlyReports bool
	// SavedAt is when it has last written the shard's record.
	SavedAt time.Time
}

// Loss is what lost events have cost.
type Loss struct {
	// Runs is the number of unfinished runs that were given up.
	Runs int
	// DueFrom is from when due times may have been decided, or zero. The shard's Gaps have that period.
	DueFrom time.Time
}

// LoseEvents follows EndReplay if events are lost. The next Step has its effects, and saves all states.
func (s *Shard) LoseEvents(lost LostEvents, now time.Time) (loss Loss) {
	s.store.BeginStep()
	// The lost decisions may have staged runs, and this clock may be behind that of the last owner.
	until := instant.Latest(now, lost.SavedAt).Add(s.store.Config.Lead + s.store.Config.BatchWindow).UTC()
	for _, name := range s.store.Names() {
		j := s.store.Job(name)
		loss.Runs += s.runs.GiveUpUnknown(j, lost.OnlyReports, now)
		if j.State.Links != nil { // signals are events too
			s.store.Write(j)
			j.State.Links.Resend()
		}
		if !lost.OnlyReports && j.State.Version != "" {
			loss.DueFrom = instant.Sooner(loss.DueFrom, instant.Earliest(j.State.Through, until))
			s.passOverUnknown(j, until, now)
		}
		s.store.CloseOpened()
	}
	if !loss.DueFrom.IsZero() {
		s.store.Gaps = s.store.Gaps.With(run.Gap{From: loss.DueFrom, To: until, Reason: run.ReasonEventsLost})
	}
	s.store.SaveAll(lost.Start)
	s.store.KeepEffects()
	return loss
}

// passOverUnknown counts the due times of j up to an instant as decided.
func (s *Shard) passOverUnknown(j *store.Job, until, now time.Time) {
	st := j.State
	s.backfills.CancelAll(j, run.ReasonEventsLost, now)
	s.store.Clock(j).NoteUnknown(until)
	st.Watch.NoteUnknown(func(u *jobstate.UnknownWork) {
		u.PassedFrom, u.PassedTo = cmp.Or(u.PassedFrom, st.Through.Add(jobstate.Tick).UTC()), until
	})
	st.Through = instant.Latest(st.Through, until)
	st.Fence = max(st.Fence, now.UnixMicro())
	st.Owed, st.Stall = nil, nil
	st.Links.Reset(now)
	s.store.MarkDirty(j)
	s.store.Close(j)
}
