package store

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// A state that release 0.7 has stored has a timing without calendars, so the follower asks for them when it is loaded.
// Until they come, it takes the holidays for due times, and learns of each one when it asks about it.

// LacksCalendars reports whether j still has such a timing.
func (j *Job) LacksCalendars() bool { return j.Inherits() && !j.State.Links.Timing.Complete }

// holidaysOfOldBackfills returns the holidays that the planner of release 0.7 has named in the backfills of j.
// Without them, a dependant that is due on a holiday would wait for a result that never comes.
func (j *Job) holidaysOfOldBackfills() []job.Excluded {
	if !j.LacksCalendars() {
		return nil
	}
	var named job.Excluded
	for i := range j.State.Backfills {
		for _, r := range j.State.Backfills[i].NotDue {
			named.Blackouts = append(named.Blackouts, job.Blackout{Name: string(run.ResultNotDue), From: r.From, To: r.To.Add(time.Second)})
		}
	}
	return []job.Excluded{named}
}
