package chain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/advice"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Kind says what a chain does.
type Kind string

// The kinds.
const (
	Run      Kind = "run"
	Backfill Kind = "backfill"
	Repair   Kind = "repair"
)

// Spec is what somebody asks for. Its Jobs, the first jobs, must exist.
type Spec struct {
	Kind Kind
	Jobs []string
	// From and To are the period of a backfill. A repair leaves out the due times before From.
	From, To               time.Time
	Downstream, OnlyMissed bool
	Parallel               int
	// Params go to each job that declares them. Env and IgnoreNeeds apply to the first jobs.
	Params, Env map[string]string
	IgnoreNeeds bool
	// ExcludePaused makes a repair leave out the due times that a pause has skipped.
	ExcludePaused bool
	// IncludeMissed makes a repair also run what jobs without needs have dropped, as in an outage.
	IncludeMissed bool
	// IncludeUnknown makes OnlyMissed also run the due times that may have run without a record.
	IncludeUnknown bool
	// CurrentSchedule makes a backfill use the current schedules of its jobs, instead of those that they had in its period.
	CurrentSchedule bool
}

// Members returns the first jobs and, if they are asked for, those downstream. Each comes after its needs.
func (s *Spec) Members(g *job.Graph) []string {
	names := slices.Clone(s.Jobs)
	if s.Downstream || s.Kind == Repair {
		for _, name := range s.Jobs {
			names = append(names, g.Downstream(name)...)
		}
	}
	return ordered(g, names)
}

func ordered(g *job.Graph, names []string) []string {
	return slices.Concat(g.Layers(slices.Compact(slices.Sorted(slices.Values(names))))...)
}

// Plan is what a Spec comes to.
type Plan struct {
	// Parts are in the order in which they run.
	Parts []Part
	// Warnings say what is left out, and what would wait in vain.
	Warnings []string
	// Actions are those that the warnings advise.
	Actions advice.Index
	// Basis is the same for two repairs that have found the same things to do.
	Basis string
	// WithoutPaused is the same repair without the due times that a pause has skipped, or nil if it has none.
	WithoutPaused *Spec
}

// Part is a request, and the due times that it runs. The sender adds the IDs, the time and its name. The
// request has no type if its run exists, and only waits for the other parts.
type Part struct {
	Request run.Request
	Due     []time.Time
}

type planner struct {
	*Facts
	Spec
	Plan
	// planned are the due times that will run, by job. covered also has those that OnlyMissed leaves out.
	planned, covered map[string]dueSet
	leftOut          map[string]bool
	// again are the due times that OnlyMissed repeats although they have succeeded, by job.
	again map[string]dueSet
	// lacksResult says that a planned run would wait for a result that no run will give.
	lacksResult bool
	// trials are the plans of the commands that were considered as advice.
	trials map[string]map[string]dueSet
	// read is set in such a plan. It says what the facts cover.
	read Reads
}

func newPlanner(f *Facts, s Spec) *planner {
	return &planner{
		Facts: s.view(f), Spec: s, planned: map[string]dueSet{}, covered: map[string]dueSet{}, leftOut: map[string]bool{}, trials: map[string]map[string]dueSet{},
	}
}

// Make plans a chain. Its errors are job.Problems.
func Make(f *Facts, s Spec) (Plan, error) {
	f.shownZoneOf = s.Jobs[0]
	return newPlanner(f, s).plan()
}

func (p *planner) plan() (Plan, error) {
	plan := p.runOrBackfill
	switch {
	case p.Kind == Repair:
		plan = p.repair
	case p.Kind == Backfill && p.Downstream:
		plan = p.recompute
	}
	err, total := plan(), 0
	for i := range p.Parts {
		total += len(p.Parts[i].Due)
	}
	if total > MaxDueTimes || p.examined > maxExamined {
		return Plan{}, problem("to", fmt.Sprintf("there are more than %d due times", MaxDueTimes), shorter)
	}
	if err == nil {
		err = p.link()
		p.warnOfBlackouts()
	}
	return p.Plan, err
}

const shorter = "choose a shorter period"

func problem(field, message, hint string) error {
	return job.Problems{{Field: field, Message: message, Hint: hint}}
}

func (p *planner) first(name string) bool { return slices.Contains(p.Jobs, name) }

func (p *planner) warn(format string, args ...any) {
	warning := advice.Format(format, args...)
	p.Warnings = append(p.Warnings, warning.Text)
	p.Actions.Add(warning)
}

func (p *planner) runOrBackfill() error {
	members := p.Members(p.Graph)
	for _, name := range members {
		if p.leavesOut(name) {
			continue
		}
		r, due := run.Request{Type: run.RequestRun, Job: name}, []time.Time{p.Now}
		var err, wrongParams error
		if r.Params, wrongParams = p.paramsOf(name, members); p.first(name) {
			r.Env, r.IgnoreNeeds = p.Env, p.IgnoreNeeds
			if wrongParams != nil {
				return wrongParams
			}
			p.Warnings = append(p.Warnings, IgnoredOutputs(p.Graph.Job(name), &r)...)
		}
		if p.Kind == Backfill {
			r.Type = run.RequestBackfill
			if due, err = p.backfillDue(&r); err != nil {
				return err
			}
			if due, err = p.limitHosts(&r, due); err != nil {
				return err
			}
		}
		if due = p.checkNeeds(&r, due); len(due) == 0 {
			continue
		}
		if err := cmp.Or(wrongParams, p.add(r, due)); err != nil {
			return err
		}
	}
	return nil
}

// leavesOut reports whether a downstream job cannot take part, and says why.
func (p *planner) leavesOut(name string) bool {
	all := p.Graph.Needs(name)
	switch i := slices.IndexFunc(all, func(n job.Need) bool { return p.leftOut[n.Job] }); {
	case p.first(name):
		return false
	case p.paused(name):
		p.warnPaused(name)
	case i >= 0:
		p.warn("%s is left out, because it needs %s", name, all[i].Job)
	case p.Kind == Backfill && !p.dueTimes(name).Exist():
		p.warn("%s is left out, because it has no due times", name)
	default:
		return false
	}
	p.leftOut[name] = true
	return true
}

func (p *planner) warnPaused(name string) { p.warn("%s is paused, so it is left out", name) }

// paramsOf returns the values for the parameters of a job. One that no member declares is an error.
func (p *planner) paramsOf(name string, members []string) (map[string]string, error) {
	given := maps.Clone(p.Params)
	maps.DeleteFunc(given, func(param, _ string) bool {
		declares := func(name string) bool { _, ok := p.Graph.Job(name).Params[param]; return ok }
		return !declares(name) && slices.ContainsFunc(members, declares)
	})
	declared := p.Graph.Job(name).Params
	values, err := declared.Resolve(given)
	if err == nil || name == p.Jobs[0] {
		return values, err
	}
	for _, param := range declared.Names() {
		if declared[param].Required && cmp.Or(given[param], declared[param].Default) == "" {
			return nil, problem("downstream", name+" has a required parameter", "give "+param+" a value")
		}
	}
	return nil, problem("downstream", name+" does not accept the parameters: "+strings.ReplaceAll(err.Error(), "\n", "; "), "")
}

// IgnoredOutputs returns a warning if r ignores needs whose outputs j uses.
func IgnoredOutputs(j *job.Job, r *run.Request) []string {
	if !r.IgnoreNeeds || len(j.Needs) == 0 {
		return nil
	}
	if variable := j.MissingInput(nil); variable != "" {
		return []string{fmt.Sprintf("%s uses $%s, the output of a dependency. It is not set in a run that ignores its dependencies", j.Name, variable)}
	}
	return nil
}

// add adds a part. It gives a backfill its period.
func (p *planner) add(r run.Request, due []time.Time) error {
	if r.Type == run.RequestBackfill {
		first, last, times := due[0], due[len(due)-1], p.dueTimes(r.Job)
		r.From, r.To, r.Parallel, r.OnlyMissed = first, last, cmp.Or(p.Parallel, 1), p.OnlyMissed || p.Kind == Repair
		if p.Kind == Backfill {
			r.From, r.To, r.Parallel = instant.Earliest(p.From, first).UTC(), instant.Latest(p.To, last).UTC(), p.Parallel
		}
		if len(p.again[r.Job]) > 0 { // the shard would leave out the successes
			r.OnlyMissed = false
		}
		r.Ranges = ranges(times, due)
		r.Past = p.pastOf(&r)
		if len(r.Ranges) == 1 && !r.OnlyMissed && times.Next(r.From.Add(-1)).Equal(first) && times.Next(last).After(instant.Earliest(r.To, p.Now)) {
			r.Ranges = nil
		}
	}
	switch {
	case len(r.Ranges) > run.MaxRanges:
		return problem("ranges", fmt.Sprintf("the due times of %s are in %d separate parts", r.Job, len(r.Ranges)), fmt.Sprintf("at most %d: %s", run.MaxRanges, shorter))
	case run.KnownBytes(r.Known) > run.MaxKnownBytes:
		return problem("to", fmt.Sprintf("the earlier results that %s needs have %d bytes", r.Job, run.KnownBytes(r.Known)), fmt.Sprintf("at most %d: %s", run.MaxKnownBytes, shorter))
	}
	p.Parts = append(p.Parts, Part{r, due})
	return nil
}

// standsByItself reports whether the plan is one request that no other run must wait for, and so needs no chain.
func (p *planner) standsByItself() bool {
	if len(p.Parts) != 1 || p.Kind == Repair || p.Parts[0].Request.Job != p.Jobs[0] {
		return false
	}
	if p.Kind != Backfill || !p.Downstream {
		return true
	}
	r := &p.Parts[0].Request
	dependantsMustWait := len(p.Graph.Dependants(r.Job)) > 0 && p.counts(r.Job, nil, r.Params)
	return !p.OnlyMissed && !dependantsMustWait
}

// link tells each new run or backfill which of its neighbours take part.
func (p *planner) link() error {
	if p.standsByItself() {
		r := &p.Parts[0].Request
		if needed := len(p.Graph.Dependants(r.Job)) > 0 || p.Graph.Job(r.Job).DependsOnPast; needed && p.Kind == Backfill && !p.counts(r.Job, nil, r.Params) {
			p.warn("this backfill does not use the default parameters, so it does not unblock runs that need %s", r.Job)
		}
		return nil
	}
	chains := map[string]*run.Chain{}
	for i := range p.Parts {
		r := &p.Parts[i].Request
		if r.Type != run.RequestRun && r.Type != run.RequestBackfill {
			continue
		}
		r.Chain = &run.Chain{}
		for _, need := range p.Graph.Needs(r.Job) {
			if above := chains[need.Job]; above != nil && !r.IgnoreNeeds {
				r.Chain.Needs, above.Dependants = append(r.Chain.Needs, need.Job), append(above.Dependants, r.Job)
				if len(above.Dependants) > job.MaxDependants {
					return problem("downstream", fmt.Sprintf("%s has more than %d dependants", need.Job, job.MaxDependants), "remove some of these dependencies")
				}
			}
		}
		chains[r.Job] = r.Chain
	}
	return nil
}

// warnOfBlackouts names the jobs of a chain that are in a blackout now.
func (p *planner) warnOfBlackouts() {
	for i := range p.Parts {
		r := &p.Parts[i].Request
		switch reason, until := p.dueTimes(r.Job).Except.Blackout(p.Now); {
		case reason == "" || r.Chain == nil:
		case r.OnlyMissed:
			p.warn("%s waits for the end of its blackout at %s", r.Job, p.clock(r.Job, until))
		default:
			p.warn("%s is in a blackout until %s, which does not hold back a requested run", r.Job, p.clock(r.Job, until))
		}
	}
}

// CheckLimits returns job.Problems if the shard would refuse the last of these requests about one job.
func (f *Facts) CheckLimits(requests ...run.Request) error {
	name := requests[0].Job
	st := f.States[name]
	others := slices.DeleteFunc(slices.Clone(f.pending(name)), func(r run.Request) bool {
		return slices.ContainsFunc(requests, func(own run.Request) bool { return own.ID == r.ID })
	})
	if limit := st.Exceeds(append(others, requests...), f.Now); limit != "" {
		return problem("", name+" would have more than "+limit+", so nothing was requested", "wait until some have ended, or cancel them")
	}
	return nil
}
