package jobstate

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Clock lets a job recover from a clock that was ahead. To the job, such a clock looks like an outage, and it skips the
// due times in between. Clock records the periods in which nothing started, so that their due times can be decided
// again once the clock is corrected. Package wallclock has the rules.
//
// Its slices are never changed in place. Events do not show a change, so the whole state must be written after one.
type Clock struct {
	// CaughtUp is when the job last handled due times that it had missed.
	CaughtUp time.Time `json:"caught_up,omitzero" reset:"keep" clock:"limit"`
	// Jump is set if a scheduler saw its clock jump ahead, and the due times were missed because of that.
	Jump Jump `json:"jump,omitzero" reset:"keep" clock:"clear"`
	// Unstarted has the periods in which no run started: their due times were missed, an edit passed over them, or the
	// job did not exist yet. A reset clears the list, because the lost records may have run those due times.
	Unstarted []Period `json:"unstarted,omitempty" bound:"jobstate.MaxUnstartedPeriods" reset:"clear" clock:"keep"`
	// Dropped covers the periods for which Unstarted had no room, in order. Their due times cannot be decided again,
	// and the user is told if a corrected clock would have needed that.
	Dropped []run.Range `json:"dropped,omitempty" bound:"jobstate.MaxDroppedRanges" reset:"clear" clock:"keep"`

	// Reached is the furthest that JobState.Through had come before a corrected clock moved it back, or zero. The due
	// times up to Reached have been decided once, and must not be decided again unless they are in Reopened.
	Reached time.Time `json:"reached,omitzero" reset:"keep" clock:"keep"`
	// Reopened has the periods before Reached whose due times are to be decided again.
	Reopened []Period `json:"reopened,omitempty" bound:"jobstate.MaxReopenedPeriods" reset:"keep" clock:"keep"`
}

// Jump says that a clock was set from one time to another.
type Jump struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// Period is a span of time, including both ends, in which no due time of a job has started.
type Period struct {
	From time.Time `json:"from,omitzero"`
	To   time.Time `json:"to"`
	// At is when the shard decided that nothing starts in the period.
	At time.Time `json:"at"`
	// Skipped says that events have reported its due times as skipped. Otherwise the job had no due times in it, or did
	// not exist.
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
	// MaxDroppedRanges only affects how exactly the user is told which due times were lost.
	MaxDroppedRanges = 16
)

const (
	// ClockTolerance is the smallest difference that counts as a jump of a clock. It is longer than any run is staged
	// ahead of its time.
	ClockTolerance = time.Minute
	// ClockSettles is for how long after a jump or an outage the job may still be skipping the missed due times. That
	// takes a while for a job with needs, which first asks its upstream jobs about each of them.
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

// Rewound reports whether a corrected clock has moved Through back, and the job has not caught up with Clock.Reached
// yet. Some due times after Through are then decided already.
func (st *JobState) Rewound() bool { return st.Through.Before(st.Clock.Reached) }

// DecidedUntil reports whether a due time after Through was decided before the clock was corrected. If so, until is the
// end of the stretch of decided time that contains it, so that the caller can pass over all of it.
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

// UndecidedUntil returns the end of the stretch of undecided time that begins at from, or limit if that is earlier.
// from must be after Through. If from itself is decided, the result is before from.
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

// UndecidedUpTo returns the periods between Through and until whose due times are not decided, in order. Each begins at
// a whole second, as due times do. There is exactly one period unless the job is Rewound.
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

// TidyClock removes the entries of Clock that are too old to matter. A period is forgotten after ClockTrusted, or after
// its own length if that is longer. A clock that is corrected later than that no longer comes back to a time within the
// period.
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
