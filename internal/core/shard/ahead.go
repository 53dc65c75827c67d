package shard

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// The shard decides a due time and stages its run one lead ahead. Until the due
// time, the run does not count as an overlap, because a person may request
// another run in the meantime. If the two runs must not overlap, the shard
// takes the staged run back and marks it as yielding. It stages that run again
// when no other run of the job is unfinished. When the due time comes, the
// overlap policy decides.

// ahead returns the number of runs that are staged for due times later than d.
func (j *shardJob) ahead(d jobstate.Deferred, now time.Time) int {
	at := d.Instant(now)
	return j.count(func(a *jobstate.Active) bool { return a.Ahead(at) })
}

// takeBackAhead recalls the runs that are staged for due times later than d,
// and marks them as yielding.
func (s *Shard) takeBackAhead(j *shardJob, d jobstate.Deferred, now time.Time) {
	s.write(j)
	for _, id := range unfinished(j.st, func(a *jobstate.Active) bool {
		return a.Recall == "" && a.Cancel == "" && a.Ahead(d.Instant(now))
	}) {
		if a := j.st.Find(id); a.State == run.StateWaiting {
			s.markYielding(j, a, a.Unseen(), now)
		} else {
			s.recall(j, a, run.ReasonOverlap, now)
		}
	}
	s.beginDeferred(j, now)
}

// markYielding lets a yield. That may last beyond its time, so an unseen run enters the ledger.
func (s *Shard) markYielding(j *shardJob, a *jobstate.Active, unseen bool, now time.Time) {
	s.write(j)
	if a.Yields = true; unseen {
		s.event(run.Event{
			Type: run.EventDeferred, Job: j.name, Run: a.ID, Cluster: a.Cluster, Due: a.Due.UTC(), Trigger: a.Trigger, Reason: run.ReasonOverlap,
		}, now)
	}
}

// clearFor reports whether d can begin: there is room beside the unfinished runs, apart from
// those that yield and are due later.
func (j *shardJob) clearFor(d jobstate.Deferred) bool {
	most := 1
	if j.def != nil {
		if most = j.def.AtOnce(); most == 0 {
			return true
		}
	}
	return j.count(func(a *jobstate.Active) bool {
		return !a.Yields || a.State != run.StateWaiting || !a.Due.After(d.Due)
	}) < most
}

// yields reports whether a, which is on no queue, must not be staged because too many
// other runs of its job are unfinished.
func (j *shardJob) yields(a *jobstate.Active) bool {
	if !a.Yields || j.def == nil || j.def.AtOnce() == 0 {
		return false
	}
	return j.count(func(b *jobstate.Active) bool { return b.ID != a.ID && !b.Yields }) >= j.def.AtOnce()
}

// count returns how many unfinished runs of j fit.
func (j *shardJob) count(fits func(*jobstate.Active) bool) int {
	n := 0
	for i := range j.st.Active {
		if fits(&j.st.Active[i]) {
			n++
		}
	}
	return n
}

// waitsFor reports whether a, which yields, waits for the other runs even after
// its due time. It does so with overlap queue and allow, if all other runs were
// cancelled to make room for it, or if they belong to a backfill or a timer.
func (j *shardJob) waitsFor(a *jobstate.Active) bool {
	return j.def.Overlap == job.OverlapQueue || j.def.Overlap == job.OverlapAllow || !slices.ContainsFunc(j.st.Active, func(b jobstate.Active) bool {
		asked := j.def.Overlap == job.OverlapReplace && b.Cancel != ""
		return b.ID != a.ID && !b.Yields && b.Backfill == "" && !j.st.ByTimer(&b) && !asked
	})
}

// yield applies the overlap policy to a, whose due time has come while another
// run is unfinished.
func (s *Shard) yield(j *shardJob, a *jobstate.Active, now time.Time) {
	if j.def.Overlap != job.OverlapReplace || j.waitsFor(a) {
		s.endUnstarted(j, a, run.ReasonOverlap, now)
		return
	}
	s.dropDeferred(j, now)
	id := a.ID
	s.cancelAll(j, run.ReasonReplaced, func(b *jobstate.Active) bool { return b.ID != id && !b.Yields }, now)
}

// dropDeferred skips the deferred runs, because a newer one replaces them. Those of timers stay.
func (s *Shard) dropDeferred(j *shardJob, now time.Time) {
	var kept []jobstate.Deferred
	for _, older := range j.st.Deferred {
		if jobstate.DeferredTimer(older) {
			kept = append(kept, older)
		} else {
			s.skipRun(j, older, run.ReasonReplaced, now)
		}
	}
	j.st.Deferred = kept
}
