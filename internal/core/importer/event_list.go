package importer

import (
	"reflect"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/schedule"
)

// eventList has the events of one job.
type eventList []event

// splitIntoJobs returns the events of each job that a timer with these lines becomes. With
// allowLists that is one job if possible. exact is as for disjoint.
func splitIntoJobs(lines []event, allowLists bool) (lists []eventList, exact bool) {
	pieces, exact := disjoint(lines)
	if allowLists && len(pieces) > 1 {
		// A list is due once when several entries match, so the lines need not be disjoint.
		all := eventList(slices.DeleteFunc(slices.Clone(lines), neverElapses))
		if all.fitsOneJob() {
			return []eventList{all}, true
		}
	}
	for _, piece := range pieces {
		lists = append(lists, eventList{piece})
	}
	return lists, exact
}

func neverElapses(e event) bool {
	_, found := e.firstDate()
	return !found
}

// fitsOneJob reports whether the events make a valid list. A job has one time zone, and its calendars apply to all entries.
func (l eventList) fitsOneJob() bool {
	var whole job.Job
	l.schedule(&whole)
	for _, e := range l {
		var own job.Job
		e.schedule(&own)
		sameCalendars := reflect.DeepEqual(own.OnlyOn, whole.OnlyOn) && reflect.DeepEqual(own.ExceptOn, whole.ExceptOn)
		if own.Timezone != whole.Timezone || !sameCalendars {
			return false
		}
	}
	_, err := whole.Compile()
	return err == nil
}

// schedule gives a job the due times of all events.
func (l eventList) schedule(j *job.Job) {
	var entries []string
	for _, e := range l {
		e.schedule(j)
		if !slices.Contains(entries, j.Schedule) {
			entries = append(entries, j.Schedule)
		}
	}
	j.Schedule = schedule.Join(entries)
}

// window returns the longest catch-up window of the events.
func (l eventList) window() (longest time.Duration) {
	for _, e := range l {
		longest = max(longest, e.window())
	}
	return longest
}
