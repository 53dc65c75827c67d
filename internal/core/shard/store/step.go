package store

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/dispatch"
)

// MaxEffects is the approximate maximum number of records of a Step. The next
// Step decides the rest, so the size of transactions is limited. Kafka takes about
// twice as long for the same records in transactions of 3,000.
const MaxEffects = dispatch.MaxUnrecorded

// BeginStep begins a Step without effects.
func (s Owner) BeginStep() {
	if s.keepsEffects {
		s.keepsEffects = false
		return
	}
	s.Out = Effects{}
	s.step++
}

// KeepEffects makes the changes since BeginStep part of the next Step.
func (s Owner) KeepEffects() { s.keepsEffects = true }

// StepNumber returns the number of this Step.
func (s *Store) StepNumber() int64 { return s.step }

// NoteRead records that the reports before an offset in events are handled.
func (s *Store) NoteRead(offset int64) { s.read = max(s.read, offset) }

// ReadUpTo returns the offset in events before which the reports are handled.
func (s *Store) ReadUpTo() int64 { return s.read }

// Full reports whether this Step has enough effects for one transaction.
func (s *Store) Full() bool { return s.Out.Records() >= MaxEffects }

// Touch records that this Step changes j. Its events must describe the change.
func (s *Store) Touch(j *Job) {
	if !j.touched {
		j.touched = true
		s.touched = append(s.touched, j)
	}
}

// Write is like Touch, for changes without an event. The transaction of this
// Step must contain the state of j.
func (s *Store) Write(j *Job) {
	s.Touch(j)
	j.whole = true
}

// WriteIf calls Write if the state of j has changed.
func (s *Store) WriteIf(j *Job, changed bool) {
	if changed {
		s.Write(j)
	}
}

// Touched returns the jobs that this Step has changed so far.
func (s Owner) Touched() []*Job { return s.touched }

// Touched reports whether this Step has changed j.
func (j *Job) Touched() bool { return j.touched }

// Written reports whether this Step writes the whole state of j.
func (j *Job) Written() bool { return j.whole }

// Forget deletes the state of j from the state topic, and from memory.
func (s Owner) Forget(j *Job) {
	s.Out.Forget = append(s.Out.Forget, j.Name)
	s.Remove(j)
}

// EndStep saves and packs the jobs that have changed, and returns the effects of the Step.
func (s Owner) EndStep(now time.Time) Effects {
	if len(s.touched) > 0 || s.read != s.point.read {
		s.point.changedAt, s.point.read = now, s.read
	}
	for _, j := range s.touched {
		j.touched = false
		forgotten := s.jobs[j.Name] != j
		switch {
		case forgotten, s.IsAside(j.Name):
		case j.whole, s.zoneNeedsWrite(j):
			s.writeState(j)
		default:
			s.MarkDirty(j)
			s.Close(j)
		}
		j.whole = false
	}
	s.touched = s.touched[:0]
	s.writeCheckpoint(now)
	s.CloseOpened()
	return s.Out
}
