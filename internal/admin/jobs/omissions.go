package jobs

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/past"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Omission is the pause or the skip of one job. It keeps due times from running.
type Omission struct {
	// Upstream names the job that has the pause or skip, or is empty for the job itself.
	Upstream string
	// Indefinite means a pause without an end.
	Indefinite        bool
	PausedUntil, Skip time.Time
}

// Omissions are all pauses and skips that affect the due times of a job.
type Omissions []Omission

// OmissionOf returns what keeps due times of a job itself from running: a pause without an end, or the end
// of a timed pause and a skipped due time. paused says that a pause was requested.
func OmissionOf(j *job.Job, paused bool, h jobstate.Adjustments) Omission {
	untilResumed := paused && h.PausedUntil.IsZero()
	if untilResumed || j.Paused {
		return Omission{Indefinite: true}
	}
	return Omission{PausedUntil: h.PausedUntil, Skip: h.Skip}
}

// Outlasts reports whether the job is still paused at until, because its pause ends later or has no end.
func (h Omission) Outlasts(until time.Time) bool { return h.Indefinite || h.PausedUntil.After(until) }

// OmissionsOf returns the pauses and skips that cost j due times: its own, and those of the jobs
// whose due times it follows. own has the OmissionOf of each job, by name.
func OmissionsOf(c *job.Compiler, j *job.Job, own map[string]Omission) Omissions {
	var all Omissions
	for _, link := range append([]*job.Job{j}, c.Followed(j)...) {
		if h := own[link.Name]; h != (Omission{}) {
			if link != j {
				h.Upstream = link.Name
			}
			all = append(all, h)
		}
		if link.Follows() != "" && link.Needs[0].On == job.OnAlways { // also runs after a skip
			break
		}
	}
	return all
}

// Reason returns the reason for which a future due time will be skipped, such as a timed pause, or "" if it
// will run. It ignores pauses without an end, which may be resumed at any time.
func (hs Omissions) Reason(due, now time.Time) string {
	if due.Before(now) {
		return ""
	}
	for _, h := range hs {
		paused := due.Before(h.PausedUntil)
		switch {
		case !paused && !due.Equal(h.Skip):
		case h.Upstream != "":
			return run.ReasonUpstreamSkipped + ": " + h.Upstream
		case paused:
			return run.ReasonPaused
		default:
			return run.ReasonSkipRequested
		}
	}
	return ""
}

// Indefinite reports whether the job, or one that it follows, is paused without an end.
func (hs Omissions) Indefinite() bool {
	return slices.ContainsFunc(hs, func(h Omission) bool { return h.Indefinite })
}

// ResumeAt returns the end of the last timed pause, or from if that is later.
func (hs Omissions) ResumeAt(from time.Time) time.Time {
	for _, h := range hs {
		if h.PausedUntil.After(from) {
			from = h.PausedUntil
		}
	}
	return from
}

// Next returns the first of the due times after a time that no timed pause or skip
// keeps from running, or zero. It ignores pauses without an end.
func (hs Omissions) Next(times past.DueTimes, after time.Time) time.Time {
	due := times.Next(hs.ResumeAt(after.Add(1)).Add(-1))
	for hs.Reason(due, after) != "" {
		due = times.Next(due)
	}
	return due
}
