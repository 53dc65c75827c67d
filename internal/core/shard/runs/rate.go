package runs

import (
	"maps"
	"time"

	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// ApplyNewRate follows an edit, which may have raised timers.rate.
func (rs *Runs) ApplyNewRate(j *store.Job, now time.Time) {
	if next, paced := rs.nextTimer[j.Name]; paced {
		rs.nextTimer[j.Name] = instant.Earliest(next, now.Add(j.Def.Timers.Interval()))
	}
}

// ExpireRates forgets the jobs whose rate allows the next timer.
func (rs *Runs) ExpireRates(now time.Time) {
	maps.DeleteFunc(rs.nextTimer, func(_ string, at time.Time) bool { return at.Before(now) })
}

// ResetRates allows the next timer of all jobs.
func (rs *Runs) ResetRates() { clear(rs.nextTimer) }
