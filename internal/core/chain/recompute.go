package chain

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/advice"
)

// A backfill with Downstream leaves no result behind that is older than its inputs, or else names it. The shards
// see to the runs that become due meanwhile (needs.Job.ToRecompute).

// recompute plans a backfill with Downstream.
func (p *planner) recompute() error {
	if p.OnlyMissed {
		missed := newPlanner(p.Facts, p.Spec)
		missed.read = p.read
		examined := p.examined
		if err := missed.runOrBackfill(); err != nil {
			return err
		}
		p.again, p.examined = missed.stepsBetween(), examined
	}
	if err := p.runOrBackfill(); err != nil {
		return err
	}
	stale := p.stale()
	for _, name := range p.Members(p.Graph) {
		if due := stale[name].sorted(); len(due) > 0 {
			p.warn("%s has succeeded without the runs that are repeated now, and is left out%s", p.describe(name, due), p.adviseRepeat(name, due))
		}
		if due := p.laterSuccesses(name); len(due) > 0 {
			p.warn("%s builds on the repeated runs because of depends_on_past, and is left out%s", p.describe(name, due), p.adviseRepeat(name, due))
		}
	}
	return nil
}

// stale returns the successes that the plan leaves out although it repeats their inputs, directly or further up.
func (p *planner) stale() map[string]dueSet {
	stale := map[string]dueSet{}
	for _, name := range p.Members(p.Graph) {
		stale[name] = dueSet{}
		for due := range p.covered[name] {
			if p.planned[name][due] || p.resultOf(name, due).state != Succeeded {
				continue
			}
			for _, need := range p.Graph.Needs(name) {
				if p.needsOneOf(name, due, need, p.planned[need.Job]) || p.needsOneOf(name, due, need, stale[need.Job]) {
					stale[name][due] = true
				}
			}
		}
	}
	return stale
}

// stepsBetween returns the stale successes that a planned run needs, directly or through others of them. That
// run would otherwise work on a result from the incomplete inputs.
func (p *planner) stepsBetween() map[string]dueSet {
	stale, between := p.stale(), map[string]dueSet{}
	for _, name := range slices.Backward(p.Members(p.Graph)) {
		willRun := slices.Concat(p.planned[name].sorted(), between[name].sorted())
		for _, need := range p.Graph.Needs(name) {
			if len(stale[need.Job]) == 0 {
				continue
			}
			if between[need.Job] == nil {
				between[need.Job] = dueSet{}
			}
			for _, due := range willRun {
				for _, e := range p.window(p.query(name, due, need), stale[need.Job]) {
					if stale[need.Job][e.Due] {
						between[need.Job][e.Due] = true
					}
				}
			}
		}
	}
	return between
}

// laterSuccesses returns the due times of a job with depends_on_past that have succeeded after the last planned one.
func (p *planner) laterSuccesses(name string) []time.Time {
	planned := p.planned[name].sorted()
	if !p.Graph.Job(name).DependsOnPast || len(planned) == 0 {
		return nil
	}
	examined := p.examined
	later := p.between(name, planned[len(planned)-1].Add(1), cmp.Or(p.States[name].Through, p.Now))
	p.examined = examined // however many they are, they must not fail the backfill
	return slices.DeleteFunc(later, func(due time.Time) bool { return p.resultOf(name, due).state != Succeeded })
}

// adviseRepeat returns the end of a warning, with the command that repeats some successes and what needs them.
func (p *planner) adviseRepeat(name string, due []time.Time) advice.Advice {
	again := backfillOf(name, due)
	again.Downstream = len(p.Graph.Dependants(name)) > 0
	return p.advise(again, name, due[0], "repeats it")
}
