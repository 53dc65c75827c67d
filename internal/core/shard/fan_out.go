package shard

import (
	"fmt"
	"slices"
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
		fin := run.Event{State: run.StateSucceeded, Reason: missed, Outcome: outcome}
		was, ended := j.st.Watch.Clone(), *a
		s.end(j, a, fin, now)
		s.notifyHosts(j, &ended, was, &fin, now)
	}
}

// failureWait is how long the notice of a failure waits for the other hosts, which may hang or be down for days.
const failureWait = 5 * time.Minute

// failureNoticeAt returns when that time is over for a.
func failureNoticeAt(a *jobstate.Active) (time.Time, bool) {
	if f := a.FanOut; f != nil && !f.FailedAt.IsZero() && !f.Notified && f.Left > 0 && a.Cancel == "" && a.Trigger != run.TriggerBackfill {
		return f.FailedAt.Add(failureWait), true
	}
	return time.Time{}, false
}

// notifyFailedEarly writes the notice that the parent a would get at its end.
func (s *Shard) notifyFailedEarly(j *shardJob, a *jobstate.Active, now time.Time) {
	f := *a.FanOut
	s.notifyDead(j, a, &run.Event{
		State: run.StateDead, Reason: run.Detailed(run.ReasonHostsFailed, fmt.Sprintf("%s; not yet ended on %d more", &f.Results, f.Left)),
		Outcome: &run.Outcome{State: run.StateFailed, ExitCode: run.NoExitCode, Status: f.Status(), StderrLine: f.Cause},
	}, j.st.Watch.Failures+1, now)
	f.Notified, a.FanOut = true, &f
	s.write(j)
}

// notifyHosts writes the notices about a parent that has succeeded. While hosts are missed, the
// incidents stay open that a host causes when it is down or hangs.
func (s *Shard) notifyHosts(j *shardJob, a *jobstate.Active, was *jobstate.Watch, fin *run.Event, now time.Time) {
	missed := fin.Reason != "" && was != nil && j.watched() && a.Trigger != run.TriggerBackfill
	if missed {
		lasts := func(o jobstate.Incident) bool { return j.outlastsSuccess(o.When) }
		j.st.Watch.Open = slices.DeleteFunc(slices.Clone(was.Open), func(o jobstate.Incident) bool { return !lasts(o) })
		was.Open = slices.DeleteFunc(was.Open, lasts)
	}
	s.notifySucceeded(j, a, was, fin, now)
	if missed && !a.Trigger.Manual() {
		s.notify(j, job.WhenMissed, keyOf(a.Due), noticeOf(a, fin), now)
	}
}

// outlastsSuccess reports whether an incident stays open after a success that has missed hosts.
func (j *shardJob) outlastsSuccess(when job.When) bool {
	if when == job.WhenFailing {
		return j.st.Roster.Any(func(h jobstate.Host) bool { return h.Failed })
	}
	return when != job.WhenSkipped && when != job.WhenNotDone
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
