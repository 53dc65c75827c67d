package shard

import (
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// A run of a job with each fans out where another would be dispatched: it becomes a parent, and gets a
// child for each host. Both are in Active. Needs, backfills, notices and Recent see only the parent.
// Workers, retries, locks and the overlap policy see only the children (children.go).

// fansOut reports whether a is to become a parent. A run that had started before its job got each is not.
func (j *shardJob) fansOut(a *jobstate.Active) bool {
	return j.def != nil && (j.def.Each != "" || len(a.RequestedHosts()) > 0) && !a.IsChild() && a.Attempt == 1 && a.Takeovers == 0
}

// whyNoHosts returns why a cannot fan out now, or "".
func (s *Shard) whyNoHosts(j *shardJob, a *jobstate.Active) string {
	switch {
	case !s.snapshotted:
		return run.Detailed(run.ReasonNoWorker, justTakenOver)
	case len(a.RequestedHosts()) > 0 || len(j.st.Roster.Expected()) > 0:
		return ""
	case len(j.def.Hosts) == 0:
		if reason := s.whyHeld(placement.Target{Cluster: j.def.Cluster, Queue: run.QueueRuns, Need: member.NeedOfJob(j.def)}); reason != "" {
			return reason
		}
	}
	return run.Detailed(run.ReasonNoWorker, "all hosts of the job were removed")
}

// fanOut turns a into a parent. r is what it would have been dispatched as.
func (s *Shard) fanOut(j *shardJob, a *jobstate.Active, r *run.Run, envNames []string, now time.Time) {
	s.write(j)
	s.updateRoster(j, now)
	hosts := a.RequestedHosts()
	if len(hosts) == 0 {
		hosts = j.st.Roster.Expected()
	}
	if len(hosts) == 0 {
		return // the roster has just changed, and admit asks again
	}
	if len(hosts) > job.MaxHosts {
		s.giveUp(j, a, nil, run.ReasonHostsFull, now)
		return
	}
	j.st.Fence++
	a.BecomeParent(len(hosts), now)
	a.Fence, a.Cluster = j.st.Fence, r.Cluster
	ev := s.enqueuedEvent(j, a, r, envNames)
	ev.Hosts = hosts
	s.event(ev, now)
	parent := *a
	for _, host := range hosts {
		s.beginChild(j, &parent, host, now)
	}
}

// noteCause keeps why the child a has failed, if it is the first of its parent, or the first that is news.
func (s *Shard) noteCause(j *shardJob, a *jobstate.Active, outcome *run.Outcome, reason string) {
	const most = 200 // characters
	parent, h := j.st.Root(a), j.st.Roster.Find(a.Host)
	isNew := h != nil && !h.Failed
	if f := parent.FanOut; f != nil && (f.Cause == "" || isNew && !f.NewFailure) {
		parent.FanOut = new(*f)
		parent.FanOut.NewFailure = isNew
		parent.FanOut.Cause = fmt.Sprintf("%s: %.*s", a.Host, most, run.ShortWhy(reason, outcome))
		s.write(j)
	}
}

// endParent gives a parent whose children have all ended the one result of its due time.
func (s *Shard) endParent(j *shardJob, a *jobstate.Active, now time.Time) {
	s.write(j)
	f := a.FanOut
	r, missed := &f.Results, run.Detailed(run.ReasonHostsMissed, f.Results.String())
	outcome := &run.Outcome{
		State: run.StateCancelled, ExitCode: run.NoExitCode, Status: f.Status(),
		StartedAt: a.Started, EndedAt: instant.Latest(a.Started, f.EndedAt), StderrLine: f.Cause,
	}
	switch {
	case a.Cancel != "":
		s.end(j, a, run.Event{State: run.StateCancelled, Reason: a.Cancel, Outcome: outcome}, now)
	case r.Failed.Count > 0, r.Succeeded > 0 && r.Missed.Count > 0 && len(a.RequestedHosts()) > 0:
		outcome.State = run.StateFailed
		s.giveUp(j, a, outcome, run.Detailed(run.ReasonHostsFailed, r.String()), now)
	case r.Cancelled.Count > 0:
		if f.Reason == run.ReasonDeleted && r.Succeeded == 0 {
			s.keepDeletedTimer(j, a.Override, a.Due, now)
		}
		s.end(j, a, run.Event{State: run.StateCancelled, Reason: f.Reason, Outcome: outcome}, now)
	case r.Succeeded == 0 && j.st.ByTimer(a):
		s.giveUp(j, a, nil, missed, now)
	case r.Succeeded == 0 && (r.Missed.Count == 0 || jobstate.OccasionOfSkip(f.Reason) != job.WhenMissed):
		s.end(j, a, run.Event{State: run.StateSkipped, Reason: f.Reason}, now)
	case r.Succeeded == 0:
		s.end(j, a, run.Event{State: run.StateSkipped, Reason: missed}, now)
	default:
		if outcome.State = run.StateSucceeded; r.Missed.Count == 0 {
			missed = ""
		}
		s.end(j, a, run.Event{State: run.StateSucceeded, Reason: missed, Outcome: outcome}, now)
	}
}

// cancelParent cancels the children of a, which ends with the last of them.
func (s *Shard) cancelParent(j *shardJob, a *jobstate.Active, reason string, now time.Time) {
	a.MarkRecalled(reason, true)
	ev := s.eventOn(j, a, run.EventRecalling)
	ev.Reason, ev.State = reason, run.StateCancelled
	s.event(ev, now)
	for _, id := range unfinished(j.st, func(c *jobstate.Active) bool { return c.Parent == ev.Run && c.Cancel != reason }) {
		s.cancelActive(j, j.st.Find(id), reason, now)
	}
}
