package chain

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/advice"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// repairer finds the due times of a repair.
type repairer struct {
	*planner
	members []string
	wanted  map[string]dueSet
}

// repair plans the due times of the first jobs and of those downstream that failed, were lost or were dropped,
// and the failed or skipped ones that these need.
func (p *planner) repair() error {
	r := repairer{p, p.Members(p.Graph), map[string]dueSet{}}
	above := upstream(p.Graph, p.Jobs)
	all := slices.DeleteFunc(ordered(p.Graph, slices.Concat(r.members, above)), p.hidden)
	for _, name := range all {
		r.wanted[name] = dueSet{}
	}
	if slices.ContainsFunc(r.members, p.hidden) {
		p.warn("the downstream jobs outside of your scope are left out")
	}
	for _, name := range r.members {
		for _, due := range p.troubled(name, p.From) {
			if r.isCause(name, due) {
				r.want(name, due, slices.Contains(above, name))
			}
		}
	}
	for _, name := range all {
		var others []time.Time
		for _, due := range p.troubled(name, p.From) {
			switch state := p.resultOf(name, due).state; {
			case state != Failed && p.needsPlanned(name, due):
				r.wanted[name][due] = true
			case state == Lost && !r.wanted[name][due] && slices.Contains(r.members, name) && !p.first(name) && !p.isHandler(name):
				others = append(others, due)
			}
		}
		for due, was := range p.resultsOf(name).byDue { // their events need not say yet that they are blocked
			if was.run.AwaitsNeeds() && p.resultOf(name, due).state == Waiting && !p.standsAlone(name, due) && p.needsPlanned(name, due) {
				r.wanted[name][due] = true
			}
		}
		if len(others) > 0 {
			p.warn("%s was skipped for another reason and is left out%s", p.describe(name, others), p.advise(repairOf(name), name, others[0], "runs the skipped due time"))
		}
		r.wantDropped(name)
		r.excludePaused(name)
		if err := r.addParts(name); err != nil {
			return err
		}
		r.warnOfPaused(name)
	}
	r.warnOfRequested()
	r.warnOfTheRest()
	p.Basis = p.basis()
	return nil
}

// troubled returns the due times of a job since an instant that failed, are blocked or were lost, in order.
func (f *Facts) troubled(name string, since time.Time) []time.Time {
	return f.dueWith(name, since, func(r result) bool { return r.state.in(Failed, Blocked, Lost) })
}

// dueWith returns the due times of a job since an instant whose results fit, in order.
func (f *Facts) dueWith(name string, since time.Time, fits func(result) bool) []time.Time {
	rs := f.resultsOf(name)
	all := setOf(slices.Collect(maps.Keys(rs.byDue)))
	for _, span := range rs.spans {
		if fits(resultOfSpan(span)) {
			maps.Copy(all, setOf(f.between(name, instant.Latest(span.Due, since), span.Through)))
		}
	}
	maps.DeleteFunc(all, func(due time.Time, _ bool) bool {
		return due.Before(since) || !fits(f.resultOf(name, due)) || f.standsAlone(name, due)
	})
	return all.sorted()
}

// wantDropped adds the due times that a member with needs has dropped, if these needs are met or being repaired.
func (r *repairer) wantDropped(name string) {
	staysPaused := r.paused(name) && !r.first(name)
	leftToCatchUp := len(r.Graph.Needs(name)) == 0 && !r.IncludeMissed
	if staysPaused || leftToCatchUp || !slices.Contains(r.members, name) {
		return
	}
	if r.IncludeMissed {
		for _, due := range r.dueWith(name, r.From, func(was result) bool { return was.reason == run.ReasonUpstreamSkipped }) {
			if r.needsPlanned(name, due) {
				r.wanted[name][due] = true
			}
		}
	}
	for _, due := range r.dueWith(name, r.From, result.dropped) {
		if r.needsAreFine(name, due) {
			r.wanted[name][due] = true
		}
	}
}

// needsAreFine reports whether the other jobs that a due time needs have done their part, or will. A skipped
// one has not, even for a teardown: there is nothing to clean up.
func (p *planner) needsAreFine(name string, due time.Time) bool {
	return !slices.ContainsFunc(p.Graph.Needs(name), func(need job.Need) bool {
		o := p.outlookOf(name, due, need)
		return o.why != "" || o.skipped
	})
}

// warnOfDropped names the due times that a job without needs has dropped. Its catch_up has decided
// about those, so they take a backfill or IncludeMissed.
func (r *repairer) warnOfDropped(name string) {
	if len(r.Graph.Needs(name)) > 0 || r.IncludeMissed {
		return
	}
	examined := r.examined
	due := slices.DeleteFunc(r.dueWith(name, r.From, result.dropped), func(at time.Time) bool { return r.wanted[name][at] })
	if r.examined = examined; len(due) > 0 { // however many they are, they must not fail the repair
		backfill := backfillOf(name, due)
		backfill.OnlyMissed, backfill.Downstream = true, len(r.Graph.Dependants(name)) > 0
		wider, last := r.Spec, due[len(due)-1]
		wider.IncludeMissed, wider.OnlyMissed, wider.Downstream = true, false, false
		r.warn("%s was skipped and is left out%s%s", r.describe(name, due), r.advise(wider, name, last, "includes it"), r.advise(backfill, name, last, "runs only the skipped due time"))
	}
}

// standsAlone reports whether the run at an instant was requested outside of a chain, so that it is no due time.
func (f *Facts) standsAlone(name string, due time.Time) bool {
	r := f.resultsOf(name).byDue[due].run
	if r == nil || !r.Trigger.Manual() || r.Trigger == run.TriggerBackfill || f.requestedAt(name, due) != nil {
		return false
	}
	_, scheduled := f.Ledger.Run(run.NewID(name, due, ""))
	return !scheduled && !f.isDue(name, due)
}

// isCause reports whether a troubled due time is a reason for the repair. What somebody has discarded
// is not, nor what a downstream job has lost to that, to a skip of the job that it follows, or to another job.
func (r *repairer) isCause(name string, due time.Time) bool {
	was := r.resultOf(name, due)
	need := obstacle(was.run)
	switch {
	case was.state == Failed:
		return was.run.DiscardedAt.IsZero()
	case r.first(name):
		return true
	case was.state == Lost && r.needsAreFine(name, due):
		return true
	case was.run == nil:
		return false
	case need.Failure != nil:
		failed, _ := r.Ledger.Run(need.Failure.Run)
		return slices.Contains(r.members, need.Failure.Job) && (was.state == Blocked || failed.DiscardedAt.IsZero())
	case run.BareReason(was.run.Reason) == run.ReasonUpstreamSkipped && r.Graph.Job(name).Follows() == need.Job:
		return r.resultOf(need.Job, due).state == Succeeded
	}
	return need.Job == "" || slices.Contains(r.members, need.Job)
}

// want adds a due time and the unsuccessful ones that it needs. Only if goesUp are those also of
// other jobs than the members.
func (r *repairer) want(name string, due time.Time, goesUp bool) {
	if r.wanted[name] == nil || r.wanted[name][due] || due.Before(r.From) {
		return
	}
	r.wanted[name][due] = true
	for _, need := range r.needsOf(name) {
		if need.Result() != job.OnSuccess || !goesUp && !slices.Contains(r.members, need.Job) {
			continue
		}
		for _, e := range r.window(r.query(name, due, need), nil) {
			if r.resultOf(need.Job, e.Due).state.in(Failed, Blocked, Lost, Skipped, Cancelled) {
				r.want(need.Job, e.Due, goesUp || r.first(need.Job))
			}
		}
	}
}

func handlesFailure(n job.Need) bool { return n.On == job.OnFailure || n.On == job.OnAnyFailure }

func (f *Facts) isHandler(name string) bool {
	return slices.ContainsFunc(f.Graph.Needs(name), handlesFailure)
}

// worthRepair reports whether a due time would run because of the repair. A failure handler does not, once
// its failure is repaired.
func (p *planner) worthRepair(name string, due time.Time) bool {
	if p.resultOf(name, due).state == Blocked && !p.releases(name, due) {
		return false
	}
	return !p.isHandler(name) || slices.ContainsFunc(p.Graph.Needs(name), func(need job.Need) bool {
		return handlesFailure(need) && slices.ContainsFunc(p.window(p.query(name, due, need), p.planned[need.Job]), func(e needs.Entry) bool {
			return needs.Verdict(need.On, e.Result) == run.VerdictMet
		})
	})
}

// addParts adds a backfill for the wanted due times of a job, and a requeue for each that its schedule
// does not have. A backfill has one set of parameters: those of its first due time that can run.
func (r *repairer) addParts(name string) error {
	if len(r.wanted[name]) > 0 && r.paused(name) && !r.first(name) {
		r.warnPaused(name)
		return nil
	}
	backfill := run.Request{Type: run.RequestBackfill, Job: name}
	canRun := func(at time.Time) bool {
		unmet := func(need job.Need) bool { return r.outlookOf(name, at, need).why != "" }
		return !slices.ContainsFunc(r.needsOf(name), unmet) && r.worthRepair(name, at) && !r.hasNoHostLeft(name, at)
	}
	var due, later []time.Time
	for _, at := range r.withoutUnknown(name, r.wanted[name].sorted()) {
		was := r.resultOf(name, at)
		params, err := r.Graph.Job(name).Params.Carry(r.ownParams(was.run))
		switch {
		case !r.isDue(name, at) || r.requestedAt(name, at) != nil:
			r.addRequeue(was)
		case err != nil:
			return problem("params", r.describe(name, []time.Time{at})+" had parameters that no longer fit the job", "backfill or discard it")
		case maps.Equal(params, backfill.Params) || !slices.ContainsFunc(due, canRun):
			due, backfill.Params = append(due, at), params
		default:
			later = append(later, at)
		}
	}
	if len(later) > 0 {
		r.warn("%s had different parameters and is left out. Repeat the repair to include it", r.describe(name, later))
	}
	due, err := r.limitHosts(&backfill, due)
	if err != nil {
		return err
	}
	if due = r.checkNeeds(&backfill, due); len(due) == 0 {
		return nil
	}
	return r.add(backfill, due)
}

// ownParams returns the parameters that somebody has asked for in r, which may be nil.
func (f *Facts) ownParams(r *ledger.Run) map[string]string {
	switch {
	case r == nil:
	case f.Backfills[r.Backfill].Progress != nil:
		return f.Backfills[r.Backfill].Progress.Params
	case r.Trigger.Manual():
		return r.Params
	}
	return nil
}

func (r *repairer) addRequeue(was result) {
	if was.run == nil {
		return
	}
	q := run.Request{Job: was.run.Job, Run: was.run.ID, Due: was.run.Due.UTC()}
	if original := r.requestedAt(q.Job, q.Due); original != nil {
		q.IgnoreNeeds = original.IgnoreNeeds
	} else if r.dueTimes(q.Job).Excludes(q.Due) != "" || r.skipsNoDueTime(was) {
		return
	}
	for n, taken := 0, was.run.Ended(); taken; n++ { // the ID that a requeue of its dead letter has
		q.Type, q.ID = run.RequestRequeue, run.RequeueID(q.Run, n)
		_, taken = r.Ledger.Run(run.NewID(q.Job, q.Due, q.ID))
	}
	if due := r.checkNeeds(&q, []time.Time{q.Due}); len(due) > 0 && (q.Type != "" || r.needsPlanned(q.Job, q.Due)) {
		r.Parts = append(r.Parts, Part{q, due})
	} else {
		delete(r.planned[q.Job], q.Due)
	}
}

// skipsNoDueTime reports whether a result is the skip of a time that was never due. A follower records those if it
// hears late of a new schedule.
func (f *Facts) skipsNoDueTime(was result) bool {
	times := f.dueTimes(was.run.Job)
	return was.run.State == run.StateSkipped && times.Known(was.run.Due) && !times.Has(was.run.Due)
}

// warnOfRequested names the latest run of each first job if that failed and is no due time.
func (r *repairer) warnOfRequested() {
	for _, name := range r.Jobs {
		byDue := r.resultsOf(name).byDue
		due := slices.MaxFunc(append(slices.Collect(maps.Keys(byDue)), time.Time{}), time.Time.Compare)
		if was := byDue[due]; was.state == Failed && was.run.DiscardedAt.IsZero() && r.standsAlone(name, due) {
			r.warn(`the failed run %.8s of %s was started manually, so the repair leaves it out. "%s" runs it again`, was.run.ID, name, advice.Requeue{Run: string(was.run.ID)})
		}
	}
}

// warnOfTheRest names what somebody may expect of the repair in vain: earlier and dropped due times, paused
// jobs, and teardowns that have succeeded.
func (r *repairer) warnOfTheRest() {
	for _, name := range slices.DeleteFunc(slices.Clone(r.members), r.hidden) {
		if b := r.States[name].Links.Blocked(); b != nil && b.Since.Before(r.From) {
			r.warn(`%s has earlier due times that stay blocked or skipped. "%s" includes them`, name, repairOf(name))
		}
		r.warnOfMissedHosts(name)
		r.warnOfDropped(name)
		if r.paused(name) && !r.first(name) && len(r.wanted[name]) == 0 && len(r.Parts) > 0 {
			r.warnPaused(name)
		}
		if !slices.ContainsFunc(r.Graph.Needs(name), func(n job.Need) bool { return n.On == job.OnAlways }) {
			continue
		}
		done := slices.DeleteFunc(slices.SortedFunc(maps.Keys(r.resultsOf(name).byDue), time.Time.Compare), func(due time.Time) bool {
			return r.resultOf(name, due).state != Succeeded || !r.needsPlanned(name, due)
		})
		if len(done) > 0 {
			last := done[len(done)-1:]
			again, due := backfillOf(name, last), last[0]
			if !r.isDue(name, due) {
				again, due = Spec{Kind: Run, Jobs: []string{name}}, r.Now
			}
			r.warn("the teardown %s has already run. The repair does not repeat the teardown or a successful set-up%s",
				r.describe(name, done), r.advise(again, name, due, "repeats the teardown after the repair"))
		}
	}
}

// basis includes the earlier backfills, so that a repair can follow a cancelled one.
func (p *planner) basis() string {
	sum := sha256.New()
	for i := range p.Parts {
		name := p.Parts[i].Request.Job
		for _, due := range p.Parts[i].Due {
			_, _ = fmt.Fprintln(sum, name, due.UnixMilli(), p.Parts[i].Request.ID)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(p.Backfills)) {
		if len(p.planned[p.Backfills[id].Job]) > 0 {
			_, _ = fmt.Fprintln(sum, id)
		}
	}
	return string(sum.Sum(nil))
}

// Stranded says which runs wait for, or were lost to, the failures of a job in a period. Unless waiting
// is set, it only names the lost ones. f must have what a repair reads.
func Stranded(f *Facts, name string, period run.Range, waiting bool) (warnings []string) {
	p := newPlanner(f, Spec{Kind: Repair, Jobs: []string{name}, From: period.From})
	for _, below := range slices.DeleteFunc(f.Graph.Downstream(name), f.hidden) {
		due := map[State][]time.Time{}
		for _, at := range f.troubled(below, time.Time{}) {
			r := f.resultOf(below, at)
			if failure := obstacle(r.run).Failure; failure != nil && failure.Job == name && period.Contains(failure.Due) {
				due[r.state] = append(due[r.state], at)
			}
		}
		if len(due[Blocked]) > 0 && waiting {
			warnings = append(warnings, fmt.Sprintf("%s still waits for a failed run of %s%s", f.describe(below, due[Blocked]), name,
				p.advise(repairOf(name), below, due[Blocked][0], "repeats the failed run and unblocks it").Text))
		}
		if len(due[Lost]) > 0 {
			warnings = append(warnings, fmt.Sprintf("%s was skipped after a failure of %s and does not run%s", f.describe(below, due[Lost]), name,
				p.advise(repairOf(below), below, due[Lost][0], "runs it").Text))
		}
	}
	return warnings
}
