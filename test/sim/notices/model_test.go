package notices

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// modelJob is all that has happened to a job.
type modelJob struct {
	def      job.Job
	broken   bool
	features map[string]bool

	// What people have asked for.
	edited       time.Time // when its rules last changed
	limitsEdited time.Time // when its done_by or expected_duration last changed
	mutedUntil   time.Time
	unmuted      time.Time // when its last mute was found to be over
	paused       bool
	pausedUntil  time.Time
	skip         time.Time
	deadlineFrom time.Time // expect_success_within and done_by count from here

	// What its runs have done.
	runs                    map[run.ID]*modelRun
	success, successDue     time.Time
	failedDues              []time.Time // since the last success
	lastEnded               []run.ID    // the ten whose due times a backfill can make up for
	firstFailure            time.Time
	lastFailure             time.Time
	failuresSinceResume     int
	pausedByFailures        time.Time
	skips                   int
	skipsInterrupted        bool // by a due time that was missed, or has no worker
	firstSkip, lastSkip     time.Time
	incomplete              bool // its last success has missed hosts
	events                  []event
	told                    map[string][]*run.Notice // by target
	counted                 map[string][]*run.Notice // those that count for every
	incidents               map[[2]string]job.When   // the open ones, by target and ID
	succeededNow, missedNow time.Time
}

type modelRun struct {
	due, planned time.Time
	trigger      run.Trigger
	parent       run.ID
	waitsForNeed bool
	wasBlocked   bool // late is sent once for a run, and then may have had another cause
	everStarted  bool
	running      time.Time // since when
	hostFailed   time.Time // when it first failed on a host
	hostRetried  bool      // long is sent once for all hosts
	failureSent  bool
}

// event is something that each of its rules must send once.
type event struct {
	when job.When
	run  run.ID
	// once means that a target that has had such a notice since the last success need not get another.
	once bool
	// toldUpstream are the targets that know of the failed dependency behind it.
	toldUpstream []string
}

func newModelJob() *modelJob {
	return &modelJob{
		features: map[string]bool{}, runs: map[run.ID]*modelRun{}, told: map[string][]*run.Notice{},
		counted: map[string][]*run.Notice{}, incidents: map[[2]string]job.When{},
	}
}

func (j *modelJob) muted() bool { return !j.mutedUntil.IsZero() }

func (j *modelJob) pausedOnRequest() bool { return j.paused || j.def.Paused }

func (j *modelJob) watched() bool { return len(j.def.Notify) > 0 || j.def.PauseAfterFailures > 0 }

// changePause applies a change, and then what the manual says about the end of a pause.
func (j *modelJob) changePause(now time.Time, change func()) {
	isPaused := func() bool { return j.pausedOnRequest() || !j.pausedByFailures.IsZero() }
	wasOnRequest, wasPaused := j.pausedOnRequest(), isPaused()
	change()
	if wasOnRequest && !j.pausedOnRequest() {
		j.deadlineFrom = now
	}
	if wasPaused && !isPaused() {
		j.failuresSinceResume = 0
	}
}

func (j *modelJob) define(d job.Job, now time.Time) {
	old, wasWatched := j.def, j.watched()
	j.changePause(now, func() { j.def = d })
	if old.DoneBy != d.DoneBy || old.ExpectedDuration != d.ExpectedDuration {
		j.limitsEdited = now
	}
	if !reflect.DeepEqual(old.Notify, d.Notify) || old.ExpectSuccessWithin != d.ExpectSuccessWithin {
		j.edited = now
	}
	if !wasWatched { // a job without rules keeps no counts
		j.success, j.successDue, j.failedDues, j.skips, j.failuresSinceResume = time.Time{}, time.Time{}, nil, 0, 0
	}
	if hadDeadline := old.ExpectSuccessWithin > 0 || old.DoneBy != ""; !wasWatched || !hadDeadline && d.ExpectSuccessWithin > 0 {
		j.deadlineFrom = now
	}
	for name, has := range map[string]bool{"paused-in-file": d.Paused, "needs": len(d.Needs) > 0, "each": d.Each != ""} {
		if has {
			j.features[name] = true
		}
	}
}

func (j *modelJob) requested(r *run.Request, now time.Time) {
	switch r.Type {
	case run.RequestMute:
		j.features["mute"] = true
		if j.muted() || !r.Until.IsZero() {
			j.mutedUntil = latest(r.Until, now)
		}
	case run.RequestPause:
		j.features[map[bool]string{true: "pause", false: "timed-pause"}[r.Until.IsZero()]] = true
		j.paused, j.pausedUntil, j.pausedByFailures = true, r.Until, time.Time{}
	case run.RequestResume:
		j.changePause(now, func() { j.paused, j.pausedUntil, j.pausedByFailures = false, time.Time{}, time.Time{} })
	case run.RequestSkip:
		j.features["skip"], j.skip = true, r.Due
	}
}

// endHolds ends the mute, the pause and the skip whose time has passed.
func (j *modelJob) endHolds(now time.Time) {
	over := func(until time.Time) bool { return !until.IsZero() && !now.Before(until) }
	if over(j.mutedUntil) {
		j.mutedUntil, j.unmuted = time.Time{}, now
	}
	if over(j.pausedUntil) {
		j.changePause(now, func() { j.paused, j.pausedUntil = false, time.Time{} })
	}
	if over(j.skip) {
		j.skip, j.deadlineFrom = time.Time{}, now
	}
}

// reported follows an event of a worker.
func (j *modelJob) reported(ev *run.Event, now time.Time) {
	r := j.runs[ev.Run]
	if r == nil || ev.Incarnation == 0 {
		return
	}
	switch ev.Type {
	case run.EventStarting:
		r.everStarted, r.running = true, ev.At
	case run.EventFinished:
		r.running = time.Time{}
		if ev.Outcome.OutputBytes > 0 && r.trigger != run.TriggerBackfill {
			j.happened(event{when: job.WhenOutput, run: ev.Run})
		}
		if ev.Outcome.State == run.StateSucceeded {
			j.ended(ev.Run, &run.Event{State: run.StateSucceeded}, now)
		}
	}
}

// decided follows an event of the shard.
func (j *modelJob) decided(ev *run.Event, now time.Time) {
	switch ev.Type {
	case run.EventEnqueued, run.EventDeferred:
		r := j.runs[ev.Run]
		if r == nil {
			r = &modelRun{due: ev.Due, planned: ev.Due, trigger: ev.Trigger, parent: ev.Parent}
			j.runs[ev.Run] = r
		}
		if ev.Trigger == run.TriggerBackfill {
			r.trigger, j.features["backfill"] = ev.Trigger, true
		}
		waitsForNeed := run.BareReason(ev.Reason) == run.ReasonNeeds
		if r.waitsForNeed && !waitsForNeed {
			r.planned = now
		}
		r.waitsForNeed = waitsForNeed
		r.wasBlocked = r.wasBlocked || ev.Need != nil && ev.Need.Blocked
		begins := ev.Attempt == 1 && r.parent == "" && !r.trigger.Manual()
		switch {
		case begins && (ev.Type == run.EventEnqueued || j.def.Each != ""):
			j.skips = 0
		case begins && run.Reason(ev.Reason).LacksWorker():
			j.skipsInterrupted = j.skips > 0
		}
	case run.EventRetrying:
		j.features["retry"] = true
		if r := j.runs[ev.Run]; r != nil && j.runs[r.parent] != nil {
			j.runs[r.parent].hostRetried = true
		}
	case run.EventSkipped:
		j.skipped(ev, now)
		delete(j.runs, ev.Run)
	case run.EventEnded:
		j.ended(ev.Run, ev, now)
	}
}

// failOnHosts notes the failures that have waited five minutes for the other hosts.
func (j *modelJob) failOnHosts(now time.Time) {
	for id, r := range j.runs {
		waited := !r.hostFailed.IsZero() && now.Sub(r.hostFailed) >= 5*time.Minute
		if waited && !r.failureSent && r.trigger != run.TriggerBackfill && j.watched() {
			r.failureSent = true
			j.happened(event{when: job.WhenFailed, run: id})
		}
	}
}

func (j *modelJob) happened(e event) {
	if !j.muted() {
		j.events = append(j.events, e)
	}
}

func (j *modelJob) ended(id run.ID, ev *run.Event, now time.Time) {
	r := j.runs[id]
	if r == nil {
		r = &modelRun{due: ev.Due, trigger: ev.Trigger, parent: ev.Parent}
	}
	delete(j.runs, id)
	if r.parent == "" {
		defer func() { j.lastEnded = append(j.lastEnded[max(0, len(j.lastEnded)-9):], id) }()
	}
	switch {
	case r.parent != "":
		if parent := j.runs[r.parent]; parent != nil {
			parent.everStarted = parent.everStarted || r.everStarted
			if ev.State == run.StateDead && parent.hostFailed.IsZero() {
				parent.hostFailed = now
			}
		}
	case r.trigger == run.TriggerBackfill:
		recent := slices.Contains(j.lastEnded, run.NewID(j.def.Name, r.due, ""))
		lastFailure := len(j.failedDues) > 0 && j.failedDues[len(j.failedDues)-1].Equal(r.due) // however many skips have followed
		madeUpForFailure := (recent || lastFailure) && slices.ContainsFunc(j.failedDues, r.due.Equal) && !r.due.Before(j.successDue)
		if ev.State == run.StateSucceeded && madeUpForFailure {
			j.succeeded(r, ev, now)
		}
	case ev.State == run.StateSucceeded:
		j.succeeded(r, ev, now)
		j.happened(event{when: job.WhenSucceeded, run: id})
	case ev.State == run.StateDead:
		j.failed(r, now)
		if !r.failureSent {
			j.happened(event{when: job.WhenFailed, run: id})
		}
	case ev.State == run.StateSkipped:
		j.skipped(ev, now)
	}
}

func (j *modelJob) succeeded(r *modelRun, ev *run.Event, now time.Time) {
	j.success, j.successDue, j.succeededNow = now, latest(j.successDue, r.due), now
	j.failedDues, j.failuresSinceResume, j.skips = nil, 0, 0
	j.incomplete = ev.Reason != "" && r.trigger != run.TriggerBackfill
	if j.incomplete {
		j.missedNow = now
	}
}

func (j *modelJob) failed(r *modelRun, now time.Time) {
	if len(j.failedDues) == 0 {
		j.firstFailure = latest(cmp.Or(r.hostFailed, now), j.success)
	}
	j.failedDues, j.lastFailure = append(j.failedDues, r.due), now
	j.failuresSinceResume++
	pausedForGood := j.def.Paused || j.paused && j.pausedUntil.IsZero() || !j.pausedByFailures.IsZero()
	if limit := j.def.PauseAfterFailures; limit > 0 && j.failuresSinceResume >= limit && !pausedForGood {
		j.changePause(now, func() { j.paused, j.pausedUntil, j.pausedByFailures = false, time.Time{}, now })
	}
}

func (j *modelJob) skipped(ev *run.Event, now time.Time) {
	if ev.Trigger.Manual() || ev.Parent != "" {
		return
	}
	missed := event{when: job.WhenMissed, run: ev.Run}
	if ev.Need != nil && ev.Need.Failure != nil {
		missed.toldUpstream = ev.Need.Failure.Told
	}
	switch word, _, _ := strings.Cut(ev.Reason, ":"); word {
	case run.ReasonOverlap, run.ReasonReplaced, run.ReasonQueueFull:
		if j.skips == 0 {
			j.firstSkip, j.skipsInterrupted = now, false
		}
		j.skips, j.lastSkip = j.skips+max(ev.Count, 1), now
	case run.ReasonCalendar:
		j.features["calendar"] = true
	case run.ReasonPaused, run.ReasonEdited, run.ReasonDeleted, run.ReasonUpstreamNotDue:
	case run.ReasonUpstreamSkipped:
		if missed.once = true; ev.Need != nil && ev.Need.Blocked {
			j.missedNow = now
			j.happened(missed)
		}
	default:
		// A due time that the job has caught up on may share the notice of its outage.
		missed.once, j.missedNow = j.successDue.After(ev.Due), now
		j.skipsInterrupted = j.skips > 0
		j.happened(missed)
	}
}

// isDue reports whether the schedule has an hour, and no calendar excludes it.
func (j *modelJob) isDue(at time.Time) bool {
	if len(j.def.ExceptOn) > 0 && at.Format(time.DateOnly) == j.def.ExceptOn[0].Days {
		return false
	}
	switch strings.Fields(j.def.Schedule)[1] {
	case "3":
		return at.Hour() == 3
	case "*/6":
		return at.Hour()%6 == 0
	}
	return true
}

func (j *modelJob) nextDue(after time.Time) time.Time {
	at := after.Truncate(time.Hour).Add(time.Hour)
	for !j.isDue(at) {
		at = at.Add(time.Hour)
	}
	return at
}

// lastDue returns the last due time in the 24 hours before an instant, or zero.
func (j *modelJob) lastDue(before time.Time) time.Time {
	for at := before.Truncate(time.Hour); before.Sub(at) <= 24*time.Hour; at = at.Add(-time.Hour) {
		if j.isDue(at) {
			return at
		}
	}
	return time.Time{}
}

// unmet reports whether the job should be done by that time, and has not succeeded for it.
func (j *modelJob) unmet(by time.Time) bool {
	due := j.lastDue(by)
	return due.After(j.deadlineFrom) && due.After(j.successDue) && !due.Equal(j.skip) && !j.pausedOnRequest()
}

// lastDoneBy returns the latest time of done_by up to now.
func (j *modelJob) lastDoneBy(now time.Time) time.Time {
	clock, _ := time.Parse("15:04", j.def.DoneBy)
	by := time.Date(now.Year(), now.Month(), now.Day(), clock.Hour(), clock.Minute(), 0, 0, time.UTC)
	if by.After(now) {
		return by.AddDate(0, 0, -1)
	}
	return by
}
