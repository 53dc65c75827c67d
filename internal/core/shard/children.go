package shard

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// The policies of a job with each apply host by host, as if each host had its own cron. Only
// max_parallel and stop_on_failure look at the others.

const (
	// maxPerHost bounds the unfinished children of a job on one host.
	maxPerHost = 100
	// sharedRoom is the number of unfinished runs from which a host gets a child only if it has none. The
	// rest is kept for a child and a parent for each host, so that hosts that hang take no room from the others.
	sharedRoom = job.MaxUnfinished - 2*job.MaxHosts
	// requestWait is how long a requested run waits for a host that is down.
	requestWait = time.Minute
)

// beginChild makes the child of a parent for a host, and applies the job's policies to it.
func (s *Shard) beginChild(j *shardJob, parent *jobstate.Active, host string, now time.Time) {
	child := jobstate.Active{
		ID: run.ChildID(parent.ID, host), Parent: parent.ID, Host: host, Due: parent.Due, NotBefore: parent.NotBefore,
		Trigger: parent.Trigger, Cluster: parent.Cluster, Attempt: 1, State: run.StateWaiting,
	}
	if child.Trigger == run.TriggerSchedule {
		child.NotBefore = child.NotBefore.Add(jitter(j.def.Jitter, child.ID))
	}
	reason := s.forgetIfGone(j, host, now)
	if reason == "" {
		reason = s.admitOnHost(j, parent, host, now)
	}
	a := j.st.Insert(child)
	if reason != "" {
		s.endUnstarted(j, a, reason, now)
	} else if !s.stage(j, a, now) { // the ledger shows all hosts from the start
		ev := s.eventOn(j, a, run.EventDeferred)
		ev.Trigger, ev.NotBefore, ev.Reason = a.Trigger, a.NotBefore.UTC(), run.ReasonJitter
		s.event(ev, now)
	}
}

// admitOnHost ends the runs on a host that a new child of parent replaces. It returns why that child is skipped, or "".
func (s *Shard) admitOnHost(j *shardJob, parent *jobstate.Active, host string, now time.Time) string {
	if h := j.st.Roster.Find(host); h == nil || !h.Removed.IsZero() {
		return run.ReasonHostRemoved
	}
	if j.def.CatchUp.Policy == job.CatchUpLast && !parent.Trigger.Manual() {
		for _, id := range unfinished(j.st, func(a *jobstate.Active) bool {
			return a.Host == host && a.Attempt == 1 && a.Waits == run.ReasonHostDown && !a.Trigger.Manual() && a.Due.Before(parent.Due)
		}) {
			s.endUnstarted(j, j.st.Find(id), run.ReasonHostDown, now)
		}
	}
	// Backfills, repairs and timers wait for their turn. So do runs that their needs have released together.
	patient := parent.Backfill != "" || parent.Trigger == run.TriggerRequeue || parent.Override.Timer() != ""
	inWay := func(a *jobstate.Active) bool {
		return a.RunsOn(host) && j.st.Root(a).Backfill == "" && !j.st.ByTimer(a) && (parent.Trigger.Manual() || j.st.Root(a).NotBefore.Before(parent.Due))
	}
	switch {
	case patient:
	case j.def.Overlap == job.OverlapSkip && j.count(inWay) > 0:
		return run.ReasonOverlap
	case j.def.Overlap == job.OverlapReplace:
		s.cancelAll(j, run.ReasonReplaced, func(a *jobstate.Active) bool { return a.RunsOn(host) }, now)
	}
	n := j.count(func(a *jobstate.Active) bool { return a.Host == host && a.Cancel == "" })
	if !patient && (n >= min(cmp.Or(j.def.MaxUnfinished, maxPerHost), maxPerHost) || n > 0 && len(j.st.Active) >= sharedRoom) || len(j.st.Active) >= job.MaxUnfinished {
		return run.ReasonQueueFull
	}
	return ""
}

// inProgress reports whether a takes one of the places of max_parallel. It keeps it between attempts. While
// its host is down, it does so only if its result decides whether the others start.
func (j *shardJob) inProgress(a *jobstate.Active) bool {
	return a.FanOut == nil && (a.State != run.StateWaiting || a.Permit != nil ||
		a.Attempt > 1 && (a.Waits == "" || j.def.StopOnFailure && run.HeldBack(a.Waits)))
}

// orphaned reports whether a still waits for its turn in a rollout, although its job has lost each. The limits
// have gone with that, so the strictest apply.
func (j *shardJob) orphaned(a *jobstate.Active) bool {
	return j.def.Each == "" && a.Waits == run.ReasonMaxParallel
}

func (j *shardJob) maxParallel(a *jobstate.Active) int {
	if j.orphaned(a) {
		return 1
	}
	return j.def.MaxParallel
}

// whyNoTurn returns why the child a has to wait for other runs of its job, or "".
func (j *shardJob) whyNoTurn(a *jobstate.Active) string {
	if !a.IsChild() || j.inProgress(a) {
		return ""
	}
	before := func(b *jobstate.Active) bool {
		return cmp.Or(cmp.Compare(min(a.Attempt, 2), min(b.Attempt, 2)), b.Due.Compare(a.Due), j.compareHosts(b.Host, a.Host), compareRuns(b, a)) < 0
	}
	if j.def.Overlap != job.OverlapAllow && j.count(func(b *jobstate.Active) bool { return b.RunsOn(a.Host) && (j.inProgress(b) || before(b)) }) > 0 {
		return run.ReasonHostBusy
	}
	if most := j.maxParallel(a); most > 0 && j.count(func(b *jobstate.Active) bool { return j.inProgress(b) || b.Waits == run.ReasonMaxParallel && before(b) }) >= most {
		return run.ReasonMaxParallel
	}
	return ""
}

// whyStopped returns why a must not start although its time has come, if it is a child, or "".
func (j *shardJob) whyStopped(a *jobstate.Active) string {
	if !a.IsChild() {
		return ""
	}
	if h := j.st.Roster.Find(a.Host); j.st.Roster != nil && (h == nil || !h.Removed.IsZero()) {
		return run.ReasonHostRemoved
	}
	if f := j.st.Root(a).FanOut; f != nil && f.Results.Failed.Count > 0 && (j.def.StopOnFailure || j.orphaned(a)) && a.Attempt == 1 {
		return run.ReasonStopped
	}
	return ""
}

// advanceChildren follows up on what a Step has changed in j: it stops children, starts those whose
// turn has come, and ends the parents that have none left.
func (s *Shard) advanceChildren(j *shardJob, now time.Time) {
	if !slices.ContainsFunc(j.st.Active, func(a jobstate.Active) bool { return a.FanOut != nil }) {
		return
	}
	if j.def != nil {
		for _, id := range unfinished(j.st, func(a *jobstate.Active) bool { return a.State == run.StateWaiting && j.whyStopped(a) != "" }) {
			a := j.st.Find(id)
			s.endUnstarted(j, a, j.whyStopped(a), now)
		}
		for s.snapshotted && s.startTurns(j, now) {
			continue // a child that could not start has left its place to another
		}
	}
	for _, id := range unfinished(j.st, func(a *jobstate.Active) bool { return a.FanOut != nil && a.FanOut.Left <= 0 }) {
		s.endParent(j, j.st.Find(id), now)
	}
	s.scheduleWake(j)
}

// startTurns dispatches the children that no longer wait for other runs of j. It reports whether there were any.
func (s *Shard) startTurns(j *shardJob, now time.Time) (started bool) {
	full := func() bool { return j.def.MaxParallel > 0 && j.count(j.inProgress) >= j.def.MaxParallel }
	if full() {
		return false
	}
	for _, id := range unfinished(j.st, func(a *jobstate.Active) bool {
		return a.Waits == run.ReasonMaxParallel || a.Waits == run.ReasonHostBusy
	}) {
		if a := j.st.Find(id); j.whyNoTurn(a) != a.Waits && !now.Before(s.dispatchAt(j, a)) {
			s.enqueue(j, a, now)
			if started = true; full() {
				break
			}
		}
	}
	return started
}

func sortedSet(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }
