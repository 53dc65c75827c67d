package shard

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// A run whose needs are met stays in Waiting until its job has room for it. So the job's rules apply
// as of the moment at which it begins, and runs that are released together do not displace each other.

// advanceWaiting releases the runs whose turn it is, and skips those whose time is up. Runs of
// backfills come last.
func (s *Shard) advanceWaiting(j *shardJob, now time.Time) {
	l := j.st.Links
	for _, ofBackfill := range []bool{false, true} {
		for i := 0; i < len(l.Waiting); i++ {
			before := len(l.Waiting)
			switch w := &l.Waiting[i]; {
			case (w.Backfill != "") != ofBackfill:
			case len(w.Unmet) == 0:
				s.release(j, w, now)
			case !now.Before(w.Until):
				s.expire(j, w, now)
			}
			i -= before - len(l.Waiting)
		}
	}
}

// release begins w, whose needs are met, skips it, or leaves it waiting.
func (s *Shard) release(j *shardJob, w *jobstate.Waiting, now time.Time) {
	if reason := cmp.Or(w.Skip, j.whyNotBegin(w)); reason != "" {
		s.skipWaiting(j, w.ID, reason, w.SkipNeed, now)
		return
	}
	var held string
	var until time.Time
	if !w.Trigger.Manual() || j.st.FindBackfill(w.Backfill).Repairs() {
		held, until = j.except.Blackout(now)
	}
	if held == "" && !j.hasTurn(w) {
		held = run.ReasonOverlap
	}
	if held == "" {
		own := *cmp.Or(w.Override, &jobstate.Override{})
		own.NeedsMet = true
		d := jobstate.Deferred{ID: w.ID, Due: w.Due, Trigger: w.Trigger, Backfill: w.Backfill, Override: &own, Late: w.Late}
		s.write(j)
		j.st.Links.StopWaiting(w.ID)
		s.proceed(j, d, now)
	} else if w.Met.IsZero() || !until.Equal(w.NotBefore) {
		w.Met, w.NotBefore = cmp.Or(w.Met, now.UTC()), until.UTC()
		ev := j.eventOnWaiting(w, nil)
		ev.Reason, ev.Until, ev.NotBefore = held, time.Time{}, w.NotBefore
		s.event(ev, now)
	}
}

// whyNotBegin returns the reason for which the rules of j skip w, or "". Only runs that were in its
// way at its due time count against it: they would have been so without the needs too.
func (j *shardJob) whyNotBegin(w *jobstate.Waiting) string {
	if reason := j.skips(w.Due); reason != "" && !w.Trigger.Manual() {
		return reason
	}
	switch {
	case w.Backfill != "" || w.Override.Timer() != "":
		return ""
	case j.def.Overlap == job.OverlapReplace && !w.Trigger.Manual() && j.hasNewer(w):
		return run.ReasonReplaced
	case j.def.Overlap == job.OverlapReplace || !w.Met.IsZero() || j.hasRoom():
		return ""
	}
	ready := j.st.Links.CountWaiting(func(o *jobstate.Waiting) bool { return o.Backfill == "" && !o.Met.IsZero() && o.Met.Before(w.Due) })
	inWay := ready + j.count(func(a *jobstate.Active) bool { return a.Backfill == "" && a.NotBefore.Before(w.Due) })
	switch {
	case j.def.Overlap == job.OverlapSkip && j.def.Each == "" && inWay >= j.def.AtOnce():
		return run.ReasonOverlap
	case inWay >= j.maxUnfinished() || ready >= maxDeferred-1:
		return run.ReasonQueueFull
	}
	return ""
}

// hasNewer reports whether a later due time than that of w has an unfinished run that could begin.
func (j *shardJob) hasNewer(w *jobstate.Waiting) bool {
	newer := func(trigger run.Trigger, due time.Time) bool { return !trigger.Manual() && due.After(w.Due) }
	return j.count(func(a *jobstate.Active) bool { return newer(a.Trigger, a.Due) }) > 0 ||
		slices.ContainsFunc(j.st.Deferred, func(d jobstate.Deferred) bool { return newer(d.Trigger, d.Due) }) ||
		j.st.Links.FirstWaiting(func(o *jobstate.Waiting) bool { return len(o.Unmet) == 0 && newer(o.Trigger, o.Due) }) != nil
}

// hasRoom reports whether another run of j can begin at once.
func (j *shardJob) hasRoom() bool {
	return !j.full() && len(j.st.Deferred) == 0 && j.st.Others() < j.maxUnfinished() && !j.st.Crowded()
}

// hasTurn reports whether w, whose needs are met, is next. With overlap: queue it waits for earlier due
// times, but not for blocked ones: a failed run does not stop the queue of a job without needs either.
func (j *shardJob) hasTurn(w *jobstate.Waiting) bool {
	b := j.st.FindBackfill(w.Backfill)
	switch {
	case b == nil && j.def.Overlap == job.OverlapReplace && w.Override.Timer() == "":
		return true
	case !j.hasRoom(), b != nil && b.Progress.Unfinished() >= b.Progress.Parallel:
		return false
	case j.def.Overlap != job.OverlapQueue:
		return true
	case b != nil && w.Due.After(b.Progress.Through):
		if _, more := j.nextOf(b); more {
			return false
		}
	}
	return j.st.Links.FirstWaiting(func(o *jobstate.Waiting) bool {
		return o.Due.Before(w.Due) && o.Backfill == w.Backfill && (o.Trigger == run.TriggerManual) == (w.Trigger == run.TriggerManual) && !o.Blocked()
	}) == nil
}
