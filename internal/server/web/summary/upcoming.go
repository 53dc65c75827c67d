package summary

import (
	"fmt"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// ListedDue is the number of upcoming due times that are listed.
const ListedDue = 8

// DueTime is a due time to come.
type DueTime struct {
	Due   view.Moment
	There string // the time in the job's zone, if that differs from the reader's
	Note  string
}

// Upcoming lists the next due times of a job, and marks those that holds keep from running.
func Upcoming(compiler *job.Compiler, j *job.Job, holds jobs.Omissions, c view.Clock) []DueTime {
	compiled, excluded, err := compiler.DueTimes(j)
	if err != nil || compiled == nil {
		return nil
	}
	if above := compiler.Followed(j); len(above) > 0 {
		j = above[len(above)-1]
	}
	preview := plan.Preview{Next: compiled.Next, Wall: wallOf(*j)}
	if excluded != nil {
		preview.Reason = excluded.Reason
	}
	var rows []DueTime
	for _, u := range preview.List(c.Now, ListedDue) {
		row := DueTime{Due: c.Moment(u.At), Note: dueNote(u)}
		if reason := holds.Reason(u.At, c.Now); reason != "" {
			row.Note = omissionNote(run.Reason(reason))
		} else if holds.Indefinite() {
			row.Note = "skipped, unless the pause ends before"
		}
		there := u.At.In(compiled.Location())
		if here := u.At.In(c.Zone); offsetOf(there) != offsetOf(here) {
			layout := "15:04 "
			if there.Day() != here.Day() {
				layout = "2 Jan 15:04 "
			}
			row.There = there.Format(layout) + view.ZoneName(there)
		}
		rows = append(rows, row)
	}
	return rows
}

// omissionNote describes a result of jobs.Omissions.Reason. It does not name the dependency, which the reader may not see.
func omissionNote(reason run.Reason) string {
	switch {
	case reason.Is(run.ReasonPaused):
		return "skipped, because the job is paused"
	case reason.Is(run.ReasonUpstreamSkipped):
		return "skipped, because a dependency is paused or skips it"
	}
	return "skipped on request"
}

func offsetOf(at time.Time) int {
	_, offset := at.Zone()
	return offset
}

// wallOf returns the wall-clock times of a job's schedule. It returns nil for
// schedules that do not follow a clock.
func wallOf(j job.Job) plan.Next {
	j.Schedule = schedule.OnWallClock(j.Schedule)
	if j.Schedule == "" {
		return nil
	}
	j.Timezone = "UTC"
	compiled, err := j.Compile()
	if err != nil || compiled == nil {
		return nil
	}
	return compiled.Next
}

// dueNote describes what is special about a due time, such as a clock change.
func dueNote(u plan.Upcoming) string {
	var notes []string
	if u.Skipped > 0 {
		notes = append(notes, fmt.Sprintf("%d skipped before it: %s", u.Skipped, run.Words(u.Why)))
	}
	for _, change := range u.Changes {
		word := "back"
		if change.Forward() {
			word = "forward"
		}
		notes = append(notes, fmt.Sprintf("before this run, the clocks go %s, from %s to %s", word, change.Before().Format("15:04"), change.After().Format("15:04")))
	}
	if !u.MovedFrom.IsZero() {
		notes = append(notes, u.MovedFrom.Format("15:04")+" is skipped by daylight saving time, so the job runs right after the change")
	}
	if !u.Lost.IsZero() {
		notes = append(notes, u.Lost.Format("15:04")+" is skipped by daylight saving time")
	}
	switch {
	case u.Repeat == 0:
	case !u.Both:
		notes = append(notes, "this time occurs twice; the job runs once")
	case u.Repeat == 1:
		notes = append(notes, "this time occurs twice; this is the first")
	default:
		notes = append(notes, "this time occurs twice; this is the second")
	}
	return strings.Join(notes, "; ")
}
