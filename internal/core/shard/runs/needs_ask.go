package runs

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// RetryEvery is how often a job repeats signals that the receiver could not keep.
const RetryEvery = time.Minute

// Link brings the subscriptions of j and its waiting runs in line with its definition, or with
// the lack of one.
func (rs *Runs) Link(j *store.Job, now time.Time) {
	if j.DeclaresLinks() {
		rs.store.OpenLinks(j, now)
	}
	l := j.State.Links
	if l == nil {
		return
	}
	var wanted []job.Need
	if j.Def != nil {
		if wanted = j.Def.Needs; j.Def.DependsOnPast {
			wanted = append(slices.Clone(wanted), job.Need{Job: j.Name})
		}
	}
	if slices.Equal(l.Needs, wanted) && l.Follows == j.Follows() {
		return
	}
	rs.store.Write(j)
	for _, old := range l.Needs {
		if !slices.ContainsFunc(wanted, func(n job.Need) bool { return n.Job == old.Job }) {
			rs.store.Signal(j, old.Job, run.Signal{Kind: run.SignalUnsubscribe}, now)
		}
	}
	if !j.Inherits() {
		l.Timing, l.Passed = nil, jobstate.Passed{}
		for i := range l.Waiting {
			l.Waiting[i].Confirmed = j.Follows() && !l.Unconfirmed(&l.Waiting[i])
		}
	}
	old := l.Needs
	l.Needs, l.Follows = wanted, j.Follows()
	for i := range l.Waiting {
		w := &l.Waiting[i]
		if b := j.State.FindBackfill(w.Backfill); b == nil || !b.Progress.IgnoreNeeds {
			ReviseNeeds(j, w, old)
		}
	}
	rs.Resend(j, now)
}

// Resend sends the subscriptions of j, and the queries of its waiting runs.
func (rs *Runs) Resend(j *store.Job, now time.Time) {
	l := j.State.Links
	rs.store.Write(j)
	rs.Subscribe(j, now)
	for i := range l.Waiting {
		rs.Query(j, &l.Waiting[i], now)
	}
	l.RetryAt = time.Time{}
	if l.Follows && l.Timing == nil || j.LacksCalendars() {
		l.RetryAt = now.Add(RetryEvery).UTC()
	}
}

// AskAgain has a job that was set aside repeat its subscriptions and queries. It has dropped the answers.
func (rs *Runs) AskAgain(name string, now time.Time) {
	j := rs.store.Job(name)
	if j == nil || j.State.Links == nil || len(j.State.Links.Needs) == 0 {
		return
	}
	j.State.Links.RetryAt = now.UTC()
	rs.store.Write(j)
}

// Subscribe sends the subscriptions of j. They also say which results it no longer wants.
func (rs *Runs) Subscribe(j *store.Job, now time.Time) {
	for i := 0; j.State.Links != nil && i < len(j.State.Links.Needs); i++ {
		need := j.State.Links.Needs[i]
		rs.store.Signal(j, need.Job, about(j, need, run.SignalSubscribe, nil), now)
	}
}

// about returns a signal about a need. asking is the run whose query it will have, or nil.
func about(j *store.Job, need job.Need, kind run.SignalKind, asking *jobstate.Waiting) run.Signal {
	l := j.State.Links
	next := cmp.Or(l.NextCarried(), j.DueTimes().Next(j.State.Through))
	// Other runs may have to repeat their queries.
	if w := l.FirstWaiting(func(w *jobstate.Waiting) bool {
		return w != asking && w.IndexOfUnmet(need.Job) >= 0 && (!l.RetryAt.IsZero() || !w.MadeByBackfill() && !w.Blocked())
	}); w != nil {
		next = instant.Sooner(next, w.Due) // a requested run is later than the due times that still wait for room
	}
	wants := run.Range{From: next, To: next}
	if need.Match == job.MatchAll && !next.IsZero() {
		wants.From = cmp.Or(coversAfter(j, next), next)
	}
	return run.Signal{Kind: kind, Need: need, Follows: l.Follows && need == l.Needs[0], Wants: wants}
}

// Query asks the upstream jobs about the unmet needs of w.
func (rs *Runs) Query(j *store.Job, w *jobstate.Waiting, now time.Time) {
	for _, need := range j.State.Links.Needs {
		i := w.IndexOfUnmet(need.Job)
		if i < 0 {
			continue
		}
		sig := about(j, need, run.SignalQuery, w)
		q := &run.Query{Run: w.ID, Due: w.Due, Until: w.Until, Previous: need.Job == j.Name}
		q.Known, q.KnownResult = w.Unmet[i].Known, w.Unmet[i].KnownResult
		followed := sig.Follows && !w.Confirmed
		q.Exact = followed && w.Trigger != run.TriggerManual && j.WasDue(w.Due)
		// After an outage, the job may still be asking about the due times of an earlier schedule. With a stand-in, all of them would run.
		inherited := followed && !w.Trigger.Manual()
		if need.Match == job.MatchAll {
			q.After = coversAfter(j, w.Due)
		} else if !q.Exact && !inherited {
			q.StandIn = latestStandIn(j, w)
		}
		NameChain(j, q, w, &w.Unmet[i])
		sig.Query = q
		rs.store.Signal(j, need.Job, sig, now)
	}
}

// latestStandIn returns up to when a due time of a need may stand in for one that w has missed.
func latestStandIn(j *store.Job, w *jobstate.Waiting) time.Time {
	if w.MadeByBackfill() {
		return j.DueTimes().LatestStandIn(w.Due, time.Time{}, w.Until)
	}
	return j.DueTimes().LatestStandIn(w.Due, w.Since, w.Until)
}

// NameChain lets q ask for the result of the chain in which w has that need, if there is one.
func NameChain(j *store.Job, q *run.Query, w *jobstate.Waiting, u *jobstate.Unmet) {
	l, b := j.State.Links, j.State.FindBackfill(w.Backfill)
	q.Repeat = w.Trigger == run.TriggerRequeue || b.Repairs()
	if q.Chain = b.ChainWith(u.Job); q.Chain != "" {
		q.From, q.At, q.Ahead = b.Progress.From, b.Progress.At, w.Due.After(b.Progress.Through)
	} else if u.Chain != "" {
		q.Chain, q.From, q.Ahead = u.Chain, w.Due, true
	} else if c := cmp.Or(l.ChainedRun(w.ID), l.ChainedAt(w.Due)); c != nil && w.Trigger.Manual() && !w.MadeByBackfill() && slices.Contains(c.Needs, u.Job) {
		q.Chain, q.At, q.Repeat = c.Entry.Chain, w.Due, w.Trigger != run.TriggerManual
	}
}

// coversAfter returns the instant after which a need with match: all covers due times for a run of j: its previous
// due time. Without calendars, it passes over holidays.
func coversAfter(j *store.Job, due time.Time) time.Time {
	previous := j.DueTimes().Previous(due)
	for j.LacksCalendars() && !previous.IsZero() {
		e := j.State.Links.Results.Find(previous)
		if e == nil || !mayBeHoliday(j, e) {
			break
		}
		previous = j.DueTimes().Previous(instant.Earliest(e.Due, previous))
	}
	return previous
}

// mayBeHoliday reports whether e is about holidays, or about a day of a backfill that may turn out to be one.
func mayBeHoliday(j *store.Job, e *needs.Entry) bool {
	w := j.State.Links.FindWaiting(e.Run)
	stillAsks := w != nil && w.MadeByBackfill() && w.IndexOfUnmet(j.Def.Follows()) >= 0
	return e.Result == run.ResultNotDue || stillAsks
}
