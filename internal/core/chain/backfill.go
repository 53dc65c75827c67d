package chain

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// backfillDue returns the due times of a job that a backfill covers: those in the period if it is a
// first job, and those that need a covered one.
func (p *planner) backfillDue(r *run.Request) ([]time.Time, error) {
	name, covered := r.Job, dueSet{}
	if p.first(name) {
		due, err := p.inPeriod(p.Graph.Job(name))
		if err != nil {
			return nil, err
		}
		covered = setOf(due)
	}
	reached := false
	for _, need := range p.Graph.Needs(name) {
		above := p.covered[need.Job].sorted()
		if len(above) == 0 || !p.Downstream {
			continue
		}
		reached = true
		for _, due := range p.between(name, above[0], p.lastToNeed(name, need.Job, above[len(above)-1])) {
			if p.needsOneOf(name, due, need, p.covered[need.Job]) {
				covered[due] = true
			}
		}
	}
	if p.covered[name] = covered; reached && len(covered) == 0 {
		p.warn("%s is left out, because none of its past runs depends on the selected runs", name)
	}
	if !p.OnlyMissed {
		return covered.sorted(), nil
	}
	ranAlike := dueSet{}
	for _, other := range p.resultsOf(name).others {
		if stateOf(other).in(Succeeded, Running, Waiting, Blocked) && maps.Equal(p.ownParams(other), r.Params) {
			ranAlike[other.Due.UTC()] = true
		}
	}
	return p.withoutUnknown(name, slices.DeleteFunc(covered.sorted(), func(due time.Time) bool {
		found := p.resultOf(name, due)
		switch {
		case p.again[name][due]:
			return false
		case found.state == Succeeded && p.lacksHosts(name, due):
			return false
		case ranAlike[due]:
			return true
		case found.state.in(Waiting, Blocked):
			// Ignoring needs does not help a run that waits for something else, such as the end of a blackout.
			startsWithoutNeeds := r.IgnoreNeeds && found.run.AwaitsNeeds()
			return !startsWithoutNeeds && !p.releases(name, due)
		case found.reason == run.ReasonUpstreamNotDue && p.dueTimes(name).Known(due): // it heard late of a new calendar
			return false
		case found.state == NotNeeded:
			return !p.first(name) && !p.needsPlanned(name, due)
		}
		return found.state.in(Succeeded, Running)
	})), nil
}

// inPeriod returns the due times of a first job. It is an error if there is none.
func (p *planner) inPeriod(j *job.Job) ([]time.Time, error) {
	if _, _, problems := p.compiler.Compile(j); len(problems) > 0 {
		return nil, job.Problems(problems)
	}
	const hint = `start it with "belfry run", or give it a schedule`
	due := p.between(j.Name, p.From, p.To)
	switch {
	case len(due) > 0:
		p.warnOfUnknownSchedule(j.Name, due)
		return due, nil
	case !p.CurrentSchedule && p.currentScheduleHasOne(j.Name):
		return nil, problem("from", "there is nothing to backfill in this period",
			j.Name+" had another schedule then. --current-schedule uses the one that it has now")
	case p.dueTimes(j.Name).Exist():
		return nil, problem("from", "there is nothing to backfill in this period",
			fmt.Sprintf("%s has no past scheduled run from %s to %s, or its calendars exclude them", j.Name, p.clock(j.Name, p.From), p.clock(j.Name, p.To)))
	case j.Follows() != "":
		return nil, problem("needs", j.Name+" has no due times, because its first dependency has none", hint)
	}
	return nil, problem("schedule", "the job "+j.Name+" has no schedule, so there is nothing to backfill", hint)
}
