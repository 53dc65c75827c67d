package chain

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Package needs decides which due times a run needs and what their results mean, as it does for the shards.
// This file asks it with results from the ledger, in which the due times of the plan are pending.

// query is what a run will ask about one need.
type query struct {
	run.Query
	need job.Need
	// chained says that both runs were requested together, and so have the same due time.
	chained bool
}

func (p *planner) query(name string, due time.Time, need job.Need) *query {
	j, request := p.Graph.Job(name), p.requestedAt(name, due)
	q := &query{need: need, chained: request != nil && slices.Contains(request.Chain.Needs, need.Job)}
	q.Due, q.Previous, q.Exact = due, need.Job == name, j.Follows() == need.Job && p.isDue(name, due)
	if need.Match == job.MatchAll {
		q.After = p.dueTimes(name).Previous(due)
	} else if !q.Exact && !q.Previous {
		q.StandIn = p.dueTimes(name).LatestStandIn(due, p.waitsSince(name, due), p.Now.Add(cmp.Or(j.NeedsTimeout, job.DefaultNeedsTimeout)))
	}
	return q
}

// waitsSince returns when the run of a due time begins to wait, or zero if a backfill makes it.
func (p *planner) waitsSince(name string, due time.Time) time.Time {
	if l := p.States[name].Links; l != nil {
		for i := range l.Waiting {
			if w := &l.Waiting[i]; w.Due.Equal(due) && w.Trigger != run.TriggerBackfill {
				return w.Since
			}
		}
	}
	if p.Kind == Backfill || p.Kind == Repair && p.isDue(name, due) {
		return time.Time{}
	}
	return p.Now
}

// window returns the due times that q waits for, in order. planned are those of the need that will run.
func (p *planner) window(q *query, planned dueSet) needs.Results {
	window := p.history(q, planned).Window(q.need, &q.Query, p.dueTimes(q.need.Job))
	return slices.DeleteFunc(window, func(e needs.Entry) bool { return e.Result == run.ResultNone })
}

// needsOneOf reports whether a due time waits for one of these due times of a need.
func (p *planner) needsOneOf(name string, due time.Time, need job.Need, these dueSet) bool {
	return len(these) > 0 && slices.ContainsFunc(p.window(p.query(name, due, need), these), func(e needs.Entry) bool { return these[e.Due] })
}

// history returns the results of the upstream job, as far as q can reach.
func (p *planner) history(q *query, planned dueSet) (all needs.Results) {
	name, from := q.need.Job, cmp.Or(q.After, q.Due)
	add := func(due ...time.Time) {
		for _, at := range due {
			e := p.entry(name, at, planned)
			if !planned[at] && p.onlyRequestedAt(name, at) {
				e = needs.Entry{Due: at, Result: run.ResultUnknown}
			}
			all = append(all, e)
		}
	}
	switch {
	case q.chained, q.Exact && q.After.IsZero() && p.isDue(name, q.Due):
		add(q.Due)
		return all
	case q.Previous && !p.isDue(name, q.Due):
		return nil
	case q.Previous:
		from = from.Add(-1)
	}
	if at := p.latestDue(name, p.dueAtOrBefore(name, from), from, planned); !at.IsZero() {
		add(at)
	}
	if !q.After.IsZero() {
		add(p.allDue(name, q.After.Add(1), q.Due, planned)...)
	}
	for at := q.Due; len(all) > 0 && all[len(all)-1].Result == run.ResultSkipped && p.examined <= maxExamined; p.examined++ {
		if at = p.dueTimes(name).Next(at); at.IsZero() || at.After(instant.Earliest(q.StandIn, p.Now)) {
			break
		}
		all = append(all, p.standInEntry(name, at, planned))
	}
	return all
}

// onlyRequestedAt reports whether the only run of an instant was requested by itself. It meets no need,
// even if a later schedule has that instant.
func (f *Facts) onlyRequestedAt(name string, at time.Time) bool {
	r := f.resultOf(name, at).run
	_, scheduled := f.Ledger.Run(run.NewID(name, at, ""))
	return r != nil && r.Trigger == run.TriggerManual && !scheduled && f.requestedAt(name, at) == nil
}

// standInEntry is like entry. A skipped due time that is being run outside of a chain stays skipped
// until that ends, so no dependant waits for it as a stand-in.
func (p *planner) standInEntry(name string, due time.Time, planned dueSet) needs.Entry {
	if r := p.resultsOf(name).byDue[due]; r.told != nil && p.Result(name, due) == run.ResultSkipped && !planned[due] {
		return p.entryOf(name, due, *r.told)
	}
	return p.entry(name, due, planned)
}

// entry returns the result of a due time as its job will have it once the plan is sent.
func (p *planner) entry(name string, due time.Time, planned dueSet) needs.Entry {
	if planned[due] {
		return needs.Entry{Due: due, Result: run.ResultPending}
	}
	r := p.resultOf(name, due)
	if r.told != nil && r.run.Ended() {
		r = *r.told
	}
	return p.entryOf(name, due, r)
}

func (p *planner) entryOf(name string, due time.Time, r result) needs.Entry {
	e := needs.Entry{Due: due, Result: run.ResultPending}
	need := obstacle(r.run)
	switch r.state {
	case unknown:
		decided := cmp.Or(p.States[name].Through, p.Now)
		if !due.After(decided) && !p.unread(name, due) {
			e.Result = run.ResultUnknown
		}
	case Succeeded:
		e.Result, e.Outputs = run.ResultSucceeded, r.outputs
	case Failed:
		e.Result, e.Outputs = run.ResultFailed, r.outputs
	case Blocked:
		if !p.beingRepaired(need.Failure) {
			e.Blockage.Depth, e.Failure = 1, need.Failure
		}
	case NotNeeded:
		e.Result, e.Reason = run.ResultSkipped, run.ReasonUpstreamSucceeded
	case Lost, Skipped, Cancelled:
		e.Result, e.Reason, e.Failure = run.ResultSkipped, r.reason, need.Failure
		if r.reason == run.ReasonUpstreamSkipped {
			e.Cause = causeOfSkip(r.run)
		}
	case Waiting, Running, Paused:
	}
	return e
}

// beingRepaired reports whether a failure, which may be nil, is being run again.
func (f *Facts) beingRepaired(failure *run.Failure) bool {
	return failure != nil && f.resultOf(failure.Job, failure.Due.UTC()).state.in(Running, Waiting, Succeeded)
}

// outlook says whether one need of a run will be met.
type outlook struct {
	// unmet are the upstream due times that stand in the way, and why says what is wrong with the first.
	unmet []time.Time
	why   string
	// partial says that the window of match: all has due times with a result and others without.
	partial bool
	// skipped says that the latest due time of the window has not run, and not because of a failure.
	skipped bool
	// known says that the need is met by earlier results. outputs are those of the latest, and result is as in run.Known.
	known   bool
	result  run.Result
	outputs map[string]string
	// lastRun is the run that meets a need without due times.
	lastRun *ledger.Run
}

// agreesWith reports whether k says the same of a need as o does.
func (o *outlook) agreesWith(k *run.Known) bool {
	return k.Result == o.result && maps.Equal(k.Outputs, o.outputs)
}

// Values of outlook.why that a repair does not help.
const (
	noDueTimes = "which has no schedule and no earlier result"
	noResult   = "which has no known result"
	noOutput   = "which lacks an output"
)

func (p *planner) outlookOf(name string, due time.Time, need job.Need) outlook {
	planned := p.planned[need.Job]
	if p.Kind == Run && len(planned) > 0 {
		return outlook{}
	}
	own := p.resultOf(name, due)
	met := func(s run.NeedStatus) bool { return s.Job == need.Job && s.Verdict == run.VerdictMet }
	if own.state.in(Waiting, Blocked) && len(planned) == 0 && slices.ContainsFunc(own.run.Needs, met) {
		return outlook{} // the waiting run keeps what it has
	}
	q := p.query(name, due, need)
	window := p.window(q, planned)
	if len(window) == 0 && !q.Previous {
		return p.outlookOnRequest(q)
	}
	// A scheduled run does without the due times from before its need existed, and so does its repair.
	lenient := p.Kind == Run || own.state.in(Waiting, Blocked, Lost, Failed) || own.dropped()
	for len(window) > 0 && (q.Previous || lenient && len(window) > 1) {
		if window[0].Result != run.ResultUnknown || !window[0].Due.Before(p.resultsOf(need.Job).first) {
			break
		}
		window = window[1:]
	}
	return p.judge(q, window)
}

// judge returns the outlook of a query with this window.
func (p *planner) judge(q *query, window needs.Results) (o outlook) {
	name, unknowns, settled := q.need.Job, 0, true
	upstream := needs.Job{Repairs: func(run.Range) bool { return false }, ExpectedEnd: func(run.ID) run.Estimate { return run.Estimate{} }}
	for i, e := range window {
		if j := p.Graph.Job(name); j != nil && i == len(window)-1 { // only the latest gives its outputs
			upstream.Outputs, o.outputs = j.Outputs, maps.Clone(e.Outputs)
			maps.DeleteFunc(o.outputs, func(output, _ string) bool { return !slices.Contains(j.Outputs, output) })
		}
		switch o.skipped = e.Result == run.ResultSkipped && e.Failure == nil; {
		case p.Graph.Job(name) == nil, e.Result == run.ResultUnknown:
			o.unmet, o.why, unknowns = append(o.unmet, e.Due), cmp.Or(o.why, noResult), unknowns+1
		case upstream.Blocks(e, q.need, &run.Query{Due: q.Due, Previous: q.Previous}), p.skipIsForgotten(q, &e):
			state := p.resultOf(name, e.Due).state
			words := map[State]string{Succeeded: noOutput, Failed: "which failed", Blocked: "which is blocked"}
			o.unmet, o.why = append(o.unmet, e.Due), cmp.Or(o.why, words[state], "which was "+state.Words())
		case e.Succeeded():
			o.known, o.result = true, ""
		case q.need.On == job.OnAlways && e.Result != run.ResultPending && e.Blockage.Depth == 0:
			o.known, o.result = true, e.Result
		case !p.planned[name][e.Due]:
			settled = false
		case !p.isDue(name, e.Due):
			// A due time of an earlier schedule is requeued, and stays failed until that succeeds. If the request
			// said that the need is met, the upstream job would take the failure for a repetition of a success.
			settled = false
		}
	}
	o.known, o.partial = o.known && settled && o.why == "", unknowns > 0 && unknowns < len(window)
	return o
}

// skipIsForgotten reports whether the skip of e would end the run, but the upstream job no longer knows
// of it. A request brings only successes, so the run would wait until its timeout.
func (f *Facts) skipIsForgotten(q *query, e *needs.Entry) bool {
	l := f.States[q.need.Job].Links
	if l == nil || q.chained || e.Result != run.ResultSkipped || q.need.Result() != job.OnSuccess {
		return false
	}
	kept := l.Results.Find(e.Due)
	return kept == nil || kept.Result == run.ResultUnknown
}

// onlyOnRequest reports whether a job exists, and has neither due times nor timers.
func (f *Facts) onlyOnRequest(name string) bool {
	j := f.Graph.Job(name)
	return j != nil && j.Timers == nil && f.dueTimes(name).Schedule == nil
}

// outlookOnRequest returns the outlook of a need without due times. Its last run counts.
// The shard does not keep that result, so the request must bring it.
func (p *planner) outlookOnRequest(q *query) outlook {
	var last result
	for at, r := range p.resultsOf(q.need.Job).byDue {
		if !at.After(q.Due) && (last.run == nil || at.After(last.run.Due)) {
			last = r
		}
	}
	if p.onlyOnRequest(q.need.Job) && last.run != nil {
		if o := p.judge(q, needs.Results{p.entry(q.need.Job, last.run.Due.UTC(), nil)}); o.known {
			o.lastRun = last.run
			return o
		}
	}
	if p.onlyOnRequest(q.need.Job) && last.run == nil {
		if expired := p.expiredSuccess(q.need, q.Due); expired != nil {
			return outlook{known: true, lastRun: expired}
		}
	}
	return outlook{why: noDueTimes}
}

// expiredSuccess returns the last run of a dependency if it meets the need, and only the job's state still has it.
// The state lacks its outputs, so a job that declares some must run again.
func (p *planner) expiredSuccess(need job.Need, by time.Time) *ledger.Run {
	recent := p.States[need.Job].Recent
	wantsSuccess := need.Result() == job.OnSuccess || need.Result() == job.OnAlways
	if len(recent) == 0 || !wantsSuccess || len(p.Graph.Job(need.Job).Outputs) > 0 {
		return nil
	}
	last := slices.MaxFunc(recent, func(a, b jobstate.Summary) int { return cmp.Or(a.Due.Compare(b.Due), a.EndedAt.Compare(b.EndedAt)) })
	if !last.Succeeded() || last.Due.After(by) {
		return nil
	}
	return &ledger.Run{ID: last.ID, Job: need.Job, Due: last.Due, State: last.State}
}
