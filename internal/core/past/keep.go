package past

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Keep returns the periods that must be recorded so that a later edit does not change the due times after one instant
// and up to another, nor the due time before them. It leaves out the time for which they are not known.
func (d DueTimes) Keep(after, until time.Time) []Period {
	if first := d.Next(after); !after.IsZero() && !first.IsZero() && !first.After(until) {
		after = instant.Earliest(after, d.beforePrevious(first))
	}
	current := Period{After: after, Until: until, Rules: d.Rules()}
	if d.earlier != nil {
		current.After = instant.Latest(after, d.earlier.UnknownUntil)
	}
	return Join(append([]Period{current}, d.Recorded(after, until)...))
}

// Recorded returns the earlier schedules after one instant, and up to another.
func (d DueTimes) Recorded(after, until time.Time) []Period { return clip(d.periods(), after, until) }

// AfterLast is like beforePrevious, for the end of a backfill. It returns the end of the day of a due time, or the
// instant before the next one if that comes first.
func (d DueTimes) AfterLast(due time.Time) time.Time {
	return instant.Sooner(d.Next(due), d.startOfDay(due, 1)).Add(-1)
}

// startOfDay returns when the local day begins that is some days after that of a due time.
func (d DueTimes) startOfDay(due time.Time, days int) time.Time {
	local := due.In(d.At(due).Schedule.Location())
	return time.Date(local.Year(), local.Month(), local.Day()+days, 0, 0, 0, 0, local.Location())
}

// beforePrevious returns an instant after which the first due time is the one before due. If it can, that is the
// end of a day. A daily job then has one due time on each day, whichever daily schedule applies to the time before.
func (d DueTimes) beforePrevious(due time.Time) time.Time {
	previous := d.Previous(due)
	if previous.IsZero() {
		return due
	}
	return instant.Latest(instant.Earliest(d.startOfDay(previous, 0), previous).Add(-1), d.Previous(previous))
}

// maxCompared is how many due times Agree looks at. It covers years of a daily job.
const maxCompared = 1000

// Agree reports whether d and other have the same due times in these periods, at the same local times. It reports
// false if they have too many to compare.
func (d DueTimes) Agree(other DueTimes, periods []Period) bool {
	if len(periods) == 0 {
		return true
	}
	at, until := periods[0].After, periods[len(periods)-1].Until
	if at.IsZero() { // a release up to 0.11 has created the job, and has not noted when
		return false
	}
	ended := func(due time.Time) bool { return due.IsZero() || due.After(until) }
	for range maxCompared {
		own, others := d.Next(at), other.Next(at)
		if ended(own) && ended(others) {
			return true
		}
		ownOffset, _ := d.Offset(own)
		othersOffset, _ := other.Offset(own)
		if !own.Equal(others) || ownOffset != othersOffset {
			return false
		}
		at = own
	}
	return false
}

// Following returns the record of a job that follows another. Where its own record says nothing, it has had the due
// times of that job without those that it excludes itself. Each record may be nil.
func Following(own, followed *Record, excluded job.Excluded) *Record {
	if followed == nil {
		return own
	}
	r := own.copy()
	all := slices.Clone(followed.Periods)
	for i := range all {
		all[i].Excluded = job.PassOn(all[i].Excluded, excluded)
	}
	r.Periods, r.UnknownUntil = Join(append(all, r.Periods...)), instant.Latest(r.UnknownUntil, followed.UnknownUntil)
	return r
}

// Of returns the due times of a job, with the earlier schedules that recordOf has for it and for the jobs that it
// follows. c must know these jobs. An invalid job has no due times.
func Of(j *job.Job, c *job.Compiler, recordOf func(name string) *Record) DueTimes {
	var r *Record
	for _, member := range slices.Backward(append([]*job.Job{j}, c.Followed(j)...)) {
		r = Following(recordOf(member.Name), r, member.Excluded())
	}
	s, except, _ := c.DueTimes(j)
	return DueTimes{Schedule: s, Except: except}.With(r, c)
}

// Replace returns d with the current schedule for the time after one instant, and up to another.
func (d DueTimes) Replace(after, until time.Time) DueTimes {
	if d.earlier == nil {
		return d
	}
	return d.With(d.earlier.Record.With(Period{After: after, Until: until, Rules: d.Rules()}), d.earlier.compiler)
}
