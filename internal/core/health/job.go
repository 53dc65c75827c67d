package health

import (
	"cmp"
	"slices"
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
	// LockHolders explain, by job, why a run waits for its lock.
	LockHolders map[string]*run.Ticket
	// Timer is the first timer that is due and cannot fire, or nil.
	Timer *WaitingTimer
	// LoadedAt is when the shard got its present owner.
	LoadedAt time.Time
}

// NeedsWatch reports whether a definition has notices or deadlines, or needs its failures counted. def may be nil.
func NeedsWatch(def *job.Job) bool {
	if def == nil {
		return false
	}
	return len(def.Notify) > 0 || def.PauseAfterFailures > 0 || hasDeadline(def)
}

func hasDeadline(def *job.Job) bool { return def.ExpectSuccessWithin > 0 || def.DoneBy != "" }

// Watched reports whether j has the Watch that it needs. The state of an earlier release may lack it at first.
func (j Job) Watched() bool { return NeedsWatch(j.Def) && j.State.Watch != nil }

// WatchIsOutdated reports whether the state does not fit the definition, so that Changed must be called.
func (j Job) WatchIsOutdated() bool {
	w := j.State.Watch
	if !j.Watched() {
		return w != nil || NeedsWatch(j.Def)
	}
	expectFits := (j.Def.ExpectSuccessWithin == 0) == j.expectFrom().IsZero()
	doneByFits := (j.Def.DoneBy == "") == j.doneByFrom().IsZero()
	return !expectFits || !doneByFits
}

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
	case j.State.Adjustments.PausedAfterFailures > 0:
		return PausedByFailures
	}
	return PausedOnRequest
}

// Changed follows an edit of j, or a pause or its end, which took effect at an instant. old is the
// definition from before, or nil, and was the pause.
func (j Job) Changed(old *job.Job, was Pause, at time.Time) (stateChanged bool) {
	firstDeadline := old != nil && !hasDeadline(old) && j.Def.ExpectSuccessWithin > 0
	if !j.WatchIsOutdated() && was == j.Pause() && !firstDeadline {
		return false
	}
	if !NeedsWatch(j.Def) {
		j.State.Watch = nil
		return true
	}
	at = at.UTC()
	if j.State.Watch == nil {
		j.startWatching(at)
	}
	if was != NotPaused && j.Pause() == NotPaused {
		j.noteResume(at)
	}
	meantToRunAgain := was == PausedOnRequest && j.Pause() != PausedOnRequest
	if meantToRunAgain || firstDeadline {
		j.State.Watch.Since = at
	}
	j.watchDeadlines(old, was, at)
	j.followPause(at)
	return true
}

// startWatching takes over the failures so far, so that the first targets of a failing job are told.
// They do not count for pause_after_failures.
func (j Job) startWatching(at time.Time) {
	failures := slices.DeleteFunc(jobstate.FailuresInRow(j.State.Recent), func(r jobstate.Summary) bool { return r.Repeat })
	j.State.Watch = &jobstate.Watch{Since: at, Failures: len(failures), FailuresBeforeResume: len(failures)}
}

func (j Job) noteResume(at time.Time) {
	if j.Def.PauseAfterFailures > 0 {
		j.State.Watch.FailuresBeforeResume = j.State.Watch.Failures
	}
	j.DelayTimersUntil(at)
}

// watchDeadlines records from when the deadlines count, unless Watch.Since says that.
func (j Job) watchDeadlines(old *job.Job, was Pause, now time.Time) {
	w := j.State.Watch
	before := Job{Def: cmp.Or(old, j.Def), State: j.State}
	switch {
	case j.Def.ExpectSuccessWithin == 0:
		w.ExpectFrom, w.Stops = time.Time{}, nil
	case j.expectFrom().IsZero():
		w.ExpectFrom = cmp.Or(before.impliedStart(job.WhenNoSuccess, was), now)
	}
	switch {
	case j.Def.DoneBy == "":
		w.DoneByFrom, w.Excused = time.Time{}, nil
	case j.doneByFrom().IsZero():
		w.DoneByFrom = cmp.Or(before.impliedStart(job.WhenNotDone, was), now)
	}
}

// expectFrom returns since when expect_success_within is watched, or zero.
func (j Job) expectFrom() time.Time {
	return cmp.Or(j.State.Watch.ExpectFrom, j.impliedStart(job.WhenNoSuccess, j.Pause()))
}

// doneByFrom returns since when done_by is watched, or zero.
func (j Job) doneByFrom() time.Time {
	return cmp.Or(j.State.Watch.DoneByFrom, j.impliedStart(job.WhenNotDone, j.Pause()))
}

// impliedStart returns Watch.Since if releases up to 0.8 watch a deadline too, and else zero. They do so only
// if a rule asks for its notice, and not during a pause.
func (j Job) impliedStart(kind job.When, pause Pause) time.Time {
	isSet := j.Def.DoneBy != ""
	if kind == job.WhenNoSuccess {
		isSet = j.Def.ExpectSuccessWithin > 0
	}
	if isSet && j.Def.NotifiesOn(kind) && pause != PausedOnRequest {
		return j.State.Watch.Since
	}
	return time.Time{}
}

// nextDue returns the first due time after an instant that no calendar or blackout excludes, or zero.
func (j Job) nextDue(after time.Time) time.Time {
	if j.Schedule == nil {
		return time.Time{}
	}
	due, _, _ := j.Exclusions.Next(j.Schedule, after)
	return due.UTC()
}
