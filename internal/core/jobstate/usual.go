package jobstate

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// UsualWeeks limits the lists of Usual. The newest week is not over, so they cover at least five whole weeks.
const UsualWeeks = 6

const week = 7 * 24 * time.Hour

// Usual has the longest duration and the longest wait of a job's successes, for each of the last weeks in which it
// succeeded. They are in seconds, newest first. Recent is not enough for that: the last ten results of a job that polls
// cover minutes, and would never include its long nightly batch.
type Usual struct {
	// Week is when the newest week began.
	Week   time.Time `json:"week" clock:"limit"`
	Took   []int     `json:"took_s,omitempty" bound:"jobstate.UsualWeeks,job.MaxDuration/time.Second"`
	Waited []int     `json:"waited_s,omitempty" bound:"jobstate.UsualWeeks,job.MaxDuration/time.Second"`
	// Trusted limits the longest success for StuckAfter, once a run has succeeded that was stuck. That ended at TrustedAt.
	Trusted   time.Duration `json:"trusted_ms,omitzero"`
	TrustedAt time.Time     `json:"trusted_at,omitzero" clock:"limit"`
}

// LongestSuccess returns the longest success among the last results and in the last weeks, or zero if none is known.
func (st *JobState) LongestSuccess() time.Duration {
	took := longestOf(cmp.Or(st.Usual, &Usual{}).Took)
	for i := range st.Recent {
		if r := &st.Recent[i]; r.Succeeded() {
			took = max(took, r.Took)
		}
	}
	return took
}

// LongestWait is like LongestSuccess, for the time from a due time to the start of its successful attempt.
func (st *JobState) LongestWait() time.Duration {
	waited := longestOf(cmp.Or(st.Usual, &Usual{}).Waited)
	for i := range st.Recent {
		if r := &st.Recent[i]; r.Succeeded() && r.ID == run.NewID(st.Job, r.Due, "") {
			waited = max(waited, r.waited())
		}
	}
	return waited
}

// longestOf returns the highest of a list of seconds as a duration.
func longestOf(seconds []int) (longest time.Duration) {
	for _, s := range seconds {
		longest = max(longest, time.Duration(s)*time.Second)
	}
	return longest
}

// waited returns how long after its due time the last attempt of r started, apart from outages.
func (r *Summary) waited() time.Duration {
	return min(r.EndedAt.Sub(r.Due)-r.Took-r.Outage, job.MaxDuration)
}

// learnFrom adds the duration and the wait of a successful run to Usual. It first takes outages, suspensions and jumps
// of the clock out of them, and corrects sum accordingly. Otherwise one run that was caught up after a weekend would
// hide all hangs for five weeks.
func (st *JobState) learnFrom(a *Active, sum *Summary) {
	// A worker takes a jump of its own clock out of the duration, and that must not be done twice.
	if sum.Took-sum.EndedAt.Sub(a.RunningSince()) > a.Suspended/2 {
		sum.Took = max(sum.Took-a.Suspended, 0)
	}
	took := sum.Took
	if a.Running() {
		observed := min(max(sum.EndedAt.Sub(a.RunningSince()), 0), job.MaxDuration)
		// The shard does not know the real start after a takeover, or if it has corrected both reports in one step.
		knowsStart := a.Takeovers == 0 && observed > 0
		// The outcome has the times of the worker's clock, which may have been set while the command ran.
		includesJump := knowsStart && took-observed > ClockTolerance
		if includesJump {
			sum.Took = observed.Truncate(time.Millisecond)
		}
		took = cmp.Or(sum.Took, observed) // a worker need not report the duration
	}
	var waited time.Duration
	if !a.Trigger.Manual() && !a.IsChild() {
		from := instant.Latest(a.Due, instant.Latest(st.Continued, st.Clock.CaughtUp))
		waited = min(max(cmp.Or(a.Started, sum.EndedAt.Add(-sum.Took)).Sub(from), 0), job.MaxDuration)
		if outage := sum.waited() - waited; outage > admission.Grace {
			sum.Outage = outage.Truncate(time.Millisecond)
		}
	}
	if st.Usual == nil && max(took, waited) < time.Second { // most of a million jobs need no memory for this
		return
	}
	st.Usual = cmp.Or(st.Usual, &Usual{})
	st.trust(took, sum.EndedAt)
	st.Usual.add(took, waited, sum.EndedAt)
}

// add counts a success that ended at the given time. If the newest week is over, it begins another, and forgets the
// oldest beyond UsualWeeks.
func (u *Usual) add(took, waited time.Duration, at time.Time) {
	newWeek := at.Sub(u.Week) >= week
	if newWeek {
		u.Week = at.Truncate(time.Second).UTC()
	}
	with := func(seconds []int, d time.Duration) []int {
		if newWeek || len(seconds) == 0 {
			seconds = append([]int{0}, seconds[:min(len(seconds), UsualWeeks-1)]...)
		}
		seconds[0] = max(seconds[0], int(d/time.Second))
		return seconds
	}
	u.Took, u.Waited = with(u.Took, took), with(u.Waited, waited)
}

// RunningSince returns the start of a, moved forward by the time for which it was suspended. The time since then is how
// long the command has really run.
func (a *Active) RunningSince() time.Time { return a.Started.Add(a.Suspended) }

// WithoutSuspended returns t minus the time for which a was suspended, so that t can be compared with Started. If t is
// before the end of the last suspension, it is returned unchanged.
func (a *Active) WithoutSuspended(t time.Time) time.Time {
	if t.Before(a.SuspendedUntil) {
		return t
	}
	return t.Add(-a.Suspended)
}

// NoteSuspended adds a period in which the command of a could not run to Suspended. A part that was added before is not
// counted twice, because a new owner may learn of the same period again.
func (a *Active) NoteSuspended(from, to time.Time) {
	if !a.Running() || a.Started.After(from) {
		return
	}
	from = instant.Latest(from, a.SuspendedUntil)
	if to.After(from) {
		a.Suspended, a.SuspendedUntil = (a.Suspended + min(to.Sub(from), maxSuspended-a.Suspended)).Truncate(time.Millisecond), to.UTC()
	}
}

// maxSuspended limits Active.Suspended. It is high enough for a clock that started in 1970 and then jumped to the
// present.
const maxSuspended = 100 * 365 * 24 * time.Hour
