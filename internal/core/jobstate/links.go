package jobstate

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Passed is a series of due times that a follower skips without asking about each.
type Passed struct {
	Through time.Time `json:"through"`
	Reason  string    `json:"reason" bound:"maxReason"`
}

// Links is the state of a job that has needs, outputs or dependants.
type Links struct {
	// Needs are those to which the job has subscribed. If Follows is set, it has the due times of
	// the first, and Timing is that job's schedule once it is known.
	Needs   []job.Need     `json:"needs,omitempty" bound:"job.MaxNeeds+1" reset:"keep" copy:"shared"`
	Follows bool           `json:"follows,omitzero" reset:"keep"`
	Timing  *run.Inherited `json:"timing,omitzero" reset:"keep" clock:"keep" copy:"shared"`
	// Waiting contains the runs that wait for their needs or for their turn, by due time.
	Waiting []Waiting `json:"waiting,omitempty" reset:"clear" clock:"keep" bound:"maxWaiting()"`
	// RetryAt is when the job repeats its subscriptions and queries, or zero.
	RetryAt time.Time `json:"retry_at,omitzero" reset:"resend" clock:"resend"`

	Postponed Postponed `json:"postponed,omitzero" reset:"clear" clock:"clear" copy:"shared"`
	// Carried has the postponed due times of an earlier schedule, in order, at most MaxCarried. It is immutable.
	Carried []time.Time `json:"carried,omitempty" bound:"jobstate.MaxCarried" reset:"clear" clock:"keep" copy:"shared"`
	// Passed says how far the job that this one follows is known to have skipped its due times.
	Passed Passed `json:"passed,omitzero" reset:"keep" clock:"clear"`
	// Lost is sorted by due time. It is replaced and never changed in place.
	Lost []Lost `json:"lost,omitempty" reset:"keep" clock:"keep" copy:"shared" bound:"maxWaiting()"`

	needs.Upstream `reset:"Upstream.Reset" clock:"keep"`
}

// Postponed contains the due times that stay undecided because too many runs of the job wait. Unlike
// those of an outage, they are not missed: they run if there is room within needs_timeout.
type Postponed struct {
	// Ranges is immutable. Until is how far the shard has looked.
	Ranges []run.Range `json:"ranges,omitempty" bound:"run.MaxRanges"`
	Until  time.Time   `json:"until"`
}

// MaxCarried bounds Links.Carried.
const MaxCarried = 2000

// MaxVia bounds how many jobs pass a timing, a failure or an estimate on.
const MaxVia = job.MaxFollowers

// MaxTold bounds run.Failure.Told. Further targets also get the notices of dependants.
const MaxTold = 10

// Parked counts the blocked runs that backfills have made. They take none of a backfill's parallel runs.
func (l *Links) Parked() int {
	return l.CountWaiting(func(w *Waiting) bool { return w.MadeByBackfill() && w.Blocked() })
}

// Asked reports whether a dependant has an open query.
func (l *Links) Asked() bool {
	return slices.ContainsFunc(l.Dependants, func(d needs.Dependant) bool { return len(d.Queries) > 0 })
}

// NotePassed takes the answer for which a follower skips a due time, and the reason for that.
func (l *Links) NotePassed(a *run.Answer, reason string) {
	if cmp.Or(a.Status.Cause, a.Status.Reason) == run.ReasonMissed {
		reason = run.ReasonMissed
	}
	if a.Through.After(l.Passed.Through) {
		l.Passed = Passed{a.Through, reason}
	}
}

// AwaitsFollowed reports whether w is a run of a follower, and the job that it follows has yet to say whether
// its due time counts.
func (l *Links) AwaitsFollowed(w *Waiting) bool {
	if !l.Follows || w.Confirmed || w.Trigger == run.TriggerManual {
		return false
	}
	i := w.IndexOfUnmet(l.Needs[0].Job)
	return i >= 0 && w.Unmet[i].Status == ""
}

// Unconfirmed is like AwaitsFollowed, but only for the runs that the schedule has made and no backfill has adopted.
func (l *Links) Unconfirmed(w *Waiting) bool {
	return !w.Trigger.Manual() && w.Backfill == "" && l.AwaitsFollowed(w)
}

// GivesWay reports whether a further due time may take the room of w. A follower first learns whether w counts.
// Otherwise it would record a holiday of the job that it follows as lost, and its own dependants would lose runs to that.
func (l *Links) GivesWay(w *Waiting) bool { return w.Blocked() && !l.Unconfirmed(w) }

// SortWaiting sorts the waiting runs, which release 0.3 did not. It keeps the first of those with the same
// ID, which only a damaged record has.
func (l *Links) SortWaiting() {
	if l == nil {
		return
	}
	slices.SortStableFunc(l.Waiting, func(a, b Waiting) int { return a.Due.Compare(b.Due) })
	seen := map[run.ID]bool{}
	l.Waiting = slices.DeleteFunc(l.Waiting, func(w Waiting) bool {
		duplicate := seen[w.ID]
		seen[w.ID] = true
		return duplicate
	})
}

// Resend makes the next owner repeat all subscriptions and queries, because signals may be lost.
func (l *Links) Resend() {
	if l != nil && len(l.Needs) > 0 {
		l.RetryAt = time.Unix(1, 0).UTC()
	}
}

// Delayed yields the waiting due times that can be late, each also as a run. One that is blocked counts
// from its due time, and one that waits for its turn from when its needs were met.
func (st *JobState) Delayed(yield func(*Waiting, *Active) bool) {
	l := st.Links
	for i := 0; l != nil && i < len(l.Waiting); i++ {
		w := &l.Waiting[i]
		if w.Trigger.Manual() || w.Met.IsZero() && !w.Blocked() {
			continue
		}
		a := (&Deferred{ID: w.ID, Due: w.Due, Trigger: w.Trigger, Late: w.Late}).AsActive()
		a.NotBefore = instant.Latest(w.Due, w.Met)
		switch {
		case w.Blocked():
			a.Reason = run.ReasonNeeds
		case st.FindBackfill(w.Backfill).Paused():
			a.Reason = run.ReasonBackfillPaused
		}
		if !yield(w, a) {
			return
		}
	}
}

// NextCarried returns the first of the carried due times, or zero. l may be nil.
func (l *Links) NextCarried() time.Time {
	if l == nil || len(l.Carried) == 0 {
		return time.Time{}
	}
	return l.Carried[0]
}
