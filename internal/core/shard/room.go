package shard

import (
	"cmp"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// The senders of requests read a job's state, so that they can refuse what its shard would.

// HasRead reports whether the shard has carried out a request of the last day.
func (st *JobState) HasRead(request string) bool { return st.hasSeen(request) }

// Exceeds returns the limit that the last of some further requests would exceed, in words, or "".
func (st *JobState) Exceeds(requests []run.Request, now time.Time) string {
	limits, l := needs.DefaultLimits(), cmp.Or(st.Links, &Links{})
	backfills, chains, size := len(st.Backfills), l.NeededChains(now), st.ownBytes()
	waiting := l.countWaiting(func(w *Waiting) bool { return !w.backfills() })
	exceeded := ""
	for i := range requests {
		r := &requests[i]
		exceeded = ""
		count := func(applies bool, used *int, more, most int, what string) {
			if applies {
				if *used += more; *used > most {
					exceeded = fmt.Sprint(most, " ", what)
				}
			}
		}
		id, due, _ := r.NewRun()
		own := sizeOf(r.Env) + sizeOf(r.Params) + run.KnownBytes(r.Known)
		count(own > 0, &size, own, run.MaxOverrideBytes, "bytes of variables, parameters and outputs in unfinished runs")
		count(r.Type == run.RequestBackfill, &backfills, 1, run.MaxBackfills, "unfinished backfills")
		count(id != "" && r.Chain != nil && l.ChainedAt(due) == nil, &chains, 1, limits.Chains, "unfinished chains")
		count(r.Type == run.RequestRun && len(l.Needs) > 0 && !r.IgnoreNeeds, &waiting, 1, limits.Waiting, "waiting runs")
	}
	return exceeded
}

// Stalls reports whether so many runs are blocked that b begins no further ones. l may be nil.
func (l *Links) Stalls(b *Backfill) bool {
	blocked := l.countWaiting(func(w *Waiting) bool { return w.Backfill == b.Progress.ID && w.Blocked() })
	return l.parked() > needs.DefaultLimits().Waiting && blocked >= b.Progress.Parallel
}
