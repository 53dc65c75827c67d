package timers

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/job"
)

// maxBlackouts bounds the search for the end of blackouts that follow each other.
const maxBlackouts = 100

// Pending returns when the given timers of j will fire, for lists of what runs next. A timer waits
// for the end of the job's timed pause, which hold has, and of blackouts.
func Pending(j *job.Job, hold jobs.Omission, timers []Timer, now time.Time) []jobs.PendingRun {
	excluded := job.NewCompiler().Blackouts(j)
	all := make([]jobs.PendingRun, 0, len(timers))
	for _, t := range timers {
		at := slices.MaxFunc([]time.Time{t.At, hold.PausedUntil, now}, time.Time.Compare)
		for range maxBlackouts {
			reason, end := excluded.Blackout(at)
			if reason == "" {
				break
			}
			at = end
		}
		all = append(all, jobs.PendingRun{Job: j.Name, Kind: jobs.PendingTimer, At: jobs.IfAfter(at, now), Count: 1, TimerKey: t.Key})
	}
	return all
}
