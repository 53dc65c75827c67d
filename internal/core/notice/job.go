package notice

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Job is a job with its definition and its state. Its methods return the notices to send, and record them in that
// state.
type Job struct {
	health.Job
	// ReportedMissed is when the job last sent a notice about due times that it missed in a recent outage, or zero. It
	// keeps one outage from being reported twice.
	ReportedMissed time.Time
}

// Result is what the shard must write after a method of Job has run.
type Result struct {
	// Notices are the notices to send. The shard adds the name of its scheduler.
	Notices []run.Notice
	// StateChanged says that the job's state must be written, because replaying the events would not repeat the change.
	StateChanged bool
}

// Sync finds out what is wrong with j now, and tells each target of the conditions that it does not know yet. While the
// job is muted, it skips the conditions that began earlier, and a Sync after the mute sends those that still hold.
func (j Job) Sync(now time.Time) Result {
	found := j.Update(now)
	if !j.Watched() {
		return Result{StateChanged: found.StateChanged}
	}
	s := j.sender(now)
	s.StateChanged = found.StateChanged
	s.closeEarlyIncidents()
	s.closeHoldIncident()
	s.sendUnknownWork()
	var lasting []*health.Condition
	for i := range found.Conditions {
		c := &found.Conditions[i]
		c.New = c.New && !j.knowsOfDeadline(c)
		switch {
		case !c.New:
			lasting = append(lasting, c)
		case c.When == job.WhenFailing:
			s.sendFailure(*c)
		default:
			s.send(*c)
		}
	}
	if s.muted() {
		return s.Result
	}
	slices.SortStableFunc(lasting, func(a, b *health.Condition) int { return b.Began.Compare(a.Began) })
	for i, c := range lasting {
		s.newer = lasting[:i]
		s.send(*c)
	}
	if w := j.State.Watch; len(w.Recheck) > 0 || w.Unmuted || w.MutedFailure != nil {
		w.Recheck, w.Unmuted, w.MutedFailure = nil, false, nil
		s.StateChanged = true
	}
	return s.Result
}

// SyncAt returns when Sync must next be called if nothing else happens to the job, for example because a deadline
// passes or a rule's `every` allows a notice that it has held back. It returns zero if there is no such time.
func (j Job) SyncAt(now time.Time) time.Time {
	next := j.NextAt(now)
	for i := 0; j.Watched() && i < len(j.State.Watch.Throttles); i++ {
		t := &j.State.Watch.Throttles[i]
		if end := j.throttledUntil(t); t.Count > 0 && end.After(now) {
			next = instant.Sooner(next, end)
		}
	}
	return next
}

// Unsettled reports whether a scheduler that has just loaded the job must call Sync, because a notice may have become
// due while the shard had no owner.
func (j Job) Unsettled() bool {
	w := j.State.Watch
	mayOweNotice := w != nil && len(w.Throttles)+len(w.Recheck)+w.Failures > 0
	hasUnknownWork := w != nil && w.Unknown != nil
	return mayOweNotice || hasUnknownWork || j.State.Stall != nil || j.WatchIsOutdated()
}

// Edited updates the job's notice state after its definition has changed. old is the previous definition, or nil for a
// new job, and was says how the job was paused before the edit.
//
// If the job now has neither notify rules nor pause_after_failures, its open incidents are resolved. A rule that is new
// or has changed is marked for the next Sync, so that its targets learn of problems that began before the edit.
func (j Job) Edited(old *job.Job, was health.Pause, now time.Time) Result {
	s := j.sender(now)
	if j.Def != nil && len(j.Def.Notify) == 0 && j.Def.PauseAfterFailures == 0 {
		s.closeIncidents()
	}
	changed := j.Changed(old, was, now)
	s.StateChanged = s.StateChanged || changed
	isNewJob := old == nil && j.State.Unfinished() == 0 && j.State.LastResult() == nil
	if !j.Watched() || isNewJob {
		return s.Result
	}
	w := j.State.Watch
	for rule := range j.Def.Notify {
		existed := old != nil && rule < len(old.Notify)
		if existed && old.Notify[rule].Equal(&j.Def.Notify[rule]) {
			continue
		}
		w.Throttles = slices.DeleteFunc(w.Throttles, func(t jobstate.Throttle) bool { return t.Rule == rule })
		s.recheck(rule)
	}
	return s.Result
}

// MuteEnded is called when the job's mute has ended. It marks all rules, so that the next Sync tells their targets of
// the conditions that still hold.
func (j Job) MuteEnded(now time.Time) Result {
	s := j.sender(now)
	for rule := 0; j.Watched() && rule < len(j.Def.Notify); rule++ {
		j.State.Watch.Unmuted = true
		s.recheck(rule)
	}
	return s.Result
}

// recheck marks a rule, so that the next Sync tells its targets of the conditions that they have missed, even if the
// rule's `every` would hold the notice back.
func (s *sender) recheck(rule int) {
	if w := s.State.Watch; !slices.Contains(w.Recheck, rule) {
		w.Recheck = append(w.Recheck, rule)
	}
	s.StateChanged = true
}

// Deleted resolves the incidents of a job that is being deleted.
func (j Job) Deleted(now time.Time) Result {
	s := j.sender(now)
	s.closeIncidents()
	return s.Result
}
