package notice

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/schedule"
)

// Job is a job as its shard knows it.
type Job struct {
	// Def is nil if the job has no definition.
	Def   *job.Job
	State *jobstate.JobState

	// Schedule gives the due times, and Exclusions those that do not run. Both may be nil.
	Schedule   *schedule.Schedule
	Exclusions *job.Exclusions

	// Workers explain why a run is late.
	Workers member.Workers
	// ReportedMissed is when the job last reported due times that it has missed in a recent outage, or zero.
	ReportedMissed time.Time
}

// Result is what the shard must write.
type Result struct {
	// Notices lack only the name of their scheduler.
	Notices []run.Notice
	// StateChanged says that the job's state has changed in a way that the events do not show.
	StateChanged bool
}

// NeedsWatch reports whether a definition has notices, or needs its failures counted. def may be nil.
func NeedsWatch(def *job.Job) bool {
	if def == nil {
		return false
	}
	return len(def.Notify) > 0 || def.PauseAfterFailures > 0
}

// watched is false for a moment after a scheduler has taken over a state from a release without notices.
func (j Job) watched() bool { return NeedsWatch(j.Def) && j.State.Watch != nil }

// Pause says why a job is paused.
type Pause int

// The reasons for a pause.
const (
	NotPaused Pause = iota
	// PausedByFailures is the pause of pause_after_failures. Nobody may know of it, so the deadlines still apply.
	PausedByFailures
	// PausedOnRequest suspends expect_success_within and done_by.
	PausedOnRequest
)

// Pause returns why j is paused.
func (j Job) Pause() Pause {
	switch {
	case j.Def == nil:
		return NotPaused
	case j.Def.Paused:
		return PausedOnRequest
	case !j.State.Paused:
		return NotPaused
	case j.State.Holds.PausedAfterFailures > 0:
		return PausedByFailures
	}
	return PausedOnRequest
}

// Changed follows an edit of j, or a pause or its end. old is the definition from before, or nil,
// and was the pause.
func (j Job) Changed(old *job.Job, was Pause, now time.Time) Result {
	s := j.sender(now)
	switch {
	case !NeedsWatch(j.Def):
		s.stopWatching()
	case j.State.Watch == nil:
		j.State.Watch = &jobstate.Watch{Since: now.UTC()}
		s.StateChanged = true
		s.applyNewRules(nil) // a run may have become late under rules that were removed since
	default:
		s.adjustCounts(old, was)
		s.applyNewRules(old)
	}
	return s.Result
}

// Deleted resolves the incidents of a job that is being deleted.
func (j Job) Deleted(now time.Time) Result {
	s := j.sender(now)
	s.stopWatching()
	return s.Result
}

// SkipEnded follows a due time that was skipped on request.
func (j Job) SkipEnded(now time.Time) Result {
	s := j.sender(now)
	if j.watched() {
		s.restartDeadlines()
	}
	return s.Result
}

// MuteEnded sends the conditions that still hold. until is when the mute was to end.
func (j Job) MuteEnded(until, now time.Time) Result {
	s := j.sender(now)
	if j.watched() {
		s.sendConditionsAfterMute(until)
		j.State.Watch.MutedFailure = nil
	}
	return s.Result
}

// adjustCounts sets from when the deadlines and pause_after_failures count.
func (s *sender) adjustCounts(old *job.Job, was Pause) {
	w, pause := s.State.Watch, s.Pause()
	resumed := was != NotPaused && pause == NotPaused
	if resumed && s.Def.PauseAfterFailures > 0 {
		w.FailuresBeforeResume = w.Failures
		s.StateChanged = true
	}

	meantToRunAgain := was == PausedOnRequest && pause != PausedOnRequest
	// Both deadlines count from one time, so a restart would also drop today's done_by.
	hadNoDeadline := old != nil && old.ExpectSuccessWithin == 0 && old.DoneBy == ""
	firstDeadline := hadNoDeadline && s.Def.ExpectSuccessWithin > 0
	if meantToRunAgain || firstDeadline {
		s.restartDeadlines()
	}
}

// restartDeadlines lets expect_success_within and done_by count from now.
func (s *sender) restartDeadlines() {
	s.State.Watch.Since = s.now.UTC()
	s.StateChanged = true
}
