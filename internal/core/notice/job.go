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

// Job is a job as its shard knows it.
type Job struct {
	health.Job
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

// Sync updates the health of j, and tells each target of the conditions that it does not know yet.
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

// SyncAt returns when time alone gives Sync something to do, or zero.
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

// Unsettled reports whether a new owner must call Sync, because something may have become due without an owner.
func (j Job) Unsettled() bool {
	w := j.State.Watch
	mayOweNotice := w != nil && len(w.Throttles)+len(w.Recheck)+w.Failures > 0
	hasUnknownWork := w != nil && w.Unknown != nil
	return mayOweNotice || hasUnknownWork || j.State.Stall != nil || j.WatchIsOutdated()
}

// Edited follows a new definition. old is the one from before, or nil, and was the pause.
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

// MuteEnded lets the next Sync send all conditions that still hold.
func (j Job) MuteEnded(now time.Time) Result {
	s := j.sender(now)
	for rule := 0; j.Watched() && rule < len(j.Def.Notify); rule++ {
		j.State.Watch.Unmuted = true
		s.recheck(rule)
	}
	return s.Result
}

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
