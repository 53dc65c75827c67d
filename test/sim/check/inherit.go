package check

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// signalsWithin is how long signals may take along a chain of jobs without a fault.
const signalsWithin = 8 * time.Second

// follows returns the job whose due times the definition has, or "".
func (t *definitionSpan) follows() string {
	if t.def == nil || t.def.Schedule != "" || len(t.def.Needs) == 0 {
		return ""
	}
	return t.def.Needs[0].Job
}

// inherit gives each definition without a schedule all due times that it may have had. The edits
// of the jobs that it follows count as its own.
func (j *judge) inherit() {
	for _, name := range j.names {
		b := j.jobs[name]
		for _, t := range b.defs {
			seen := map[string]bool{"": true}
			for next := []string{t.follows()}; len(next) > 0; next = next[1:] {
				up := j.jobs[next[0]]
				if up == nil || seen[next[0]] {
					continue
				}
				seen[next[0]] = true
				b.edits += max(len(up.defs)-1, 0)
				for _, u := range up.defs {
					t.dues, next = slices.Concat(t.dues, u.dues), append(next, u.follows())
				}
			}
			slices.SortFunc(t.dues, time.Time.Compare)
			t.dues = slices.CompactFunc(t.dues, time.Time.Equal)
		}
	}
}

// certain returns the definition that certainly applied at an instant, or nil.
func (j *judge) certain(b *jobRecord, at time.Time) *definitionSpan {
	skew := j.e.Limits.Skew
	for i := 0; b != nil && i < len(b.defs); i++ {
		if t := b.defs[i]; t.def != nil && at.After(t.acted.Add(skew)) && (t.until.IsZero() || at.Before(t.until.Add(-skew))) {
			return t
		}
	}
	return nil
}

// timing returns the definition whose schedule a job certainly had at an instant: its own, or the
// one that it inherits. It is nil if a change may have been on its way.
//
// docs/reference/needs.md: "A job without a schedule learns of a new schedule or calendar of its first need from the shard of that job".
func (j *judge) timing(b *jobRecord, at time.Time) *definitionSpan {
	own := j.certain(b, at)
	if own == nil || own.follows() == "" {
		return own
	}
	t, changed := own, own.acted
	for range j.jobs { // ends a cycle
		if t = j.certain(j.jobs[t.follows()], at); t == nil {
			return nil
		}
		changed = later(changed, t.acted)
		if t.follows() == "" {
			known := b.edits == 0 && !b.firstDue.IsZero() && !at.Before(b.firstDue)
			if known || j.calmBetween(changed, at) {
				return t
			}
			break
		}
	}
	return nil
}

// judgeInherited requires that a job without a schedule has the due times of the job that it follows.
func (j *judge) judgeInherited(name string, t *definitionSpan) {
	b := j.jobs[name]
	for _, due := range t.dues {
		root := j.timing(b, due)
		if root == nil || j.certain(b, due) != t || !due.After(j.e.From) || due.After(j.e.Until) {
			continue
		}
		id, named := b.named[due.UnixNano()]
		switch {
		case root.hasDueTime(due):
			j.counts.Dues++
			if !named && !b.spanned(due) {
				j.addViolation(RuleLostDue, &history{job: name, due: due}, due, "it follows %s, whose %q names it; no event does", t.follows(), root.def.Schedule)
			}
		case named && j.runs[id].events[0].Reason == run.ReasonNeeds:
			j.addViolation(RuleNotDue, j.runs[id], due, "it follows %s, whose %q does not name it", t.follows(), root.def.Schedule)
		}
	}
}

// followsIntoBlackout reports whether a job that b has ever followed, directly or not, excludes a due time.
//
// docs/jobs/needs.md: "It skips those that the other's calendars and blackouts exclude".
func (j *judge) followsIntoBlackout(b *jobRecord, due time.Time) bool {
	above := []*jobRecord{b}
	for i := 0; i < len(above); i++ {
		for _, t := range above[i].defs {
			if up := j.jobs[t.follows()]; up != nil && !slices.Contains(above, up) {
				above = append(above, up)
			}
		}
	}
	return slices.ContainsFunc(above[1:], func(up *jobRecord) bool { return up.blackedOut(due, due) })
}

// calmBetween reports whether there was time without a fault in which all signals had to arrive.
func (j *judge) calmBetween(from, until time.Time) bool {
	if j.e.Limits.Late == 0 {
		return false
	}
	from, until = from.Add(j.e.Limits.Skew), until.Add(-j.e.Limits.Skew)
	calmFrom := func(t time.Time) bool {
		return !t.Before(from) && !t.Add(signalsWithin).After(until) && j.faultFree(t, t.Add(signalsWithin))
	}
	return calmFrom(from) || slices.ContainsFunc(j.e.Faults, func(f Fault) bool { return calmFrom(f.Until) })
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
