package needs

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Evaluate answers a query. All due times up to q.Due must be decided. It returns the entry that
// decides the verdict; if the need is met, that is the one whose outputs count.
func (r Results) Evaluate(need job.Need, q *run.Query, times DueTimes) (Entry, run.Verdict) {
	if reason := times.Except.Reason(q.Due); q.Exact && reason != "" {
		return Entry{Due: q.Due, Result: run.ResultNotDue, Reason: reason}, run.VerdictNever
	}
	window := r.window(need.Match, q, times)
	if q.Chain != "" {
		if first := times.Next(q.From.Add(-1)); !first.IsZero() && !first.After(q.Due) && !window.covered(q, first) {
			return Entry{Result: run.ResultPending}, run.VerdictWait
		}
	}
	if len(window) == 0 {
		return Entry{Result: run.ResultNone}, run.VerdictWait
	}
	newest := window[len(window)-1]
	if q.Exact && newest.Result != run.ResultUnknown && (newest.Result == run.ResultNotDue || newest.last().Before(q.Due)) {
		return Entry{Due: q.Due, Result: run.ResultNotDue}, run.VerdictNever
	}
	window = slices.DeleteFunc(slices.Clone(window), func(e Entry) bool { return e.Result == run.ResultNotDue })
	switch {
	case len(window) == 0:
		return Entry{Result: run.ResultNone}, run.VerdictWait
	case need.Match == job.MatchAll:
		return window.all(need.Result())
	}
	return window[0], Verdict(need.Result(), window[0].Result)
}

// window returns the entries that a query is about. They begin with one that is due, if there is any.
func (r Results) window(match job.Match, q *run.Query, times DueTimes) Results {
	end := r.index(q.Due) + 1
	if end == 0 {
		return nil
	}
	begin := end - 1
	for begin > 0 && r[begin].Result == run.ResultNotDue {
		begin--
	}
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
		return !first.IsZero() && first.Before(r[i+1].Due)
	}
	return r[i].last().After(after)
}

// covered reports whether the backfill of the query's chain has reached every due time of the window
// from first on.
func (r Results) covered(q *run.Query, first time.Time) bool {
	return len(r) > 0 && !r[len(r)-1].last().Before(first) && !slices.ContainsFunc(r, func(e Entry) bool {
		return !e.last().Before(first) && e.Chain != q.Chain && e.Result != run.ResultNotDue
	})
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
	for _, fits := range []func(Entry) bool{func(e Entry) bool { return waits(e) && e.Failure != nil }, waits} {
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
	case job.OnFailure:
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
	status := run.NeedStatus{Job: upstream, Result: e.Result, Verdict: verdict, Reason: e.Reason}
	if e.Result != run.ResultUnknown && !e.last().After(due) {
		status.Due, status.Run = e.last(), e.Run
	}
	if verdict != run.VerdictMet {
		status.Failure = e.Failure
	}
	return status
}
