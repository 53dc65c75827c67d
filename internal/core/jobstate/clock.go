package jobstate

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Clock says which decided due times may be decided again if the clock turns out to have been ahead. Package
// wallclock has the rule. Its slices are never changed in place, and a change needs the whole state to be written.
type Clock struct {
	// CaughtUp is when the job last had missed due times. Jump is set if a scheduler has seen its clock cause that.
	CaughtUp time.Time `json:"caught_up,omitzero" reset:"keep" clock:"limit"`
	Jump     Jump      `json:"jump,omitzero" reset:"keep" clock:"clear"`
	// Unstarted has the periods that were passed over then, by an edit, or before the job was created. Lost
	// records may have reopened them.
	Unstarted []Period `json:"unstarted,omitempty" bound:"jobstate.MaxUnstartedPeriods" reset:"clear" clock:"keep"`
	// Dropped covers the periods for which there was no room, in order. They cannot be reopened, and the user is told if that matters.
	Dropped []run.Range `json:"dropped,omitempty" bound:"jobstate.MaxDroppedRanges" reset:"clear" clock:"keep"`

	// Reached is where Through was before it was moved back. Up to there, only the due times in Reopened are undecided.
	Reached  time.Time `json:"reached,omitzero" reset:"keep" clock:"keep"`
	Reopened []Period  `json:"reopened,omitempty" bound:"jobstate.MaxReopenedPeriods" reset:"keep" clock:"keep"`
}

// Jump says that a clock was set from one time to another.
type Jump struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// Period is a time, with both ends, in which no due time of a job has started.
type Period struct {
	From time.Time `json:"from,omitzero"`
	To   time.Time `json:"to"`
	// At is when it was decided.
	At time.Time `json:"at"`
	// Skipped says that the ledger has skips for it. Otherwise the job had no due times in it, or did not exist.
	Skipped bool  `json:"skipped,omitzero"`
	Cause   Cause `json:"cause,omitempty" bound:"word"`
}

// Cause says why nothing has started in a Period.
type Cause string

// The causes. Release 0.9 does not tell them apart, and its periods count as CauseOther.
const (
	CauseMissed     Cause = "missed"
	CauseTimedPause Cause = "timed_pause"
	// CauseNotApplied is the time before the job was created. Releases up to 0.10 write CauseMissed for it.
	CauseNotApplied Cause = "not_applied"
	// CauseOther is a pause without an end, or a loss of events.
	CauseOther Cause = ""
)

// The bounds of Clock, which is part of the one record that holds a job's state. Beyond MaxUnstartedPeriods, the shortest
// period stays skipped. Beyond MaxReopenedPeriods, further runs wait for their time on their queue. Release 0.9 refuses more of either.
const (
	MaxUnstartedPeriods = 16
	MaxReopenedPeriods  = 200
	// MaxDroppedRanges only affects how exactly the user is told.
	MaxDroppedRanges = 16
)

const (
	// ClockTolerance is the smallest jump of a clock that counts. It exceeds the longest lead.
	ClockTolerance = time.Minute
	// ClockSettles is how long after a jump or an outage its due times may still be skipped. A dependant asks about each first.
	ClockSettles = time.Hour
	// ClockTrusted is how long a clock must have run to count as right.
	ClockTrusted = 24 * time.Hour
	// Tick is the distance between adjacent periods.
	Tick = time.Millisecond
)

// Range returns the time of p.
func (p Period) Range() run.Range { return run.Range{From: p.From, To: p.To} }

// Contains reports whether an instant is in p.
func (p Period) Contains(t time.Time) bool { return p.Range().Contains(t) }

// Length returns how long p is.
func (p Period) Length() time.Duration { return p.To.Sub(p.From) }

// IsZero reports whether there is nothing to write.
func (c Clock) IsZero() bool {
	return c.CaughtUp.IsZero() && c.Jump.To.IsZero() && c.Reached.IsZero() && len(c.Unstarted)+len(c.Dropped)+len(c.Reopened) == 0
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

// UndecidedUpTo returns the periods after Through and up to an instant whose due times are not decided, in order.
// Each begins at its earliest possible due time. There is one, unless the job is Rewound.
func (st *JobState) UndecidedUpTo(until time.Time) (all []run.Range) {
	add := func(after, to time.Time) {
		from := instant.Latest(after, st.Through).Truncate(time.Second).Add(time.Second)
		to = instant.Earliest(to, until)
		if !to.Before(from) || !st.Rewound() {
			all = append(all, run.Range{From: from, To: to})
		}
	}
	for i := 0; st.Rewound() && i < len(st.Clock.Reopened); i++ {
		add(st.Clock.Reopened[i].From.Add(-Tick), st.Clock.Reopened[i].To)
	}
	add(st.Clock.Reached, until)
	slices.SortFunc(all, func(a, b run.Range) int { return a.From.Compare(b.From) })
	return all
}

// ForgetUnstarted removes periods from Unstarted.
func (st *JobState) ForgetUnstarted(unwanted func(Period) bool) {
	if slices.ContainsFunc(st.Clock.Unstarted, unwanted) {
		st.Clock.Unstarted = slices.DeleteFunc(slices.Clone(st.Clock.Unstarted), unwanted)
	}
}

// TidyClock forgets what can no longer matter. A clock that has been ahead for longer than it has jumped does not come back to its skips.
func (st *JobState) TidyClock() {
	c := &st.Clock
	justNoted := slices.ContainsFunc(c.Unstarted, func(p Period) bool { return st.Through.Sub(p.At) < ClockSettles })
	if !justNoted { // or a jump ahead would make all earlier periods look old
		st.ForgetUnstarted(func(p Period) bool { return st.Through.Sub(p.At) > max(ClockTrusted, p.Length()) })
	}
	if len(c.Unstarted) == 0 {
		c.Dropped = nil
	}
	if st.Through.Sub(c.CaughtUp) > ClockTrusted {
		c.CaughtUp = time.Time{}
	}
	if st.Through.Sub(c.Jump.To) > ClockTrusted {
		c.Jump = Jump{}
	}
	if st.Through.Sub(c.Reached) > ClockTolerance {
		c.Reached, c.Reopened = time.Time{}, nil
	}
}
