package ledger

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// setBack applies a clock_set_back event.
func (l *Ledger) setBack(e *run.Event) {
	h := l.history(e.Job)
	h.skips = slices.DeleteFunc(h.skips, func(s Skip) bool { return s.ReopenedBy(e) })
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

// ReopenedBy reports whether a clock_set_back event takes s back.
func (s *Skip) ReopenedBy(e *run.Event) bool {
	return e.Reason == run.ClockReopened && !s.Due.Before(e.Due) && !s.Through.After(e.Through)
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
