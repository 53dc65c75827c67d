package shard

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/core/dispatch"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// A child cannot move to another worker, and neither can a run whose runs_on names a host. Such a run is
// pinned: while its host is silent, package dispatch calls it unknown and not lost.

// killTakes is how long after its timeout a command is surely gone.
const killTakes = time.Minute

// pin notes whether a single host can take the dispatch r of a, and tells r. The note outlasts an edit
// of the job, as the command does.
func (s *Shard) pin(j *shardJob, a *jobstate.Active, r *run.Run, q placement.Target) {
	to := ""
	if w := s.workers[r.RunsOn[host.Label]]; w != nil && !a.IsChild() {
		onlyOne := w.ID == a.Placed && s.placer.Workers(q) == 1
		if onlyOne && !w.Temporary && w.CanRead(r.RunVersion(job.RunFeatures{Host: true})) {
			to = w.ID
		}
	}
	if to != a.PinnedTo {
		a.PinnedTo = to
		s.write(j)
	}
	r.Host, r.Pinned = cmp.Or(a.Host, to), j.pinned(a)
}

// pinned reports whether the shard waits for the host of a, however long that is silent.
func (j *shardJob) pinned(a *jobstate.Active) bool {
	if a.Location != "" || j.def != nil && j.rulesFor(a).Kind().Transactional() {
		return false
	}
	if !a.IsChild() {
		return a.PinnedTo != ""
	}
	if h := j.st.Roster.Find(a.Host); h != nil {
		return !h.Temporary && h.Removed.IsZero()
	}
	return a.PinnedTo != "" || a.Permit != nil // an edit or a deletion has dropped the host, whose command may still use the lock
}

// pinDropped keeps the runs of the hosts pinned that an edit has dropped from the roster old, because their commands go on.
func (j *shardJob) pinDropped(old *jobstate.Roster) {
	for i := range j.st.Active {
		a := &j.st.Active[i]
		if h := old.Find(a.Host); h != nil && a.Held() && !h.Temporary && h.Removed.IsZero() && j.st.Roster.Find(a.Host) == nil {
			a.PinnedTo = a.Host
		}
	}
}

// pinOf describes how long the shard waits for the host of a, or returns nil if a is not pinned. A person's
// cancel ends the wait, but not overlap: replace, whose new run would start beside it. A lock must not pass on
// while the command may go on, so for its holder only a cancel counts that was sent while a was unknown.
func (j *shardJob) pinOf(a *jobstate.Active, now time.Time) *dispatch.Pin {
	if !j.pinned(a) {
		return nil
	}
	cancelCounts := a.Permit == nil || a.CancelledUnknown
	pin := &dispatch.Pin{Cancelled: a.Cancel == run.ReasonCancelled && cancelCounts, Exclusive: a.Permit != nil}
	if j.def != nil && j.rulesFor(a).Timeout > 0 {
		pin.Until = cmp.Or(a.Started, a.Silent, now).Add(j.rulesFor(a).Timeout + killTakes)
	}
	return pin
}

// noteCancelOfUnknown marks the holders of locks that are unknown when the run id is cancelled. The next
// membership snapshot ends them.
func (j *shardJob) noteCancelOfUnknown(id run.ID) {
	for i := range j.st.Active {
		a := &j.st.Active[i]
		meant := a.ID == id || a.Parent == id
		if meant && a.Permit != nil && !a.Silent.IsZero() {
			a.CancelledUnknown = true
		}
	}
}

// markUnknown records that the result of a is unknown, because its host is silent.
func (s *Shard) markUnknown(j *shardJob, a *jobstate.Active, now time.Time) {
	a.Silent = now.UTC()
	s.write(j)
	if j.st.Watches(a) {
		s.notify(j, s.notices(j).Began(health.Unknown(a), now))
	}
}

// takeLateSuccess handles the success of an attempt that was given up as lost, so that nobody does its work again.
func (s *Shard) takeLateSuccess(j *shardJob, ev *run.Event, now time.Time) {
	if ev.Type != run.EventFinished || ev.Outcome == nil || ev.Outcome.State != run.StateSucceeded || j.def == nil {
		return
	}
	if a := j.st.FindDispatch(ev.Key()); a != nil && a.Host == ev.By && a.Attempt == ev.Attempt+1 { // its retry waits for the host
		s.write(j)
		a.Attempt--
		s.end(j, a, run.Event{State: run.StateSucceeded, Outcome: ev.Outcome}, now)
		return
	}
	for _, r := range j.st.Recent {
		if lost := r.State == run.StateDead && r.Took == 0; lost && r.ID == ev.Run && r.Attempts == ev.Attempt {
			s.write(j)
			s.markSucceeded(j, run.Request{Job: j.name, Run: r.ID, Due: r.Due, By: ev.By, Outputs: ev.Outcome.Outputs}, now)
		}
	}
}
