package ledger

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// setBack applies a clock_set_back event.
func (l *Ledger) setBack(e *run.Event) {
	h := l.history(e.Job)
	var kept []Skip
	for _, s := range h.skips {
		kept = append(kept, s.Without(e)...)
	}
	h.skips = kept
	for _, r := range h.runs {
		if r.ReopenedBy(e) {
			delete(l.runs, r.ID)
		}
		if e.Reason == run.ClockRanEarly && r.scheduledWithin(e) {
			r.noteEarly(e)
		}
		if e.Reason == run.ClockWasBehind && r.scheduledWithin(e) {
			r.noteOnTime(e)
		}
	}
	h.runs = slices.DeleteFunc(h.runs, func(r *Run) bool { return r.ReopenedBy(e) })
}

// ReopenedBy reports whether a clock_set_back event takes back some of the due times of s.
func (s *Skip) ReopenedBy(e *run.Event) bool {
	return e.Reason == run.ClockReopened && !s.Due.After(e.Through) && !s.Through.Before(e.Due)
}

// Without returns the parts of s that a clock_set_back event leaves skipped.
func (s *Skip) Without(e *run.Event) (parts []Skip) {
	if !s.ReopenedBy(e) {
		return []Skip{*s}
	}
	if s.Due.Before(e.Due) {
		parts = append(parts, s.part(s.Due, e.Due.Add(-time.Millisecond), e.Timing))
	}
	if s.Through.After(e.Through) {
		parts = append(parts, s.part(e.Through.Add(time.Millisecond), s.Through, e.Timing))
	}
	return parts
}

// part returns the due times of s from one instant through another. It has no count unless the timing is that of s.
func (s *Skip) part(from, through time.Time, timing *job.Timing) Skip {
	part := *s
	part.Due, part.Through, part.Count = from, through, 0
	dues := slices.DeleteFunc(s.dueTimes(timing), func(due time.Time) bool { return due.Before(from) || due.After(through) })
	if len(dues) > 0 {
		part.Due, part.Through, part.Count = dues[0].UTC(), dues[len(dues)-1].UTC(), len(dues)
	}
	return part
}

// dueTimes returns the due times of s, or nil if the timing does not give them.
func (s *Skip) dueTimes(timing *job.Timing) (dues []time.Time) {
	const mostInRow = 10_000
	if timing == nil || s.Count > mostInRow {
		return nil
	}
	times, _, err := job.NewCompiler().Inherit(&job.Job{}, *timing, nil)
	if err != nil || times == nil {
		return nil
	}
	for due, ok := times.Next(s.Due.Add(-time.Millisecond)); ok && !due.After(s.Through) && len(dues) <= s.Count; due, ok = times.Next(due) {
		dues = append(dues, due)
	}
	if len(dues) != s.Count {
		return nil
	}
	return dues
}

// ReopenedBy reports whether r is a skipped due time that a clock_set_back event takes back.
func (r *Run) ReopenedBy(e *run.Event) bool {
	return e.Reason == run.ClockReopened && r.State == run.StateSkipped && r.scheduledWithin(e)
}

func (r *Run) scheduledWithin(e *run.Event) bool {
	return !r.Trigger.Manual() && !r.IsChild() && run.Range{From: e.Due, To: e.Through}.Contains(r.Due)
}

func (r *Run) noteEarly(e *run.Event) {
	started := slices.ContainsFunc(r.Attempts, func(a Attempt) bool { return !a.StartedAt.IsZero() })
	if started && !r.RanEarly() {
		r.note(&run.Event{Type: e.Type, At: e.At, By: e.By})
	}
}

// noteOnTime takes back what a clock that was behind has said about r. A note from a later time is about another jump.
func (r *Run) noteOnTime(e *run.Event) {
	r.Notes = slices.DeleteFunc(slices.Clone(r.Notes), func(n Note) bool { return n.Type == e.Type && !n.At.After(e.Due) })
	if _, noted := r.lastClockNote(); !noted && r.startedBeforeRecall() {
		r.note(e)
	}
}

// RanEarly reports whether r has started before its due time, because a clock was ahead.
func (r *Run) RanEarly() bool {
	if n, noted := r.lastClockNote(); noted {
		return n.Reason != run.ClockWasBehind
	}
	return r.startedBeforeRecall()
}

func (r *Run) lastClockNote() (n Note, noted bool) {
	for _, n := range slices.Backward(r.Notes) {
		if n.Type == run.EventClockSetBack {
			return n, true
		}
	}
	return Note{}, false
}

// startedBeforeRecall reports whether a worker has started the staged run just after the clock was set back, before the recall reached it.
func (r *Run) startedBeforeRecall() bool {
	recalled := slices.ContainsFunc(r.Notes, func(n Note) bool { return n.Type == run.EventRecalling })
	a, _ := r.Last()
	return recalled && !a.StartedAt.IsZero() && r.Due.Sub(a.StartedAt) > time.Minute
}
