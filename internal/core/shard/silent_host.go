package shard

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// A child cannot move to another worker, and neither can a run whose runs_on names a host. So while its host is
// silent, it is unknown and not lost: it keeps its place and its permit, and its worker's report settles it.

// killTakes is how long after its timeout a command is surely gone.
const killTakes = time.Minute

// pin notes whether a single host can take the dispatch r of a, and tells r. The note outlasts an edit
// of the job, as the command does.
func (s *Shard) pin(j *shardJob, a *jobstate.Active, r *run.Run, q queueKey) {
	to := ""
	if w := s.workers[r.RunsOn[host.Label]]; w != nil && !a.IsChild() {
		onlyOne := w.ID == a.Placed && len(s.workersFor(q)) == 1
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

// silent reports whether nothing is known of the process that holds a. One that has said goodbye has
// ended its commands, unless they are to outlive it.
func (s *Shard) silent(j *shardJob, a *jobstate.Active) bool {
	switch w := s.workers[a.Holder]; {
	case w == nil:
		return true
	case w.Incarnation > a.Incarnation, w.Available():
		return false
	case w.Status == member.StatusLeft || w.Died:
		return j.def != nil && j.rulesFor(a).OnWorkerExit == job.ExitKeep
	}
	return true
}

// staysUnknown reports whether the started run a outlasts the silence of its worker. A person's cancel
// ends it, but not overlap: replace, whose new run would start beside it.
func (s *Shard) staysUnknown(j *shardJob, a *jobstate.Active, now time.Time) bool {
	if a.Phase != phase.Running || !j.pinned(a) || !s.silent(j, a) || s.cancelEnds(a) {
		return false
	}
	if j.def == nil {
		return true
	}
	timeout, started := j.rulesFor(a).Timeout, cmp.Or(a.Started, a.Silent, now)
	return timeout == 0 || now.Before(started.Add(timeout+killTakes))
}

// cancelEnds reports whether a cancel ends a although its host does not confirm that. A lock must not pass
// on while the command may go on, so for its holder only a cancel counts that was sent while a was unknown.
func (s *Shard) cancelEnds(a *jobstate.Active) bool {
	return a.Cancel == run.ReasonCancelled && (a.Permit == nil || s.cancelledUnknown[a.ID])
}

// noteCancelOfUnknown remembers which holders of locks were unknown when somebody cancelled the run id. The
// next membership snapshot ends them, so the state need not have this.
func (s *Shard) noteCancelOfUnknown(j *shardJob, id run.ID) {
	for i := range j.st.Active {
		a := &j.st.Active[i]
		meant := a.ID == id || a.Parent == id
		if meant && a.Permit != nil && !a.Silent.IsZero() {
			s.cancelledUnknown[a.ID] = true
		}
	}
}

// markUnknown records the silence. Those who would hear of a failure hear of it once for the job, and for each permit.
func (s *Shard) markUnknown(j *shardJob, a *jobstate.Active, now time.Time) {
	a.Silent = now.UTC()
	s.write(j)
	if !j.watched() || j.st.Watch == nil || a.Permit == nil && j.st.Watch.FindIncident(run.WhenUnknown) != nil {
		return
	}
	n := noticeOf(a, &run.Event{State: a.State()})
	n.When, n.Host, n.To = run.WhenUnknown, a.Holder, j.targetsOfNextFailure(a.Trigger)
	if a.Permit != nil {
		n.Reason = run.Detailed(run.ReasonLock, a.Permit.Lock)
	}
	s.raise(j, n.When, n, string(a.ID)+" "+keyOf(now), now)
}

// followUnknown applies a membership snapshot to a run that is unknown.
func (s *Shard) followUnknown(j *shardJob, a *jobstate.Active, now time.Time) {
	switch {
	case !s.silent(j, a):
		a.Silent = time.Time{}
		s.write(j)
	case !s.staysUnknown(j, a, now):
		s.lose(j, a, run.ReasonWorkerLost, now)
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
