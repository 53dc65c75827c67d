package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
)

const (
	// maxDays limits how many days ahead a done_by is searched, and maxLookedAt
	// the number of due times for each.
	maxDays     = 40
	maxLookedAt = 4000
)

// deadline returns the first time of done_by after the given time whose run has
// not succeeded, and the due time of this run.
func (j *shardJob) deadline(after time.Time) (by, due time.Time, ok bool) {
	if j.sched == nil {
		return by, due, false
	}
	clock, err := time.Parse(job.DoneByForm, j.def.DoneBy)
	if err != nil {
		return by, due, false
	}
	w := j.st.Watch
	day := after.In(j.sched.Location())
	for range maxDays {
		by = time.Date(day.Year(), day.Month(), day.Day(), clock.Hour(), clock.Minute(), 0, 0, day.Location())
		day = day.AddDate(0, 0, 1)
		if !by.After(after) {
			continue
		}
		due, ok = j.lastDue(by)
		if ok && due.After(w.SuccessDue) && due.After(w.Since) {
			return by.UTC(), due, true
		}
	}
	return time.Time{}, time.Time{}, false
}

// lastDue returns the last due time before by that runs, at most a day before it.
func (j *shardJob) lastDue(by time.Time) (last time.Time, found bool) {
	for _, back := range []time.Duration{time.Minute, time.Hour, 24 * time.Hour} {
		due, ok := j.sched.Next(by.Add(-back - 1))
		for n := 0; ok && due.Before(by) && n < maxLookedAt; n++ {
			if j.except.Reason(due) == "" {
				last, found = due, true
			}
			due, ok = j.sched.Next(due)
		}
		if found {
			return last, true
		}
	}
	return time.Time{}, false
}
