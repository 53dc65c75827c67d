package chain

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// maxCombined is how many jobs one backfill of Combine names.
const maxCombined = 50

// combined is a backfill of several jobs. It has the same due times as their own periods, as long as it lies
// between before and after, which are the nearest due times outside of those. Each is zero if there is none.
type combined struct {
	Spec
	before, after time.Time
}

// Combine returns few backfills that run what has not succeeded in the periods of some jobs, and nothing else. Each comes
// after those that it needs. f only has to have the definitions.
func Combine(f *Facts, periods map[string][]run.Range) (specs []Spec) {
	var all []combined
	next := map[string]int{} // by job, the index after that of its last backfill
	for _, name := range ordered(f.Graph, slices.Collect(maps.Keys(periods))) {
		for _, period := range periods[name] {
			times := f.dueTimes(name)
			own := combined{
				Spec:   Spec{Kind: Backfill, Jobs: []string{name}, From: period.From, To: period.To, OnlyMissed: true, IncludeUnknown: true},
				before: times.Previous(period.From), after: times.Next(period.To),
			}
			i := next[name]
			for _, need := range f.Graph.Needs(name) {
				i = max(i, next[need.Job]-1)
			}
			for i < len(all) && !all[i].join(&own).exact() {
				i++
			}
			if i < len(all) {
				all[i] = *all[i].join(&own)
			} else {
				all = append(all, own)
			}
			next[name] = i + 1
		}
	}
	for i := range all {
		specs = append(specs, all[i].Spec)
	}
	return specs
}

func (c *combined) join(other *combined) *combined {
	both := *c
	both.Jobs = slices.Concat(c.Jobs, other.Jobs)
	both.From, both.To = instant.Earliest(c.From, other.From), instant.Latest(c.To, other.To)
	both.before = instant.Latest(c.before, other.before)
	both.after = instant.Earliest(cmp.Or(c.after, other.after), cmp.Or(other.after, c.after))
	return &both
}

func (c *combined) exact() bool {
	endsInTime := c.after.IsZero() || c.To.Before(c.after)
	return c.From.After(c.before) && endsInTime && len(c.Jobs) <= maxCombined
}
