package runs

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// The policies of a job with each apply host by host, as if each host had its own cron. Only
// max_parallel and stop_on_failure look at the others.

// beginChild makes the child of a parent for a host.
func (rs *Runs) beginChild(j *store.Job, parent *jobstate.Active, host string, now time.Time) {
	child := j.State.Insert(jobstate.Active{
		ID: run.ChildID(parent.ID, host), Parent: parent.ID, Host: host, Due: parent.Due, NotBefore: parent.NotBefore, Waited: parent.Waited,
		Trigger: parent.Trigger, Cluster: parent.Cluster, Attempt: 1, Phase: phase.Arrived,
	})
	if j.State.OriginOf(parent) == admission.Scheduled {
		child.NotBefore = child.NotBefore.Add(jitter(j.Def.Jitter, child.ID))
	}
	if reason := rs.forgetIfGone(j, host, now); reason != "" {
		rs.EndUnstarted(j, child, reason, now)
	} else if j.State.Roster.Find(host) == nil {
		rs.EndUnstarted(j, child, run.ReasonHostRemoved, now)
	}
}

// whyStopped returns why a must not start although its time has come, if it is a child, or "".
func whyStopped(j *store.Job, a *jobstate.Active) run.Reason {
	if !a.IsChild() {
		return ""
	}
	if h := j.State.Roster.Find(a.Host); j.State.Roster != nil && (h == nil || !h.Removed.IsZero()) {
		return run.ReasonHostRemoved
	}
	// A job that loses each during a rollout loses stop_on_failure too, so the stricter rule applies.
	lostEach := j.Def.Each == "" && a.Reason == run.ReasonMaxParallel
	stops := j.Def.StopOnFailure || lostEach
	if f := j.State.Root(a).FanOut; f != nil && f.Results.Failed.Count > 0 && stops && a.Attempt == 1 {
		return run.ReasonStopped
	}
	return ""
}

// EndParents ends the parents that have no children left, and reports whether there were any.
func (rs *Runs) EndParents(j *store.Job, now time.Time) bool {
	ended := store.Unfinished(j.State, func(a *jobstate.Active) bool { return a.FanOut != nil && a.FanOut.Left <= 0 })
	for _, id := range ended {
		rs.endParent(j, j.State.Find(id), now)
	}
	return len(ended) > 0
}

// SortedSet returns the names in order, each once.
func SortedSet(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

// RollsOut reports whether j has hosts that wait for their turn.
func (rs *Runs) RollsOut(j *store.Job) bool {
	return j.State.Roster != nil && rs.waiting[j.Name] != nil
}
