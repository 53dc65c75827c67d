package chain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// outlook says whether one need of a run will be met.
type outlook struct {
	// unmet are the upstream due times that stand in the way, and why says what is wrong with the first.
	unmet []time.Time
	why   string
	// partial says that the window of match: all has due times with a result and others without.
	partial bool
	// known says that the need rests on earlier successes. outputs are those of the latest.
	known   bool
	outputs map[string]string
}

// Values of outlook.why that a repair does not help.
const (
	noDueTimes = "which has no due times"
	noResult   = "which has no known result"
	noOutput   = "which lacks an output"
)

func (p *planner) outlookOf(name string, due time.Time, need job.Need) (o outlook) {
	planned := p.planned[need.Job]
	if p.Kind == Run && len(planned) > 0 {
		return o
	}
	own := p.resultOf(name, due)
	met := func(s run.NeedStatus) bool { return s.Job == need.Job && s.Verdict == run.VerdictMet }
	if own.state.in(Waiting, Blocked) && len(planned) == 0 && slices.ContainsFunc(own.run.Needs, met) {
		return o // the waiting run keeps what it has
	}
	window := p.window(name, due, need, planned)
	if len(window) == 0 && need.Job != name {
		return outlook{why: noDueTimes}
	}
	// A scheduled run does without the due times from before its need existed, and so does its repair.
	lenient := p.Kind == Run || own.state.in(Waiting, Blocked, Lost, Failed)
	unknowns, settled, decided := 0, true, p.States[need.Job].Through
	for i, at := range window {
		r, newest, why := p.resultOf(need.Job, at), i == len(window)-1, ""
		switch {
		case planned[at]:
		case r.state == unknown && !decided.IsZero() && at.After(decided):
			settled = false
		case r.state == unknown && (need.Job == name || lenient && !newest) && at.Before(p.resultsOf(need.Job).first):
		case r.state == unknown:
			why, unknowns = noResult, unknowns+1
		case r.state == Succeeded:
			if o.known = true; newest && need.Job != name {
				o.outputs, why = p.outputsOf(need, r)
			}
		case r.state.in(Running, Waiting, NotNeeded) || need.Result() != job.OnSuccess, r.state == Blocked && p.beingRepaired(r):
			settled = false
		default:
			why = cmp.Or(map[State]string{Failed: "which failed", Blocked: "which is blocked"}[r.state], "which was "+string(r.state))
		}
		if why != "" {
			o.unmet, o.why = append(o.unmet, at), cmp.Or(o.why, why)
		}
	}
	o.known, o.partial = o.known && settled && o.why == "", unknowns > 0 && unknowns < len(window)
	return o
}

// beingRepaired reports whether the failure that blocks a run is being run again.
func (f *Facts) beingRepaired(r result) bool {
	failure := obstacle(r.run).Failure
	return failure != nil && f.resultOf(failure.Job, failure.Due.UTC()).state.in(Running, Waiting, Succeeded)
}

// outputsOf returns the declared outputs of a success, or noOutput if the need cannot do with them.
func (f *Facts) outputsOf(need job.Need, r result) (outputs map[string]string, why string) {
	j := f.Graph.Job(need.Job)
	if j == nil {
		return nil, noResult
	}
	outputs = maps.Clone(r.outputs)
	maps.DeleteFunc(outputs, func(name, _ string) bool { return !slices.Contains(j.Outputs, name) })
	if len(outputs) < len(j.Outputs) && need.Result() == job.OnSuccess {
		return nil, noOutput
	}
	return outputs, ""
}

// needsPlanned reports whether a due time needs one that will run.
func (p *planner) needsPlanned(name string, due time.Time) bool {
	return slices.ContainsFunc(p.needsOf(name), func(need job.Need) bool {
		planned := p.planned[need.Job]
		return len(planned) > 0 && slices.ContainsFunc(p.window(name, due, need, planned), planned.has)
	})
}

// releases reports whether the plan helps a waiting run: it runs one of its needs, or the ledger has a
// result that the upstream job has forgotten.
func (p *planner) releases(name string, due time.Time) bool {
	blocker := obstacle(p.resultOf(name, due).run)
	forgotten := slices.Contains([]run.Result{run.ResultUnknown, run.ResultNone, run.ResultExpired}, blocker.Result)
	return p.needsPlanned(name, due) || forgotten && slices.ContainsFunc(p.needsOf(name), func(need job.Need) bool {
		return need.Job == blocker.Job && p.outlookOf(name, due, need).known
	})
}

// shortfall collects the due times of a job that one need holds up for the same reason.
type shortfall struct {
	need, why string
	leftOut   bool
	due       []time.Time
	unmet     dueSet
}

// checkNeeds returns the due times that are to run, and records them as planned. It tells r what is
// known of their needs, and warns of those that will not be met.
func (p *planner) checkNeeds(r *run.Request, candidates []time.Time) (kept []time.Time) {
	name, all := r.Job, p.needsOf(r.Job)
	if r.IgnoreNeeds {
		all = nil
	}
	if p.planned[name] == nil {
		p.planned[name] = dueSet{}
	}
	var shortfalls []shortfall
	known, outlooks := make([][]run.Known, len(all)), make([]outlook, len(all))
	for _, due := range candidates {
		leftOut := false
		for i, need := range all {
			outlooks[i] = p.outlookOf(name, due, need)
			leftOut = leftOut || p.Kind == Repair && outlooks[i].why != "" || p.Kind == Backfill && outlooks[i].partial
		}
		if !leftOut && p.Kind == Repair && !p.worthRepair(name, due) {
			continue
		}
		for i, o := range outlooks {
			switch last := len(known[i]) - 1; {
			case o.why != "":
				shortfalls = addShortfall(shortfalls, shortfall{need: all[i].Job, why: o.why, leftOut: leftOut}, due, o.unmet)
			case leftOut || !o.known:
			case last >= 0 && known[i][last].To.Equal(kept[len(kept)-1]) && maps.Equal(known[i][last].Outputs, o.outputs):
				known[i][last].To = due
			default:
				known[i] = append(known[i], run.Known{Job: all[i].Job, Range: run.Range{From: due, To: due}, Outputs: o.outputs})
			}
		}
		if leftOut {
			delete(p.covered[name], due)
		} else {
			kept, p.planned[name][due] = append(kept, due), true
		}
	}
	r.Known = append(r.Known, slices.Concat(known...)...)
	for i := range shortfalls {
		p.warnOf(name, &shortfalls[i])
	}
	return kept
}

func addShortfall(all []shortfall, s shortfall, due time.Time, unmet []time.Time) []shortfall {
	i := slices.IndexFunc(all, func(o shortfall) bool { return o.need == s.need && o.why == s.why && o.leftOut == s.leftOut })
	if i < 0 {
		s.unmet = dueSet{}
		i, all = len(all), append(all, s)
	}
	all[i].due = append(all[i].due, due)
	maps.Copy(all[i].unmet, setOf(unmet))
	return all
}

func (p *planner) warnOf(name string, s *shortfall) {
	subject, verb := p.describe(name, s.due), "would wait in vain for"
	if p.Kind == Run {
		subject = name
	}
	if s.leftOut {
		verb = "is left out, because it needs"
	}
	unmet := s.unmet.sorted()
	switch {
	case p.hidden(s.need):
		p.warn("%s %s a job outside of your scope", subject, verb)
	case s.why == noDueTimes:
		p.warn(`%s %s %s, %s; "belfry run %s --downstream" runs them together`, subject, verb, s.need, s.why, strings.Join(p.origins(name), " "))
	case p.Kind == Repair && p.first(s.need) && p.explainedElsewhere(name, s.need, unmet[0]):
		p.warn("%s %s %s, %s", subject, verb, p.describe(s.need, unmet), s.why)
	case p.resultOf(s.need, unmet[0]).state.in(Failed, Blocked, Lost):
		p.warn(`%s %s %s, %s; "belfry repair %s" runs that`, subject, verb, p.describe(s.need, unmet), s.why, s.need)
	default:
		names, flags := []string{s.need}, ""
		for _, above := range p.compiler.Followed(cmp.Or(p.Graph.Job(s.need), &job.Job{})) {
			if s.why != noOutput && !p.hidden(above.Name) {
				names = append(names, above.Name)
			}
		}
		if slices.Reverse(names); s.why != noOutput && p.mayHaveRun(s.need, unmet[0]) == "" {
			flags = " --only-missed"
		}
		if gap := p.Gaps[name].At(unmet[0]); s.need == name && gap != nil { // each due time in it needs the one before
			unmet = append(slices.DeleteFunc(p.between(name, gap.From, unmet[0].Add(-1)), func(at time.Time) bool {
				return p.resultOf(name, at).state == Succeeded
			}), unmet...)
		}
		if s.leftOut {
			flags += " --downstream"
		}
		p.warn(`%s %s %s, %s; "belfry backfill %s --from %s --to %s%s" runs that`, subject, verb, p.describe(s.need, unmet), s.why,
			strings.Join(names, " "), unmet[0].Format(time.RFC3339), unmet[len(unmet)-1].Format(time.RFC3339), flags)
	}
}

// explainedElsewhere reports whether another warning says why a repair leaves out a due time that the job needs.
func (p *planner) explainedElsewhere(name, need string, due time.Time) bool {
	ownPast := need == name && !due.Before(p.From) && p.resultOf(need, due).state.in(Blocked, Lost)
	return ownPast || p.hostsLeft(need, due).FannedOut
}

// origins returns the jobs upstream of one that need no others, and that only run on request or were named.
func (p *planner) origins(name string) []string {
	return slices.DeleteFunc(upstream(p.Graph, []string{name}), func(above string) bool {
		return p.hidden(above) || len(p.Graph.Needs(above)) > 0 || p.dueTimes(above).Schedule != nil && !p.first(above)
	})
}

// describe names a job with some of its due times, which are in order.
func (f *Facts) describe(name string, due []time.Time) string {
	if len(due) == 1 {
		return fmt.Sprintf("%s (due %s)", name, f.clock(name, due[0]))
	}
	return fmt.Sprintf("%s (%d due times from %s to %s)", name, len(due), f.clock(name, due[0]), f.clock(name, due[len(due)-1]))
}

func (f *Facts) clock(name string, at time.Time) string {
	return at.In(f.Zone(name)).Format(time.DateTime + " MST")
}

// Single tells a request for one run at a due time what is known of its needs, and returns warnings about those that
// will not be met. f must have what a backfill of its due time reads.
func Single(f *Facts, r *run.Request, due time.Time) []string {
	p := &planner{Facts: f, planned: map[string]dueSet{}}
	if r.Type == run.RequestRun {
		p.Kind = Run
	}
	p.checkNeeds(r, []time.Time{due.UTC()})
	return p.Warnings
}
