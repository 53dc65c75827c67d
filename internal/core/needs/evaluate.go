package needs

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/past"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Evaluate answers a query. All due times up to q.Due must be decided. It returns the entry that
// decides the verdict; if the need is met, that is the one whose outputs count.
func (r Results) Evaluate(need job.Need, q *run.Query, times past.DueTimes) (Entry, run.Verdict) {
	if reason := times.Excludes(q.Due); q.Exact && reason != "" {
		return Entry{Due: q.Due, Result: run.ResultNotDue, Reason: reason}, run.VerdictNever
	}
	if q.Previous {
		return r.previous(q)
	}
	window := r.window(need.Match, q, times)
	if len(window) > 0 && q.Exact && !q.Known {
		switch newest := window[len(window)-1]; {
		case newest.Result == run.ResultNotDue && !newest.last().Before(q.Due):
			return newest, run.VerdictNever
		case newest.Result != run.ResultUnknown && newest.last().Before(q.Due),
			newest.Result == run.ResultSkipped && times.Known(q.Due) && !times.Has(q.Due): // it lies between two skips
			return Entry{Due: q.Due, Result: run.ResultNotDue}, run.VerdictNever
		}
	}
	window = r.counted(window, need, q, times)
	if need.Match == job.MatchAll {
		return window.all(need.Result())
	}
	return window[0], Verdict(need.Result(), window[0].Result)
}

// Window returns the entries from which Evaluate takes its verdict, in order and as they count for the query.
// If there is no due time, that is one with run.ResultNone.
func (r Results) Window(need job.Need, q *run.Query, times past.DueTimes) Results {
	if q.Previous {
		e, _ := r.previous(q)
		return Results{e}
	}
	return r.counted(r.window(need.Match, q, times), need, q, times)
}

// counted returns a copy of window without what was not due, and with a stand-in for what is superseded.
func (r Results) counted(window Results, need job.Need, q *run.Query, times past.DueTimes) Results {
	window = slices.DeleteFunc(slices.Clone(window), func(e Entry) bool { return e.Result == run.ResultNotDue })
	if len(window) == 0 {
		window = Results{{Result: run.ResultNone}}
	}
	on := need.Result()
	if need.Match != job.MatchAll && on == job.OnSuccess && window[0].superseded() {
		window[0] = r.standIn(window[0], q, times)
	}
	for i := range window {
		window[i] = window[i].seenBy(on, q)
	}
	return window
}

// seenBy returns e as it counts for a query.
func (e *Entry) seenBy(on job.On, q *run.Query) Entry {
	seen, heldUp := *e, e.Failure != nil && e.Blockage.Depth > 0
	forgotten := e.Result == run.ResultUnknown || e.Result == run.ResultNone
	knownSuccess := q.Known && q.KnownResult == ""
	switch {
	case q.Known && forgotten:
		seen = Entry{Result: cmp.Or(q.KnownResult, run.ResultSucceeded)}
	case knownSuccess && e.Result == run.ResultExpired,
		knownSuccess && e.Result == run.ResultFailed && e.Chain == "": // a repetition of a forgotten success
		seen = Entry{Result: run.ResultSucceeded}
	case on == job.OnAlways && heldUp && !e.Blockage.Busy,
		on == job.OnAnyFailure && (heldUp || e.Failure != nil && e.Result == run.ResultSkipped):
		seen.Result = run.ResultFailed
	}
	return seen
}

// previous answers the query of a job about its own previous due time. Its first one has none.
func (r Results) previous(q *run.Query) (Entry, run.Verdict) {
	i := r.counting(q.Due.Add(-1))
	if i >= len(r) || !r[i].Due.Before(q.Due) || r[i].Result == run.ResultNotDue {
		return Entry{Result: run.ResultNone}, run.VerdictMet
	}
	e := r[i].seenBy(job.OnSuccess, q)
	if e.Outputs = nil; e.Succeeded() {
		return e, run.VerdictMet
	}
	return e, run.VerdictWait
}

// superseded reports whether the job has left the work of e to its next due time: nobody decided
// against it, but the job could not get to it.
func (e *Entry) superseded() bool {
	return e.Result == run.ResultSkipped && Superseded(cmp.Or(e.Cause, e.Reason))
}

// Superseded reports whether a later due time may stand in for one that was skipped for this reason.
func Superseded(reason string) bool {
	return slices.Contains([]string{
		run.ReasonMissed, run.ReasonOverlap, run.ReasonReplaced, run.ReasonQueueFull, run.ReasonStartDeadline, run.ReasonNoWorker, run.ReasonNoLabel,
		run.ReasonDrained, run.ReasonHeld, run.ReasonHostsMissed, run.ReasonLock,
	}, reason)
}

// standIn returns the entry of the due time that does the work of a superseded one. It returns
// skipped itself if there is none up to q.StandIn.
func (r Results) standIn(skipped Entry, q *run.Query, times past.DueTimes) Entry {
	next := Entry{Due: times.Next(instant.Latest(r[len(r)-1].last(), q.Due)), Result: run.ResultPending}
	if i := r.firstStandIn(r.index(q.Due) + 1); i < len(r) {
		next = r[i]
	}
	if next.Due.IsZero() || next.Due.After(q.StandIn) {
		return skipped
	}
	return next
}

// firstStandIn returns the position of the first entry from i on that is due and not superseded.
func (r Results) firstStandIn(i int) int {
	for i < len(r) && (r[i].Result == run.ResultNotDue || r[i].superseded()) {
		i++
	}
	return i
}

// window returns the entries that a query is about. They begin with one that is due, if there is any.
func (r Results) window(match job.Match, q *run.Query, times past.DueTimes) Results {
	end := r.index(q.Due) + 1
	if end == 0 {
		return nil
	}
	begin := r.counting(q.Due)
	if match == job.MatchAll && !q.After.IsZero() {
		first := times.Next(q.After)
		for begin > 0 && r.reaches(begin-1, q.After, first) {
			begin--
		}
	}
	return r[begin:end]
}

// reaches reports whether entry i, which is not the last, has a due time after an instant. first is
// the first such due time of the current schedule.
func (r Results) reaches(i int, after, first time.Time) bool {
	if r[i].Result == run.ResultUnknown {
		// After a change from hourly to daily, the current schedule may have no due time among those that were forgotten.
		forgotOne := r[i].Through.After(after)
		schedulesOne := !first.IsZero() && first.Before(r[i+1].Due)
		return forgotOne || schedulesOne
	}
	return r[i].last().After(after)
}

// all returns the verdict on a window with match: all.
func (r Results) all(on job.On) (Entry, run.Verdict) {
	newest := r[len(r)-1]
	if i := slices.IndexFunc(r, func(e Entry) bool { return e.Result == run.ResultFailed }); i >= 0 && on != job.OnAlways {
		return r[i], Verdict(on, run.ResultFailed)
	}
	waits := func(e Entry) bool {
		return e.Result == run.ResultPending || e.Result == run.ResultUnknown || on == job.OnSuccess && e.Result == run.ResultSkipped
	}
	// Only a need for success is held up by a failure further up. For the others, it would hide an unknown result.
	failed := func(e Entry) bool { return on == job.OnSuccess && waits(e) && e.Failure != nil }
	blocked := func(e Entry) bool { return waits(e) && (e.Result != run.ResultPending || e.Blockage.Depth > 0) }
	for _, fits := range []func(Entry) bool{failed, blocked, waits} {
		if i := slices.IndexFunc(r, fits); i >= 0 {
			return r[i], run.VerdictWait
		}
	}
	return newest, Verdict(on, newest.Result)
}

// Verdict returns what the result of one due time means for a need; see the package's table.
func Verdict(on job.On, result run.Result) run.Verdict {
	var met, never []run.Result
	switch on {
	case job.OnSuccess:
		met, never = []run.Result{run.ResultSucceeded}, []run.Result{run.ResultSkipped}
	case job.OnFailure, job.OnAnyFailure:
		met, never = []run.Result{run.ResultFailed}, []run.Result{run.ResultSucceeded, run.ResultExpired, run.ResultSkipped}
	case job.OnAlways:
		met = []run.Result{run.ResultSucceeded, run.ResultExpired, run.ResultFailed, run.ResultSkipped}
	}
	switch {
	case slices.Contains(met, result):
		return run.VerdictMet
	case slices.Contains(never, result):
		return run.VerdictNever
	}
	return run.VerdictWait
}

// Status returns what a dependant that is due at an instant is told of e.
func (e *Entry) Status(upstream string, due time.Time, verdict run.Verdict) run.NeedStatus {
	status := run.NeedStatus{Job: upstream, Result: e.Result, Verdict: verdict, Reason: e.Reason, Cause: e.Cause, Missed: e.Missed}
	if e.Result != run.ResultUnknown && (!e.last().After(due) || e.Through.IsZero()) {
		status.Due, status.Run = e.last(), e.Run
	}
	if verdict != run.VerdictMet {
		status.Failure = e.Failure
	}
	return status
}
