package runs

import (
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// A run of a job with each fans out where another would be dispatched: it becomes a parent, and gets a
// child for each host. Both are in Active. Needs, backfills, notices and Recent see only the parent.
// Workers, retries, locks and the overlap policy see only the children (children.go).

// fansOut reports whether a is to become a parent. A run that had started before its job got each is not.
func fansOut(j *store.Job, a *jobstate.Active) bool {
	return j.Defines(a) && (j.Def.Each != "" || len(a.RequestedHosts()) > 0) && !a.IsChild() && a.Attempt == 1 && a.Takeovers == 0
}

// whyNoHosts returns why a cannot fan out now, or "".
func (rs *Runs) whyNoHosts(j *store.Job, a *jobstate.Active) string {
	switch {
	case !rs.store.Snapshotted:
		return run.Detailed(run.ReasonNoWorker, justTakenOver)
	case len(a.RequestedHosts()) > 0 || len(j.State.Roster.Expected()) > 0:
		return ""
	case len(j.Def.Hosts) == 0:
		if reason := rs.whyUnserved(placement.Target{Cluster: j.Def.Cluster, Queue: run.QueueRuns, Need: member.NeedOfJob(j.Def)}); reason != "" {
			return reason
		}
	}
	return run.Detailed(run.ReasonNoWorker, "all hosts of the job were removed")
}

// fanOut turns a into a parent. r is what it would have been dispatched as.
func (rs *Runs) fanOut(j *store.Job, a *jobstate.Active, r *run.Run, envNames []string, now time.Time) {
	rs.store.Write(j)
	rs.UpdateRoster(j, now)
	hosts := a.RequestedHosts()
	if len(hosts) == 0 {
		hosts = j.State.Roster.Expected()
	}
	if len(hosts) == 0 {
		return // the roster has just changed, and admit asks again
	}
	if len(hosts) > job.MaxHosts {
		rs.giveUp(j, a, nil, run.ReasonHostsFull, now)
		return
	}
	j.State.Fence++
	a.BecomeParent(len(hosts), now)
	a.Fence, a.Cluster = j.State.Fence, r.Cluster
	ev := rs.enqueuedEvent(j, a, r, envNames)
	ev.Hosts = hosts
	rs.store.Event(ev, now)
	parent := *a
	for _, host := range hosts {
		rs.beginChild(j, &parent, host, now)
	}
}

// noteCause keeps why the child a has failed, if it is the first of its parent, or the first that is news.
func (rs *Runs) noteCause(j *store.Job, a *jobstate.Active, outcome *run.Outcome, reason string) {
	const most = 200 // characters
	parent, h := j.State.Root(a), j.State.Roster.Find(a.Host)
	isNew := h != nil && !h.Failed
	if f := parent.FanOut; f != nil && (f.Cause == "" || isNew && !f.NewFailure) {
		parent.FanOut = new(*f)
		parent.FanOut.NewFailure = isNew
		parent.FanOut.Cause = fmt.Sprintf("%s: %.*s", a.Host, most, run.ShortWhy(reason, outcome))
		rs.store.Write(j)
	}
}

// endParent gives a parent whose children have all ended the one result of its due time.
func (rs *Runs) endParent(j *store.Job, a *jobstate.Active, now time.Time) {
	rs.store.Write(j)
	f := a.FanOut
	r, missed := &f.Results, run.Detailed(run.ReasonHostsMissed, f.Results.String())
	outcome := &run.Outcome{
		State: run.StateCancelled, ExitCode: run.NoExitCode, Status: f.Status(),
		StartedAt: a.Started, EndedAt: instant.Latest(a.Started, a.WithoutSuspended(f.EndedAt)), Held: f.HeldBeforeEnd(), StderrLine: f.Cause,
	}
	switch {
	case a.Cancel != "":
		rs.End(j, a, run.Event{State: run.StateCancelled, Reason: a.Cancel, Outcome: outcome}, now)
	case r.Failed.Count > 0, r.Succeeded > 0 && r.Missed.Count > 0 && len(a.RequestedHosts()) > 0:
		outcome.State = run.StateFailed
		rs.giveUp(j, a, outcome, run.Detailed(run.ReasonHostsFailed, r.String()), now)
	case r.Cancelled.Count > 0:
		if f.Reason == run.ReasonDeleted && r.Succeeded == 0 {
			rs.keepDeletedTimer(j, a.Override, a.Due, now)
		}
		rs.End(j, a, run.Event{State: run.StateCancelled, Reason: f.Reason, Outcome: outcome}, now)
	case r.Succeeded == 0 && j.State.ByTimer(a):
		rs.giveUp(j, a, nil, missed, now)
	case r.Succeeded == 0 && (r.Missed.Count == 0 || jobstate.OccasionOfSkip(f.Reason) != job.WhenMissed):
		rs.End(j, a, run.Event{State: run.StateSkipped, Reason: f.Reason}, now)
	case r.Succeeded == 0:
		rs.End(j, a, run.Event{State: run.StateSkipped, Reason: missed}, now)
	default:
		if outcome.State = run.StateSucceeded; r.Missed.Count == 0 {
			missed = ""
		}
		rs.End(j, a, run.Event{State: run.StateSucceeded, Reason: missed, Outcome: outcome}, now)
	}
}
