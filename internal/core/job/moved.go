package job

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
)

// Moved is a job that other time zone data makes due at other instants.
type Moved struct {
	Job string
	// At is the first instant that is a due time with only one of the two data, in the job's zone.
	At time.Time
}

// maxCompared limits the due times of a job that MovedBy compares. They cover a year of an hourly job, and a week of
// one that is due each minute.
const maxCompared = 11_000

// MovedBy returns the jobs that would have other due times in the year after now if other were in use, the earliest
// first. It leaves out invalid jobs, and those without a schedule of their own.
func MovedBy(other tzdata.Data, jobs []Job, now time.Time) (moved []Moved) {
	type zone struct {
		other       *time.Location
		differsFrom time.Time
	}
	type dueTimes struct {
		schedule *schedule.Schedule
		except   *Exclusions
	}
	compiler, until := NewCompiler(), now.AddDate(1, 0, 0)
	zones, compared := map[string]zone{}, map[dueTimes]time.Time{}
	for i := range jobs {
		j := &jobs[i]
		z, known := zones[j.Timezone]
		if !known {
			z.other, _ = other.Load(j.Timezone) // nil if it lacks the zone
			z.differsFrom = firstOtherOffset(compiler.Location(j.Timezone), z.other, now, until)
			zones[j.Timezone] = z
		}
		if z.differsFrom.IsZero() {
			continue
		}
		s, except, err := compiler.DueTimes(j)
		if err != nil || s == nil {
			continue
		}
		at, known := compared[dueTimes{s, except}]
		if !known {
			from := instant.Latest(now, z.differsFrom.AddDate(0, 0, -1))
			at = firstOtherDueTime(s, s.In(z.other), except, from, until)
			compared[dueTimes{s, except}] = at
		}
		if !at.IsZero() {
			moved = append(moved, Moved{Job: j.Name, At: at})
		}
	}
	slices.SortFunc(moved, func(a, b Moved) int { return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Job, b.Job)) })
	return moved
}

// firstOtherOffset returns the first hour of a period in which two zones show different times, or zero. b may be nil.
func firstOtherOffset(a, b *time.Location, from, until time.Time) time.Time {
	for at := from; b != nil && at.Before(until); at = at.Add(time.Hour) {
		_, offsetA := at.In(a).Zone()
		_, offsetB := at.In(b).Zone()
		if offsetA != offsetB {
			return at
		}
	}
	return time.Time{}
}

// firstOtherDueTime returns the first due time in a period that only one of two schedules has, or zero.
func firstOtherDueTime(a, b *schedule.Schedule, except *Exclusions, after, until time.Time) time.Time {
	for range maxCompared {
		dueA, _, _ := except.Next(a, after)
		dueB, _, _ := except.Next(b, after)
		after = instant.Sooner(dueA, dueB)
		if after.IsZero() || after.After(until) {
			break
		}
		if !dueA.Equal(dueB) {
			return after.In(b.Location())
		}
	}
	return time.Time{}
}
