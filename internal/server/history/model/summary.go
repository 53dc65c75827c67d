package model

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// StripRuns is the number of runs in a strip.
	StripRuns = 30
	// TailRuns is the number of runs of a job whose output is kept regardless
	// of their result.
	TailRuns = 20
)

// Summary is the condition of a job, derived from its rows. It
// does not depend on the order in which the rows were added.
type Summary struct {
	Strip                []StripRun // newest first
	Running, Queued      int64
	Ended, Skips         int64
	LastSuccess, LastEnd int64 // 0 if there is none
	Newest               int64 // 0 if there is none
	Oldest               int64 // 0 if there is none
	Stale                Staleness
	WaitsMayHaveChanged  bool
	// Marked has the runs that are marked as succeeded. It is nil until the job seems to fail.
	Marked map[run.ID]bool
	// Latest is the result that ended last, apart from successful repetitions. It is zero if it cannot matter.
	Latest jobstate.Summary
}

// Staleness says which values must be read from the rows again, because they
// cannot be derived from the change.
type Staleness struct{ Strip, LastSuccess, LastEnd bool }

// Failures counts the jobstate.FailuresInRow of the strip.
func (s *Summary) Failures() int {
	if !slices.ContainsFunc(s.Strip, func(r StripRun) bool { return r.State != run.StateSucceeded }) {
		return 0
	}
	results := make([]jobstate.Summary, 0, StripRuns+1)
	for _, r := range s.Strip {
		if s.Marked[r.ID] {
			r.State = run.StateSucceeded
		}
		// The strip is not in the order of the ends, so each success only counts for its due time.
		results = append(results, jobstate.Summary{Due: r.Due, State: r.State, Repeat: true})
	}
	if s.Latest.Succeeded() {
		results = append(results, s.Latest)
	}
	return len(jobstate.FailuresInRow(results))
}

// NoteResult updates latest.
func (s *Summary) NoteResult(c *Columns) {
	r := jobstate.Summary{State: c.State, EndedAt: Instant(c.Ended), Repeat: c.Trigger.Repeats()}
	if s.Marked[c.Key.ID()] {
		r.State = run.StateSucceeded
	}
	winsTie := r.EndedAt.Equal(s.Latest.EndedAt) && r.Succeeded()
	later := r.EndedAt.After(s.Latest.EndedAt) || winsTie
	if c.Ended != 0 && r.ShowsPresentState() && later {
		s.Latest = r
	}
}

// Change handles a changed run. before is nil for a new run, and after for a
// removed one.
func (s *Summary) Change(before, after *Columns) {
	if before != nil {
		s.Count(before, -1)
		s.Drop(before.Key)
	}
	if after != nil {
		s.Count(after, 1)
		s.insert(after)
	}
	s.LastEnd, s.Stale.LastEnd = latest(s.LastEnd, s.Stale.LastEnd, EndOf(before), EndOf(after))
	s.LastSuccess, s.Stale.LastSuccess = latest(s.LastSuccess, s.Stale.LastSuccess, SuccessOf(before), SuccessOf(after))
	if after != nil && !after.Trigger.Manual() {
		s.Newest = max(s.Newest, after.Due)
	}
}

// Count adds a run to the counts, or subtracts it if by is -1.
func (s *Summary) Count(c *Columns, by int64) {
	if c.Child { // it can only make its job late
		s.WaitsMayHaveChanged = s.WaitsMayHaveChanged || c.Waiting
		return
	}
	if c.Ended != 0 {
		s.Ended += by
	}
	if c.Running() {
		s.Running += by
	}
	if c.Waiting {
		s.Queued += by
		s.WaitsMayHaveChanged = true
	}
}

// Drop removes a run from the strip, and notes that an older one may have to
// replace it.
func (s *Summary) Drop(k Key) {
	id := k.ID()
	if i := slices.IndexFunc(s.Strip, func(r StripRun) bool { return r.ID == id }); i >= 0 {
		s.Stale.Strip = s.Stale.Strip || len(s.Strip) == StripRuns
		s.Strip = slices.Delete(s.Strip, i, i+1)
	}
}

// insert adds a run to the strip.
func (s *Summary) insert(c *Columns) {
	if !c.Begun {
		return
	}
	r := c.Strip()
	i, _ := slices.BinarySearchFunc(s.Strip, r, newestFirst)
	if i == StripRuns {
		return
	}
	if s.Stale.Strip && i == len(s.Strip) {
		return // read from the rows later
	}
	s.Strip = slices.Insert(s.Strip, i, r)
	if len(s.Strip) > StripRuns {
		s.Strip = s.Strip[:StripRuns]
	}
	if len(s.Strip) == StripRuns && s.Stale.Strip {
		// The dropped run was added again, so no older run is missing.
		s.Stale.Strip = false
	}
}

func newestFirst(a, b StripRun) int {
	if c := b.Due.Compare(a.Due); c != 0 {
		return c
	}
	return KeyOf(b.ID).Compare(KeyOf(a.ID))
}

// EndOf returns when a run succeeded or failed, or 0. c may be nil.
func EndOf(c *Columns) int64 {
	if c == nil || !c.Begun || ClassOf(c.State) == ClassSkipped || c.State == run.StateCancelled {
		return 0
	}
	return c.Ended
}

// SuccessOf returns when a run succeeded, or 0. c may be nil.
func SuccessOf(c *Columns) int64 {
	if c == nil || !c.Begun || c.State != run.StateSucceeded {
		return 0
	}
	return c.Ended
}

// latest updates the latest of several values after one of them changed. It
// returns false if the rows must be read.
func latest(known int64, stale bool, before, after int64) (int64, bool) {
	if before != 0 && before == known && after < before {
		return max(known, after), true
	}
	return max(known, after), stale
}

// KeepsOutput reports whether the output of a successful run is kept, given the strip of its job. host is that of a child.
func KeepsOutput(strip []StripRun, id run.ID, host string) bool {
	return slices.ContainsFunc(strip[:min(len(strip), TailRuns)], func(r StripRun) bool {
		isParent := host != "" && run.ChildID(r.ID, host) == id
		return r.ID == id || isParent
	})
}

// StripRun is a run in the strip of a job. Skipped runs are not shown, unless
// they had started.
type StripRun struct {
	ID       run.ID        `json:"run"`
	Due      time.Time     `json:"due"`
	State    run.State     `json:"state"`
	Duration time.Duration `json:"duration_ms,omitzero"` // of the last attempt, after it has ended
	Lateness time.Duration `json:"lateness_ms,omitzero"` // of the last attempt, after it has started
}
