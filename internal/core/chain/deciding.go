package chain

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// The result of a due time depends on the order in which its runs have begun and ended. This file
// repeats that order from the log, and asks package needs at each step, as the shard did.

// course says where in the log a run has begun, ended and been marked as succeeded. Zero means never.
type course struct {
	begun, ended, marked int
	role                 needs.Role
	backfill             string
}

// noteCourse notes the next event about a run. A run begins again when a chain adopts it.
func (f *Facts) noteCourse(e *run.Event) {
	f.folded++
	c := f.courses[e.Run]
	if e.Trigger != "" || e.Type == run.EventSkipped {
		role := f.originOf(e.Job, e.Trigger, e.Backfill, e.OtherParams).Role()
		adopted := e.Backfill != c.backfill && role >= needs.Decides
		if c.begun == 0 || adopted {
			c.begun, c.role, c.backfill = f.folded, max(c.role, role), e.Backfill
		}
	}
	_, final := e.Final()
	switch {
	case e.Type == run.EventMarked:
		c.marked = f.folded
	case final, e.Type == run.EventSkipped:
		c.ended = f.folded
	}
	f.courses[e.Run] = c
}

// originOf returns the origin of a run. Releases up to 0.7 have not recorded otherParams.
func (f *Facts) originOf(name string, trigger run.Trigger, backfill string, otherParams bool) needs.Origin {
	p := f.Backfills[backfill].Progress
	backfillHasOthers := p != nil && !f.counts(name, p.Chain, p.Params)
	return needs.Origin{
		Trigger: trigger, Backfill: p, OtherParams: otherParams || backfillHasOthers,
		DependsOnPast: cmp.Or(f.Graph.Job(name), &job.Job{}).DependsOnPast,
	}
}

// step is the beginning, the end or the mark of a run.
type step struct {
	needs.Standing
	at int
	of *result
}

// stepsOf returns the steps of a run. isDue says that its instant has a scheduled run or a backfill.
func (f *Facts) stepsOf(r *result, isDue bool) []step {
	c, id := f.courses[r.run.ID], r.run.ID
	switch {
	case c.begun == 0: // its first events are older than the facts
		c.role = needs.Repairs
	case c.role == needs.Unrelated && !isDue: // a requested run has an instant of its own
		c.role = needs.Decides
	}
	steps := []step{{needs.Standing{Run: id, Role: c.role, Result: run.ResultPending}, c.begun, r}}
	if r.run.Ended() {
		unmarked := *r.run
		unmarked.Marked = nil
		steps = append(steps, step{needs.Standing{Run: id, Role: c.role, Result: stateOf(&unmarked).result()}, c.ended, r})
	}
	if r.run.Marked != nil {
		steps = append(steps, step{needs.Standing{Run: id, Role: needs.Repairs, Result: run.ResultSucceeded}, c.marked, r})
	}
	return steps
}

// deciding returns the run that gives the result of its due time, or nil if none does.
func (f *Facts) deciding(runs []result) *result {
	isDue := slices.ContainsFunc(runs, func(r result) bool { return !r.run.Trigger.Manual() || r.run.Backfill != "" })
	var steps []step
	for i := range runs {
		steps = append(steps, f.stepsOf(&runs[i], isDue)...)
	}
	slices.SortStableFunc(steps, func(a, b step) int { return cmp.Compare(a.at, b.at) })
	var last step
	for _, s := range steps {
		if s.Overrules(last.Standing) {
			last = s
		}
	}
	return last.of
}

// result returns what a state means for dependants.
func (s State) result() run.Result {
	switch s {
	case Succeeded:
		return run.ResultSucceeded
	case Failed:
		return run.ResultFailed
	case Lost, Skipped, Cancelled, NotNeeded:
		return run.ResultSkipped
	case Waiting, Running, Paused, Blocked:
		return run.ResultPending
	case unknown:
	}
	return run.ResultUnknown
}

// Result returns the result of a due time as its job tells it to dependants now, according to the ledger.
func (f *Facts) Result(name string, due time.Time) run.Result {
	rs := f.resultsOf(name)
	r, known := rs.byDue[due]
	if span := rs.spanAt(due); !known && span != nil {
		r = resultOfSpan(span)
	}
	return cmp.Or(r.told, &r).state.result()
}
