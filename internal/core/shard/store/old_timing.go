package store

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Schedulers up to release 0.7 send a timing without calendars, and drop them from the states that they write.
// During an upgrade, a follower asks for them each minute. Until they come, it takes the holidays for due times,
// and learns of each one when it asks about it. This file has all that it does differently meanwhile.

// LacksCalendars reports whether j has a schedule from such a scheduler.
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

// CoversAfter returns the instant after which a need with match: all covers due times for a run of j: its previous
// due time. Without calendars, it passes over holidays.
func (j *Job) CoversAfter(due time.Time) time.Time {
	previous := j.DueTimes().Previous(due)
	for j.LacksCalendars() && !previous.IsZero() {
		e := j.State.Links.Results.Find(previous)
		if e == nil || !j.mayBeHoliday(e) {
			break
		}
		previous = j.DueTimes().Previous(instant.Earliest(e.Due, previous))
	}
	return previous
}

// mayBeHoliday reports whether e is about holidays, or about a day of a backfill that may turn out to be one.
func (j *Job) mayBeHoliday(e *needs.Entry) bool {
	w := j.State.Links.FindWaiting(e.Run)
	stillAsks := w != nil && w.MadeByBackfill() && w.IndexOfUnmet(j.Def.Follows()) >= 0
	return e.Result == run.ResultNotDue || stillAsks
}
