package store

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// notesSkipsFor is how long after a catch-up the skips of a job are noted. Each costs a state record.
const notesSkipsFor = time.Hour

// Consecutive reports whether b is the due time after a.
func (j *Job) Consecutive(a, b time.Time) bool {
	next, ok := j.Schedule.Next(a)
	return ok && next.Equal(b)
}

// Adjacent is a jobstate.Adjacent. An earlier schedule may have had due times in between.
func (j *Job) Adjacent(earlier, later jobstate.Period) bool {
	sameSchedule := j.Schedule != nil && j.State.Rescheduled.Before(earlier.To)
	sameOccasion := earlier.Skipped && later.Skipped && later.At.Sub(earlier.At).Abs() < notesSkipsFor
	return sameSchedule && sameOccasion && j.Consecutive(earlier.To, later.From)
}

// NoteCatchUp precedes the decision about missed due times, from first on.
func (s *Store) NoteCatchUp(j *Job, first, now time.Time) {
	continues := now.Sub(j.State.Clock.CaughtUp).Abs() < admission.Grace
	if !continues {
		s.Write(j)
		j.State.Clock.CaughtUp = now.UTC()
		j.NoteNotDue(first.Add(-jobstate.Tick), now)
	}
}

// NoteNotDue notes that j had no undecided due time between Through and until.
func (j *Job) NoteNotDue(until, now time.Time) {
	p := jobstate.Period{To: until.UTC(), At: now.UTC()}
	if !j.State.Through.IsZero() {
		p.From = j.State.Through.Add(jobstate.Tick).UTC()
	}
	if j.State.Rewound() || j.HasRunIn(p, "") {
		p.To = j.State.Through.UTC() // an empty period still shows when the clock is back
	}
	j.State.NoteUnstarted(p, j.Adjacent)
}

// noteSkip notes the due times that ev skips, if a jump of the clock may be the cause.
func (s *Store) noteSkip(ev *run.Event, now time.Time) {
	skips := jobstate.EndsWithoutResult(ev) && ev.State == run.StateSkipped && ev.HostResults == nil
	chosen := run.Reason(ev.Reason).Is(run.ReasonSkipRequested, run.ReasonCancelled)
	if !skips || chosen || ev.Due.After(now) {
		return
	}
	j := s.Job(ev.Job)
	if j == nil || now.Sub(j.State.Clock.CaughtUp).Abs() > notesSkipsFor {
		return
	}
	p := jobstate.Period{From: ev.Due.UTC(), To: instant.Latest(ev.Due, ev.Through).UTC(), At: now.UTC(), Skipped: true}
	uncounted := ev.Run == "" && ev.Count == 0
	mayCoverEarlyRuns := uncounted && j.State.Rewound() && j.State.Clock.UndecidedUntil(p.From, p.To).Before(p.To)
	decidedAgain := ev.Type == run.EventEnded && ev.Reason == run.ReasonEdited
	if mayCoverEarlyRuns || decidedAgain || j.HasRunIn(p, ev.Run) {
		return
	}
	s.Write(j)
	j.State.NoteUnstarted(p, j.Adjacent)
}

// HasRunIn reports whether a due time in p has a run, apart from one. That happens if it was staged before an edit.
func (j *Job) HasRunIn(p jobstate.Period, except run.ID) bool {
	counts := func(id run.ID, due time.Time) bool {
		return id != except && p.Contains(due) && id == run.NewID(j.Name, due, "")
	}
	return j.Count(func(a *jobstate.Active) bool { return counts(a.ID, a.Due) }) > 0 ||
		slices.ContainsFunc(j.State.Recent, func(r jobstate.Summary) bool { return counts(r.ID, r.Due) }) ||
		slices.ContainsFunc(j.State.Deferred, func(d jobstate.Deferred) bool { return counts(d.ID, d.Due) }) ||
		j.State.Links.FirstWaiting(func(w *jobstate.Waiting) bool { return counts(w.ID, w.Due) }) != nil
}
