package wallclock

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// keep makes these periods the unstarted ones. While there are too many, it drops the shortest, which then stays decided.
// A dependant has many, because it skips its due times one by one.
func (j Job) keep(all []jobstate.Period) {
	for len(all) > jobstate.MaxUnstartedPeriods {
		shortest := slices.MinFunc(all[:len(all)-1], func(a, b jobstate.Period) int { return cmp.Compare(a.Length(), b.Length()) })
		all = without(all, func(p jobstate.Period) bool { return p == shortest })
		j.NoteDropped(shortest)
	}
	j.State.Clock.Unstarted = all
}

// NoteDropped records that p cannot be reopened, because the state has no room for it. If there is no room
// for that record either, the two ranges that are closest to each other become one.
func (j Job) NoteDropped(p jobstate.Period) {
	all := append(slices.Clone(j.State.Clock.Dropped), p.Range())
	slices.SortFunc(all, func(a, b run.Range) int { return a.From.Compare(b.From) })
	if len(all) > jobstate.MaxDroppedRanges {
		gapAfter := func(i int) time.Duration { return all[i+1].From.Sub(all[i].To) }
		closest := 0
		for i := range len(all) - 1 {
			if gapAfter(i) < gapAfter(closest) {
				closest = i
			}
		}
		all[closest].To = instant.Latest(all[closest].To, all[closest+1].To)
		all = slices.Delete(all, closest+1, closest+2)
	}
	j.State.Clock.Dropped = all
}

// TakeDropped is called after a correction. It removes the dropped ranges that lie ahead, and returns those in which the job
// has due times, each from the first of them. The caller must tell the user, because they stay skipped although the clock is right.
func (j Job) TakeDropped(now time.Time) (ahead []run.Range) {
	var passed []run.Range
	for _, r := range j.State.Clock.Dropped {
		if !r.From.After(now) { // this clock may still be ahead
			passed = append(passed, run.Range{From: r.From, To: instant.Earliest(r.To, now.UTC())})
		}
		if j.Schedule == nil {
			continue
		}
		first, ok := j.Schedule.Next(instant.Latest(now, r.From.Add(-jobstate.Tick)))
		if ok && r.Contains(first) {
			ahead = append(ahead, run.Range{From: first.UTC(), To: r.To})
		}
	}
	j.State.Clock.Dropped = passed
	return ahead
}
