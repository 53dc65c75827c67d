package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Schedulers up to release 0.7 send a timing without calendars, and drop them from the states that they write.
// During an upgrade, a follower asks for them each minute. Until they come, it takes the holidays for due times,
// and learns of each one when it asks about it. This file has all that it does differently meanwhile.

// lacksCalendars reports whether j has a schedule from such a scheduler.
func (j *shardJob) lacksCalendars() bool { return j.inherits() && !j.st.Links.Timing.Complete }

// holidaysOfOldBackfills returns the holidays that the planner of release 0.7 has named in the backfills of j.
// Without them, a dependant that is due on a holiday would wait for a result that never comes.
func (j *shardJob) holidaysOfOldBackfills() []job.Excluded {
	if !j.lacksCalendars() {
		return nil
	}
	var named job.Excluded
	for i := range j.st.Backfills {
		for _, r := range j.st.Backfills[i].NotDue {
			named.Blackouts = append(named.Blackouts, job.Blackout{Name: string(run.ResultNotDue), From: r.From, To: r.To.Add(time.Second)})
		}
	}
	return []job.Excluded{named}
}

// coversAfter returns the instant after which a need with match: all covers due times for a run of j: its previous
// due time. Without calendars, it passes over holidays.
func (j *shardJob) coversAfter(due time.Time) time.Time {
	previous := j.dueTimes().Previous(due)
	for j.lacksCalendars() && !previous.IsZero() {
		e := j.st.Links.Results.Find(previous)
		if e == nil || !j.mayBeHoliday(e) {
			break
		}
		previous = j.dueTimes().Previous(instant.Earliest(e.Due, previous))
	}
	return previous
}

// mayBeHoliday reports whether e is about holidays, or about a day of a backfill that may turn out to be one.
func (j *shardJob) mayBeHoliday(e *needs.Entry) bool {
	w := j.st.Links.FindWaiting(e.Run)
	stillAsks := w != nil && w.MadeByBackfill() && w.IndexOfUnmet(j.def.Follows()) >= 0
	return e.Result == run.ResultNotDue || stillAsks
}
