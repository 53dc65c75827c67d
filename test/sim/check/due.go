package check

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// judgeDues requires that the ledger contains every due time and no others.
func (j *judge) judgeDues() {
	for _, name := range j.names {
		b := j.jobs[name]
		for i, t := range b.defs {
			if t.follows() != "" {
				j.judgeInherited(name, t)
				continue
			}
			for _, due := range t.dues {
				if !j.mustDecide(b, i, due) {
					continue
				}
				j.counts.Dues++
				if _, ok := b.named[due.UnixNano()]; !ok && !b.spanned(due) {
					h := &history{job: name, due: due}
					j.addViolation(RuleLostDue, h, due, "%q names it; no event does (the definition was written at %s)", t.def.Schedule, stamp(t.at))
				}
			}
		}
		j.judgeNamed(b)
	}
}

// mustDecide reports whether definition i of a job certainly decides a due time, so
// that it must be in the ledger.
func (j *judge) mustDecide(b *jobRecord, i int, due time.Time) bool {
	t, skew := b.defs[i], j.e.Limits.Skew
	if !due.After(j.e.From) || due.After(j.e.Until) || due.Add(t.def.Jitter).After(j.e.Until) {
		return false
	}
	if !t.until.IsZero() && due.After(t.until.Add(-skew)) {
		return false
	}
	if due.After(t.acted.Add(skew)) {
		return true
	}
	// During a change, either definition may have decided. The due time must be
	// in the ledger if both contain it.
	return i > 0 && due.After(t.at.Add(skew)) && b.defs[i-1].def != nil && b.defs[i-1].follows() == "" &&
		b.defs[i-1].hasDueTime(due) && due.After(b.defs[i-1].acted.Add(skew))
}

func (b *jobRecord) spanned(due time.Time) bool {
	return slices.ContainsFunc(b.spans, func(s run.Event) bool { return !due.Before(s.Due) && !due.After(s.Through) })
}

// judgeNamed requires that each due time in the ledger belongs to a definition
// that applied at about that time.
func (j *judge) judgeNamed(b *jobRecord) {
	early := ahead + j.e.Limits.Skew
	for at, id := range b.named {
		due := time.Unix(0, at).UTC()
		if due.Before(j.e.From) || due.After(j.e.Collected) {
			continue
		}
		named := slices.ContainsFunc(b.defs, func(t *definitionSpan) bool {
			return t.hasDueTime(due) && !due.Before(t.at.Add(-j.e.Limits.Skew)) &&
				(t.until.IsZero() || !due.After(t.untilActed.Add(early)))
		})
		if h := j.runs[id]; !named && h != nil {
			j.addViolation(RuleNotDue, h, due, "the ledger holds a due time that no definition of the job names then")
		}
	}
}
