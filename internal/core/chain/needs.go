package chain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/advice"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// needsPlanned reports whether a due time needs one that will run.
func (p *planner) needsPlanned(name string, due time.Time) bool {
	return slices.ContainsFunc(p.needsOf(name), func(need job.Need) bool {
		return p.needsOneOf(name, due, need, p.planned[need.Job])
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
			if o.lastRun != nil && p.Kind == Run && !p.hidden(all[i].Job) {
				p.warn("%s uses the result of the last run of %s, which was requested at %s", name, all[i].Job, p.clock(name, o.lastRun.Due))
			}
			switch last := len(known[i]) - 1; {
			case o.why != "":
				shortfalls = addShortfall(shortfalls, shortfall{need: all[i].Job, why: o.why, leftOut: leftOut}, due, o.unmet)
			case leftOut || !o.known:
			case last >= 0 && known[i][last].To.Equal(kept[len(kept)-1]) && o.agreesWith(&known[i][last]):
				known[i][last].To = due
			default:
				known[i] = append(known[i], run.Known{Job: all[i].Job, Range: run.Range{From: due, To: due}, Result: o.result, Outputs: o.outputs})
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
		s := &shortfalls[i]
		p.warnOf(name, s)
		p.lacksResult = p.lacksResult || s.why == noResult || s.why == noDueTimes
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
	subject, verb := p.describe(name, s.due), "would be blocked by"
	if p.Kind == Run {
		subject = name
	}
	if s.leftOut {
		verb = "is left out, because it needs"
	}
	switch unmet := s.unmet.sorted(); {
	case p.hidden(s.need):
		p.warn("%s %s a job outside of your scope", subject, verb)
	case s.why == noDueTimes:
		together := Spec{Kind: Run, Jobs: p.origins(name), Downstream: true}
		p.warn("%s %s %s, %s%s", subject, verb, s.need, s.why, p.advise(together, name, p.Now, "runs them together"))
	default:
		p.warn("%s %s %s, %s%s", subject, verb, p.describe(s.need, unmet), s.why, p.remedy(name, s, unmet))
	}
}

// remedy returns the advice for the unmet due times of a shortfall, if there is any.
func (p *planner) remedy(name string, s *shortfall, unmet []time.Time) advice.Advice {
	was := p.resultOf(s.need, unmet[0])
	if was.state == NotNeeded { // it would be skipped again
		return advice.Advice{}
	}
	if was.state.in(Failed, Blocked, Lost) {
		repair := p.advise(repairOf(s.need), s.need, unmet[0], "runs the dependency")
		if repair.Text == "" && was.state == Failed && was.run != nil {
			return advice.Format(`. If that work is done, "%s" unblocks it`, advice.MarkSucceeded{Run: string(was.run.ID)})
		}
		return repair
	}
	backfill := backfillOf(s.need, unmet)
	backfill.OnlyMissed, backfill.Downstream = s.why != noOutput && p.mayHaveRun(s.need, unmet[0]) == "", s.leftOut
	for _, above := range p.compiler.Followed(cmp.Or(p.Graph.Job(s.need), &job.Job{})) {
		if s.why != noOutput && !p.hidden(above.Name) {
			backfill.Jobs = slices.Insert(backfill.Jobs, 0, above.Name)
		}
	}
	if gap := p.Gaps[name].At(unmet[0]); s.need == name && gap != nil { // each due time in it needs the one before
		for _, at := range p.between(name, gap.From, unmet[0]) {
			if p.resultOf(name, at).state != Succeeded {
				backfill.From = instant.Earliest(backfill.From, at)
			}
		}
	}
	return p.advise(backfill, s.need, unmet[0], "runs the dependency")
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
	return fmt.Sprintf("%s (%d runs due from %s to %s)", name, len(due), f.clock(name, due[0]), f.clock(name, due[len(due)-1]))
}

// clock writes a time in the zone of the plan's first job, or else in that of the named one.
func (f *Facts) clock(name string, at time.Time) string {
	return at.In(f.Zone(cmp.Or(f.shownZoneOf, name))).Format(time.DateTime + " MST")
}

// Single tells a request for one run at a due time what is known of its needs, and returns warnings about those that
// will not be met. f must have what a backfill of its due time reads. lacksResult says that the run would wait for a result
// that no run will give, such as that of a due time from before the dependency existed.
func Single(f *Facts, r *run.Request, due time.Time) (warnings []string, lacksResult bool) {
	f.examined = 0 // many requests may share f
	p := newPlanner(f, Spec{Jobs: []string{r.Job}, From: due, To: due})
	if r.Type == run.RequestRun {
		p.Kind = Run
	}
	p.checkNeeds(r, []time.Time{due.UTC()})
	return p.Warnings, p.lacksResult
}
