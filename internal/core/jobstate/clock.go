package jobstate

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Clock says which decided due times may be decided again, if the clock turns out to have been ahead.
// It only lists what is known not to have started, so whatever it forgets stays decided. Its slices are
// never changed in place, and a change needs the whole state to be written.
type Clock struct {
	// CaughtUp is when the job last had missed due times. A jump ahead looks like that.
	CaughtUp time.Time `json:"caught_up,omitzero"`
	// Unstarted has the periods that were decided around then, or by an edit, without a start.
	Unstarted []Period `json:"unstarted,omitempty"`

	// Reached is where Through was before it was moved back. Up to there, only the due times in Reopened are undecided.
	Reached  time.Time `json:"reached,omitzero"`
	Reopened []Period  `json:"reopened,omitempty"`
}

// Period is a time, with both ends, in which no due time of a job has started.
type Period struct {
	From time.Time `json:"from,omitzero"`
	To   time.Time `json:"to"`
	// At is when it was decided.
	At time.Time `json:"at"`
	// Skipped says that the ledger has skips for it. Otherwise the job had no due times in it, or did not exist.
	Skipped bool `json:"skipped,omitzero"`
}

// The bounds of Clock, which is part of the one record that holds a job's state. Beyond MaxUnstartedPeriods, the shortest
// period stays skipped. Beyond MaxReopenedPeriods, further runs wait for their time on their queue.
const (
	MaxUnstartedPeriods = 16
	MaxReopenedPeriods  = 200
)

const (
	// ClockTolerance is how far ahead a decision must be to prove that the clock was set back. It exceeds the longest lead.
	ClockTolerance = time.Minute
	// Tick is the distance between adjacent periods.
	Tick = time.Millisecond
	// keepUnstarted is how long a job must have run for its clock to count as right.
	keepUnstarted = 24 * time.Hour
)

// Contains reports whether an instant is in p.
func (p Period) Contains(t time.Time) bool { return run.Range{From: p.From, To: p.To}.Contains(t) }

func (p Period) length() time.Duration { return p.To.Sub(p.From) }

// IsZero reports whether there is nothing to write.
func (c Clock) IsZero() bool {
	return c.CaughtUp.IsZero() && c.Reached.IsZero() && len(c.Unstarted)+len(c.Reopened) == 0
}

// Rewound reports whether due times after Through may be decided already.
func (st *JobState) Rewound() bool { return st.Through.Before(st.Clock.Reached) }

// DecidedUntil returns up to when everything from a due time after Through on is decided already. It returns false if
// that due time is not.
func (c Clock) DecidedUntil(due time.Time) (until time.Time, decided bool) {
	if due.After(c.Reached) {
		return time.Time{}, false
	}
	until = c.Reached
	for _, p := range c.Reopened {
		if p.Contains(due) {
			return time.Time{}, false
		}
		if p.From.After(due) {
			until = instant.Earliest(until, p.From.Add(-Tick))
		}
	}
	return instant.Latest(until, due), true
}

// UndecidedUntil returns up to when, but not beyond a limit, everything from an instant after Through on is undecided.
// The result is before from if that is decided itself.
func (c Clock) UndecidedUntil(from, limit time.Time) time.Time {
	if from.After(c.Reached) {
		return limit
	}
	for _, p := range c.Reopened {
		if p.Contains(from) {
			return instant.Earliest(p.To, limit)
		}
	}
	return from.Add(-Tick)
}

// Adjacent reports whether no due time is between two periods.
type Adjacent func(earlier, later Period) bool

// withPeriod returns a copy of all that ends with p, joined with its neighbours.
func withPeriod(all []Period, p Period, adjacent Adjacent) (joined []Period) {
	for _, old := range all {
		switch {
		case adjacent(old, p):
			p.From = old.From
		case adjacent(p, old):
			p.To = old.To
		default:
			joined = append(joined, old)
		}
	}
	return append(joined, p)
}

func without(all []Period, unwanted func(Period) bool) (kept []Period) {
	for _, p := range all {
		if !unwanted(p) {
			kept = append(kept, p)
		}
	}
	return kept
}

// NoteUnstarted adds a period. If there are too many, it forgets the shortest of the others.
func (st *JobState) NoteUnstarted(p Period, adjacent Adjacent) {
	all := withPeriod(st.Clock.Unstarted, p, adjacent)
	if len(all) > MaxUnstartedPeriods {
		shortest := slices.MinFunc(all[:len(all)-1], func(a, b Period) int { return cmp.Compare(a.length(), b.length()) })
		all = without(all, func(p Period) bool { return p == shortest })
	}
	st.Clock.Unstarted = all
}

// ForgetUnstarted removes periods from Unstarted.
func (st *JobState) ForgetUnstarted(unwanted func(Period) bool) {
	st.Clock.Unstarted = without(st.Clock.Unstarted, unwanted)
}

// ForgetReopened lets periods count as decided again.
func (st *JobState) ForgetReopened(unwanted func(Period) bool) {
	st.Clock.Reopened = without(st.Clock.Reopened, unwanted)
}

// TidyClock forgets what can no longer matter. A clock that has been ahead for longer than it has jumped does not come back to its skips.
func (st *JobState) TidyClock() {
	st.ForgetUnstarted(func(p Period) bool {
		age := st.Through.Sub(p.At)
		mayComeBack := p.Skipped && age < p.length()
		return age > keepUnstarted && !mayComeBack
	})
	if st.Through.Sub(st.Clock.CaughtUp) > keepUnstarted {
		st.Clock.CaughtUp = time.Time{}
	}
	if st.Through.Sub(st.Clock.Reached) > ClockTolerance {
		st.Clock.Reached, st.Clock.Reopened = time.Time{}, nil
	}
}

// Rewind moves Through back to an instant, if it is later. What is decided stays so.
func (st *JobState) Rewind(to time.Time) {
	if !to.Before(st.Through) {
		return
	}
	c := &st.Clock
	st.ForgetReopened(func(p Period) bool { return !p.To.After(st.Through) })
	for i := range c.Reopened {
		c.Reopened[i].From = instant.Latest(c.Reopened[i].From, st.Through.Add(Tick))
	}
	c.Reached = instant.Latest(c.Reached, st.Through)
	st.Through = to.UTC()
	st.Floor = instant.Earliest(st.Floor, st.Through)
}

// CanReopen reports whether Reopened has room.
func (st *JobState) CanReopen() bool { return len(st.Clock.Reopened) < MaxReopenedPeriods }

// Reopen makes the due times of p undecided, and forgets that they were skipped. It needs CanReopen.
func (st *JobState) Reopen(p Period, adjacent Adjacent) {
	st.Rewind(p.From.Add(-Tick))
	st.Clock.Reopened = withPeriod(st.Clock.Reopened, p, adjacent)
	st.Recent = slices.DeleteFunc(st.Recent, func(r Summary) bool { return r.State == run.StateSkipped && p.Contains(r.Due) })
	if l := st.Links; l != nil {
		l.Lost = slices.DeleteFunc(slices.Clone(l.Lost), func(lost Lost) bool { return p.Contains(lost.First()) })
	}
}

// ForgetWrongTimes removes the times of a clock that was ahead from the job's health. They would hide its problems until then.
func (st *JobState) ForgetWrongTimes(now time.Time) {
	st.Owed, st.Stall = nil, nil
	limit(now, &st.Clock.CaughtUp)
	for i := range st.Recent {
		limit(now, &st.Recent[i].EndedAt)
	}
	for i := range st.Active {
		limit(now, &st.Active[i].Started)
	}
	for _, name := range st.Roster.Expected() {
		st.ChangeHost(name, func(h *Host) { limit(now, &h.Down, &h.LastSuccess, &h.Starved) })
	}
	if l := st.Links; l != nil {
		l.Passed, l.Postponed = Passed{}, Postponed{}
		l.Resend()
	}
	if st.Watch != nil {
		st.Watch.forgetWrongTimes(now)
	}
}

func (w *Watch) forgetWrongTimes(now time.Time) {
	limit(now, &w.Since, &w.Success, &w.ExpectFrom, &w.DoneByFrom, &w.NothingOwed, &w.FailingSince, &w.NotDone, &w.NoSuccess)
	for i := range w.Held {
		limit(now, &w.Held[i].At)
	}
	for i := range w.Stops {
		limit(now, &w.Stops[i].From, &w.Stops[i].To)
	}
	w.Skips, w.SkipsFrom = 0, time.Time{}
	w.Overdue = slices.DeleteFunc(w.Overdue, func(d Deadline) bool { return d.Until.After(now) })
	w.Excused = slices.DeleteFunc(w.Excused, func(r run.Range) bool { return r.From.After(now) })
	for i := range w.Excused {
		limit(now, &w.Excused[i].To)
	}
}

// limit moves the instants that are later than now back to it.
func limit(now time.Time, instants ...*time.Time) {
	for _, t := range instants {
		*t = instant.Earliest(*t, now.UTC())
	}
}

// forgetEarlyResults drops the runs that ran early once an earlier due time has ended. With the
// newest due times, they would go on deciding whether the job fails.
func (st *JobState) forgetEarlyResults(ended Summary) {
	horizon := st.Through.Add(ClockTolerance)
	if !st.Rewound() || ended.Due.After(horizon) {
		return
	}
	st.Recent = slices.DeleteFunc(st.Recent, func(r Summary) bool {
		preventsRepeat := r.Due.After(st.Clock.Reached) && r.ID == run.NewID(st.Job, r.Due, "")
		return r.Due.After(horizon) && !preventsRepeat
	})
	if w := st.Watch; w != nil && w.SuccessDue.After(horizon) {
		w.SuccessDue = ended.Due
		if !ended.Succeeded() {
			w.SuccessDue = ended.Due.Add(-Tick)
		}
	}
}

// RestoreTimes follows a clock that was behind. ForgetWrongTimes has then moved times to before first, the next due time
// by that clock, and deadlines would seem to have passed years ago. The due times are the closest that is still known.
func (st *JobState) RestoreTimes(first, now time.Time) {
	restore := func(t *time.Time, to time.Time) {
		moved := !t.IsZero() && t.Before(first)
		if moved && t.Before(to) {
			*t = instant.Earliest(to, now.UTC())
		}
	}
	for i := range st.Recent {
		restore(&st.Recent[i].EndedAt, st.Recent[i].Due)
	}
	if w := st.Watch; w != nil {
		restore(&w.Success, w.SuccessDue)
		for _, t := range []*time.Time{&w.Since, &w.ExpectFrom, &w.DoneByFrom} {
			restore(t, st.Clock.Reached)
		}
	}
}
