package shard

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// admit applies the job's overlap policy to a run whose time has come. Runs that
// are staged ahead of later due times do not count as an overlap: where runs must
// not overlap, the shard takes those back first.
func (s *Shard) admit(j *shardJob, d jobstate.Deferred, now time.Time) {
	ahead := j.ahead(d, now)
	busy := j.st.Others() - ahead
	if busy >= j.maxUnfinished() && j.def.Overlap != job.OverlapReplace || j.st.Others() >= job.MaxUnfinished || j.st.Crowded() {
		s.skipRun(j, d, run.ReasonQueueFull, now)
		return
	}
	if !j.full() {
		s.begin(j, d, now)
		return
	}
	room := busy < j.def.AtOnce() && len(j.st.Deferred) == 0 // staged runs and those of backfills give way
	if room && ahead > 0 {
		s.deferRun(j, d, run.ReasonOverlap, now)
		s.takeBackAhead(j, d, now)
		return
	}
	policy := j.def.Overlap
	if d.Trigger == run.TriggerRequeue || jobstate.DeferredTimer(d) { // somebody wants it to run: it waits, and ends no other run
		policy = job.OverlapQueue
	}
	switch policy {
	case job.OverlapSkip:
		if room || len(j.st.Deferred) == 0 && busy-j.count(j.st.ByTimer) < j.def.AtOnce() { // a timer costs no due time
			s.deferRun(j, d, run.ReasonOverlap, now)
			return
		}
		s.skipRun(j, d, run.ReasonOverlap, now)
	case job.OverlapQueue, job.OverlapAllow:
		if len(j.st.Deferred) >= maxDeferred || busy+len(j.st.Deferred) >= j.maxUnfinished() {
			s.skipRun(j, d, run.ReasonQueueFull, now)
			return
		}
		s.deferRun(j, d, run.ReasonOverlap, now)
	case job.OverlapReplace:
		s.dropDeferred(j, now)
		s.deferRun(j, d, run.ReasonReplaced, now)
		if busy > 0 {
			s.cancelAll(j, run.ReasonReplaced, func(a *jobstate.Active) bool { return !a.Ahead(d.Instant(now)) }, now)
		}
	}
}

// full reports whether as many runs of j are unfinished as may be, so that the overlap
// policy decides about further ones.
func (j *shardJob) full() bool {
	most := j.def.AtOnce()
	return most > 0 && len(j.st.Active) >= most
}

func (s *Shard) deferRun(j *shardJob, d jobstate.Deferred, reason string, now time.Time) {
	j.st.Deferred = append(j.st.Deferred, d)
	s.event(run.Event{
		Type: run.EventDeferred, Job: j.st.Job, Run: d.ID, Cluster: j.def.Cluster,
		Due: d.Due, Trigger: d.Trigger, Reason: reason,
	}, now)
}

func (s *Shard) skipRun(j *shardJob, d jobstate.Deferred, reason string, now time.Time) {
	ev := run.Event{
		Type: run.EventSkipped, Job: j.st.Job, Run: d.ID,
		Due: d.Due, Trigger: d.Trigger, Reason: reason, State: run.StateSkipped,
	}
	if j.def != nil {
		ev.Cluster = j.def.Cluster
	}
	s.event(ev, now)
	s.notifyPassedOver(j, &ev, now)
}

// begin makes d an unfinished run and enqueues its first attempt. If jitter
// moves the start far ahead, the run waits first.
func (s *Shard) begin(j *shardJob, d jobstate.Deferred, now time.Time) {
	a := jobstate.Active{
		ID: d.ID, Due: d.Due, NotBefore: d.Due, Trigger: d.Trigger,
		Attempt: 1, State: run.StateWaiting, Override: d.Override, Backfill: d.Backfill, Late: d.Late,
	}
	a.Cluster = j.rulesFor(&a).Cluster
	switch d.Trigger {
	case run.TriggerSchedule:
		a.NotBefore = d.Due.Add(j.jitterOf(d.ID))
	case run.TriggerBackfill, run.TriggerRequeue, run.TriggerReplay: // the due time is long past
		a.NotBefore = now.UTC()
	case run.TriggerManual:
		// A requested run starts now, even if the clock of the requesting host
		// is ahead. It is not late for having waited for its needs, or as a timer.
		if now.Before(d.Due) || d.Override != nil && (d.Override.NeedsMet || d.Override.TimerKey != "") {
			a.NotBefore = now.UTC()
		}
	case run.TriggerCatchUp:
	}
	if d.Override != nil && d.Override.NeedsMet && !d.Trigger.Manual() { // it is not late for having waited
		a.NotBefore = now.Add(a.NotBefore.Sub(d.Due)).UTC()
	}
	j.st.Watch.NoteBegun(d.Trigger)
	if !s.stage(j, j.st.Insert(a), now) {
		s.write(j)
	}
}

// beginDeferred begins the deferred runs in order, until another run of the job
// is in their way.
func (s *Shard) beginDeferred(j *shardJob, now time.Time) {
	for len(j.st.Deferred) > 0 && j.clearFor(j.st.Deferred[0]) {
		d := j.st.Deferred[0]
		j.st.Deferred = append([]jobstate.Deferred(nil), j.st.Deferred[1:]...)
		if j.def == nil {
			s.skipRun(j, d, run.ReasonDeleted, now)
			continue
		}
		s.begin(j, d, now)
	}
}

// stageWaiting stages the waiting runs of j whose start is near.
func (s *Shard) stageWaiting(j *shardJob, now time.Time) {
	for _, id := range unfinished(j.st, func(a *jobstate.Active) bool {
		return a.State == run.StateWaiting && !now.Before(s.stageAt(j, a))
	}) {
		if a := j.st.Find(id); a != nil && a.State == run.StateWaiting {
			s.stage(j, a, now)
		}
	}
}

// stage decides about a, which is on no queue, once its start is near. It
// enqueues a, or ends it if it must not start. It returns false if it is too
// early to decide.
func (s *Shard) stage(j *shardJob, a *jobstate.Active, now time.Time) bool {
	switch {
	case now.Before(s.stageAt(j, a)):
		return false
	case j.def == nil:
		s.endUnstarted(j, a, j.undefined(), now)
	case j.pauses(a):
		s.endUnstarted(j, a, run.ReasonPaused, now)
	case s.unreachable(j, a):
		s.endUnstarted(j, a, a.Waits, now)
	case j.yields(a):
		s.yield(j, a, now)
	case j.passesOver(a, now):
		s.endUnstarted(j, a, run.ReasonMissed, now)
	default:
		s.enqueue(j, a, now)
	}
	return true
}

// passesOver reports whether a waited for a worker so long that it was missed, and a newer due
// time that has come runs instead of it, as the catch-up policy last says.
func (j *shardJob) passesOver(a *jobstate.Active, now time.Time) bool {
	scheduled := func(a *jobstate.Active) bool { return a.Attempt == 1 && a.Backfill == "" && !a.Trigger.Manual() }
	if !run.HeldBack(a.Waits) || a.IsChild() || a.Begun() || j.follows() || !a.Stranded.IsZero() || !scheduled(a) || j.def.CatchUp.Policy != job.CatchUpLast || now.Sub(a.NotBefore) <= grace {
		return false
	}
	for i := len(j.st.Active) - 1; i >= 0; i-- { // the newest are last
		if b := &j.st.Active[i]; scheduled(b) && b.Cancel == "" && b.Due.After(a.Due) && !b.Due.After(now) {
			return true
		}
	}
	return false
}

// stageAt returns the time at which stage decides about a, which is on no
// queue.
func (s *Shard) stageAt(j *shardJob, a *jobstate.Active) time.Time {
	switch {
	case j.pauses(a):
		return a.NotBefore
	case s.unreachable(j, a):
		return a.NotBefore.Add(j.workerWaitLimit(a))
	case j.yields(a) && j.waitsFor(a):
		return a.NotBefore.Add(longestWait)
	case j.yields(a):
		return a.NotBefore
	}
	return s.dispatchAt(j, a)
}

// dispatchAt returns the time from which a may be dispatched. A run takes no permit ahead of its time,
// and does not fan out before it is known which hosts there are then.
func (s *Shard) dispatchAt(j *shardJob, a *jobstate.Active) time.Time {
	if j.def != nil && (j.def.Lock != "" || j.def.Each != "") {
		return a.NotBefore
	}
	return s.cfg.stageFor(a.NotBefore)
}

// pauses reports whether a must not start because its job is paused. A pause
// prevents first attempts, but not the retries of a run that has started
// before.
func (j *shardJob) pauses(a *jobstate.Active) bool {
	return j.def != nil && j.paused() && a.Attempt == 1 && a.Takeovers == 0 && !a.Trigger.Manual()
}

// unfinished returns the IDs of the unfinished runs that fit, by due time. The
// caller may end and begin runs while it uses the IDs. Pointers to runs would
// become invalid.
func unfinished(st *jobstate.JobState, fits func(*jobstate.Active) bool) []run.ID {
	var fit []*jobstate.Active
	for i := range st.Active {
		if fits(&st.Active[i]) {
			fit = append(fit, &st.Active[i])
		}
	}
	slices.SortFunc(fit, compareRuns)
	ids := make([]run.ID, len(fit))
	for i, a := range fit {
		ids[i] = a.ID
	}
	return ids
}

// compareRuns orders runs by due time, and children by the names of their hosts.
func compareRuns(a, b *jobstate.Active) int {
	return cmp.Or(a.Due.Compare(b.Due), cmp.Compare(a.Host, b.Host), cmp.Compare(a.ID, b.ID))
}

// maxDeferred is the maximum number of deferred due times of a job.
const maxDeferred = 100
