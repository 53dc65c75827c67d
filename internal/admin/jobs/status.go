package jobs

import (
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/past"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// JobStatus is a job's definition, and whether and when it runs.
type JobStatus struct {
	topic.Job
	// Next is the next due time that no calendar or blackout excludes, and that is not skipped. It is zero if
	// the job is paused without an end, set aside, invalid or never due again.
	Next          time.Time `json:"next,omitzero"`
	Paused        bool      `json:"paused,omitzero"`
	CalendarEnded string    `json:"calendar_ended,omitempty" doc:"The calendar that has run out, if the job is never due again because of that."`
	// Pause is nil unless the job is paused.
	Pause      *Pause               `json:"pause,omitempty"`
	NamedHolds []jobstate.NamedHold `json:"held,omitempty" doc:"The holds that keep its commands from starting."`
	// Adjustments are the end of its pause, the due time to skip and the end of a mute.
	Adjustments jobstate.Adjustments `json:"holds,omitzero"`
	// Omissions has the timed pauses and the skips that cost the job due times, also those of the jobs that it follows.
	Omissions Omissions `json:"-"`
	// Aside is the reason why the job is set aside, or empty.
	Aside string `json:"set_aside,omitempty"`
	// Inherited is the schedule and zone of a job that has the due times of another, or nil.
	Inherited *job.Timing   `json:"inherited,omitzero"`
	Earlier   []past.Period `json:"earlier_schedules,omitempty" doc:"The schedules that the job had before its current one, oldest first."`
	// Blocked is nil unless needs block a run of the job or have lost it a due time.
	Blocked *jobstate.Blocked `json:"blocked,omitzero"`

	Stall *jobstate.Stall `json:"stalled,omitzero" doc:"Present if the job is not doing its work, and either a command is in the way or no other condition describes that."`

	LostCommands LostCommands `json:"lost_commands,omitempty" doc:"Commands that may still be running, although their runs have ended as lost."`
}

// Past returns the job's earlier schedules, for package past.
func (j *JobStatus) Past() *past.Record {
	if len(j.Earlier) == 0 {
		return nil
	}
	return &past.Record{Periods: j.Earlier}
}

// NewStatus returns the status of a job with its next due time, but without its timed pause, skip and
// holds, which Builder.Status adds. paused says that a pause was requested, and aside why the job is set
// aside. For a job that follows another, c must come from Among.
func NewStatus(c *job.Compiler, j topic.Job, paused bool, aside string, now time.Time) JobStatus {
	s := JobStatus{Job: j, Paused: paused || j.Job.Paused, Aside: aside}
	if j.Job.Follows() != "" {
		if times, _, _ := c.DueTimes(&j.Job); times != nil { // an invalid job has no due times
			s.Inherited = new(job.TimingOf(times))
		}
	}
	s.Next = s.nextWith(c, nil, now)
	if s.Next.IsZero() {
		s.CalendarEnded = endedCalendar(c, &j.Job, now)
	}
	return s
}

// endedCalendar returns the name of the calendar that has run out, if j is never
// due again because of that. Otherwise it returns "".
func endedCalendar(c *job.Compiler, j *job.Job, now time.Time) string {
	ending, _ := c.CalendarEnd(j)
	if ending.Name == "" {
		return ""
	}
	if _, dueAgain := c.Due(j, now); dueAgain { // it is only paused
		return ""
	}
	return ending.Name
}

// applyAdjustments adds the job's timed pause, skip and mute to a result of NewStatus, and moves Next past the due times
// that they cost. adjustmentsOf returns those of the jobs that it follows, which cost it due times too.
func (j *JobStatus) applyAdjustments(c *job.Compiler, h jobstate.Adjustments, adjustmentsOf func(name string) jobstate.Adjustments, now time.Time) {
	def := &j.Job.Job
	if !h.Skip.IsZero() {
		due, _ := c.Due(def, h.Skip.Add(-time.Nanosecond))
		if !due.Equal(h.Skip) { // the schedule was edited since, so nothing will be skipped
			h.Skip = time.Time{}
		}
	}
	j.Adjustments = h
	if h.IsZero() && def.Follows() == "" {
		return
	}
	byJob := map[string]Omission{def.Name: {PausedUntil: h.PausedUntil, Skip: h.Skip}}
	for _, upstream := range c.Followed(def) {
		theirs := adjustmentsOf(upstream.Name)
		byJob[upstream.Name] = Omission{PausedUntil: theirs.PausedUntil, Skip: theirs.Skip}
	}
	j.Omissions = OmissionsOf(c, def, byJob)
	j.Next = j.nextWith(c, j.Omissions, now)
}

// nextWith returns the job's next due time after now that the given pauses and skips leave to run. It is
// zero if the job is paused without an end, set aside, invalid or never due again.
func (j *JobStatus) nextWith(c *job.Compiler, holds Omissions, now time.Time) time.Time {
	if OmissionOf(&j.Job.Job, j.Paused, j.Adjustments).Indefinite || j.Aside != "" {
		return time.Time{}
	}
	times, excluded, _ := c.DueTimes(&j.Job.Job) // an invalid job has no due times
	return holds.Next(past.DueTimes{Schedule: times, Except: excluded}, now)
}

// CalendarEndedText says that a job never runs again because the named calendar has run out, for JobStatus.CalendarEnded.
func CalendarEndedText(calendar string) string {
	return fmt.Sprintf("the calendar %q has no further day on which the job is due", calendar)
}
