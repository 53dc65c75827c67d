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

// Passed says up to which due time the job that a follower follows has skipped its own, and why. The follower skips
// those due times too, without asking about each.
type Passed struct {
	Through time.Time `json:"through"`
	Reason  string    `json:"reason" bound:"maxReason"`
}

// Links is the state of a job that has needs, outputs or dependants.
type Links struct {
	// Needs are the needs whose upstream jobs this job has subscribed to.
	Needs []job.Need `json:"needs,omitempty" bound:"job.MaxNeeds+1" reset:"keep" copy:"shared"`
	// Follows says that the job takes its due times from the first of Needs. Timing is that job's schedule, or nil
	// until it is known.
	Follows bool           `json:"follows,omitzero" reset:"keep"`
	Timing  *run.Inherited `json:"timing,omitzero" reset:"keep" clock:"keep" copy:"shared"`
	// Waiting contains the runs that wait for their needs or for their turn, by due time.
	Waiting []Waiting `json:"waiting,omitempty" reset:"clear" clock:"keep" bound:"maxWaiting()"`
	// RetryAt is when the job repeats its subscriptions and queries, or zero.
	RetryAt time.Time `json:"retry_at,omitzero" reset:"resend" clock:"resend"`

	Postponed Postponed `json:"postponed,omitzero" reset:"clear" clock:"clear" copy:"shared"`
	// Carried has the due times that were postponed when an edit replaced the schedule, in order, at most MaxCarried.
	// They are listed one by one, because the new schedule cannot compute them. It is immutable.
	Carried []time.Time `json:"carried,omitempty" bound:"jobstate.MaxCarried" reset:"clear" clock:"keep" copy:"shared"`
	// Passed says how far the job that this one follows is known to have skipped its due times.
	Passed Passed `json:"passed,omitzero" reset:"keep" clock:"clear"`
	// Lost has the due times that were skipped because of a need, sorted. It is replaced and never changed in place.
	Lost []Lost `json:"lost,omitempty" reset:"keep" clock:"keep" copy:"shared" bound:"maxWaiting()"`

	needs.Upstream `reset:"Upstream.Reset" clock:"keep"`
}

// Postponed contains the due times that stay undecided because too many runs of the job wait. Unlike
// those of an outage, they are not missed: they run if there is room within needs_timeout.
type Postponed struct {
	// Ranges has the periods with such due times. It is immutable. Until is the time up to which the shard has looked
	// for them.
	Ranges []run.Range `json:"ranges,omitempty" bound:"run.MaxRanges"`
	Until  time.Time   `json:"until"`
}

// MaxCarried bounds Links.Carried.
const MaxCarried = 2000

// MaxVia limits through how many jobs a schedule, a failure or an estimate is passed on to dependants.
const MaxVia = job.MaxFollowers

// MaxTold limits run.Failure.Told, the targets that are known to have been told of a failure. Any further targets also
// get the notices of the jobs that the failure blocks.
const MaxTold = 10

// Parked counts the runs that backfills have created and that are blocked. They do not count towards a backfill's limit
// of parallel runs.
func (l *Links) Parked() int {
	return l.CountWaiting(func(w *Waiting) bool { return w.MadeByBackfill() && w.Blocked() })
}

// Asked reports whether a job that depends on this one is still waiting for an answer.
func (l *Links) Asked() bool {
	return slices.ContainsFunc(l.Dependants, func(d needs.Dependant) bool { return len(d.Queries) > 0 })
}

// NotePassed records how far the followed job has skipped its due times, according to its answer a. reason is why the
// follower skips its own. If the followed job has missed them, they count as missed for the follower too.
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

// GivesWay reports whether w may be skipped to make room for a newer due time, when too many runs wait. Only a blocked
// run may. A follower must also have learned that the due time of w counts. Otherwise it could record a holiday of the
// followed job as lost, and its own dependants would lose runs because of that.
func (l *Links) GivesWay(w *Waiting) bool { return w.Blocked() && !l.Unconfirmed(w) }

// SortWaiting sorts the waiting runs by due time, because release 0.3 stored them unsorted. If a damaged record has the
// same ID twice, it keeps the first. l may be nil.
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

// Delayed yields the runs in Links.Waiting that can be reported as late, each also in the form of an Active. A blocked
// run is late from its due time, and one that waits for its turn from when its needs were met. Requested runs are left
// out.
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
