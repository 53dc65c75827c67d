package shard

import (
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// dispatch puts the attempt of a on a queue under a new fence, or fans it out. It ends a run for
// which the job's definition gives no record.
func (s *Shard) dispatch(j *shardJob, a *jobstate.Active, d *admission.Decision, now time.Time) {
	if !s.locate(j, a, now) {
		return
	}
	r, envNames, reason := s.recordFor(j, a, now)
	switch {
	case reason != "":
		s.write(j)
		s.endUnstarted(j, a, reason, now)
		return
	case d.Run.FansOut:
		s.fanOut(j, a, &r, envNames, now)
		return
	case !d.Until.IsZero():
		s.delay(j, a, d.Until)
		s.timers.next[j.name] = d.Until.Add(j.def.Timers.Interval())
	default:
		s.delay(j, a, lateFrom(a, d.Run, now))
	}
	s.takeTicket(j, a, now)
	r.Deadline = s.admissionJob(j).Deadline(d.Run).UTC()
	r.Fence, r.NotBefore = j.st.Fence+1, a.NotBefore.UTC()
	existing := s.tracker.TakeUnrecorded(j.name, a.Key(), a.Attempt)
	if existing != nil {
		r.Fence = existing.Claimed.Fence
	}
	j.st.Fence = max(j.st.Fence, r.Fence)
	if a.Permit != nil {
		r.LockFence = a.Permit.Fence
	}
	a.Fence, a.Cluster = r.Fence, r.Cluster
	place := s.nextQueue(j, a)
	var partition int32
	a.Placed, partition = s.placer.Place(place, r.Key(), a.Holder, s.step)
	s.pin(j, a, &r, place)
	a.Dispatch(now)
	s.event(s.enqueuedEvent(j, a, &r, envNames), now)
	if existing != nil {
		s.applyReports(j, a, existing, now)
		return
	}
	s.out.Enqueue = append(s.out.Enqueue, Enqueue{Run: r, Queue: place.Queue, Partition: partition})
	announce := s.placer.AnnouncesCalls(place, now)
	if announce {
		s.out.Control = append(s.out.Control, run.Control{Type: run.ControlCalls, At: now.UTC(), Cluster: place.Cluster})
	}
}

// recordFor returns the record for the attempt of a, without its fences, and the variables that its
// request has set. If the attempt must not start, it returns the reason.
func (s *Shard) recordFor(j *shardJob, a *jobstate.Active, now time.Time) (r run.Run, envNames []string, reason string) {
	root := j.st.Root(a)
	def := j.rulesFor(root)
	r = run.Run{
		ID: a.ID, Job: j.st.Job, Cluster: def.Cluster, Due: a.Due.UTC(), DueOffset: s.dueOffset(j, a),
		NotBefore: a.NotBefore.UTC(), StagedAt: now.UTC(),
		Attempt: a.Attempt, Trigger: a.Trigger, Hops: a.Hops, Shard: s.cfg.Shard, Takeovers: a.Takeovers, Stop: a.Stop,
		OnLost: def.OnLost, OnWorkerExit: def.OnWorkerExit, Signature: def.Signature, Labels: def.Labels,
	}
	r.Action, envNames = j.actionFor(root)
	if def.Signature == "" {
		r.Labels, r.UnsignedLabels = nil, j.def.Labels
	}
	if root.Override != nil {
		r.Inputs, r.TimerKey = root.Override.Inputs, root.Override.TimerKey
	}
	if len(j.def.Needs) > 0 && a.Takeovers == 0 && !j.ignoresNeeds(root) {
		if variable := r.MissingInput(r.Inputs); variable != "" {
			return r, nil, run.Detailed(run.ReasonMissingOutput, variable)
		}
	}
	if j.def.Lock != "" && (def.Linger || def.OnWorkerExit == job.ExitKeep) {
		return r, nil, run.Detailed(run.ReasonInvalidJob, "the replayed definition would outlive the lock that the job has now")
	}
	var err error
	if r.ParamValues, err = j.paramsFor(root); err != nil {
		return r, nil, invalidParams(err)
	}
	return r, envNames, ""
}

// ignoresNeeds reports whether the request for a, or for its backfill, has asked for that.
func (j *shardJob) ignoresNeeds(a *jobstate.Active) bool {
	if b := j.st.FindBackfill(a.Backfill); b != nil {
		return b.Progress.IgnoreNeeds
	}
	return a.Override != nil && a.Override.IgnoresNeeds
}

// lateFrom returns the planned start of a, moved by the time that it has waited without being late.
func lateFrom(a *jobstate.Active, r *admission.Run, now time.Time) time.Time {
	from := a.NotBefore
	if r.NeedsMet {
		from = instant.Latest(from, r.Ready)
	}
	dueTime := r.Origin.Rights().Expires && !r.Retry
	switch {
	case r.Reason.LacksWorker(): // also a host that is down has delayed it
		return from
	case dueTime && r.Permit && a.Reason.Is(run.ReasonLock): // it may have been late before it asked
		return from.Add(now.Sub(a.Permit.Since))
	case r.Reason.Info().Lateness != run.Late, r.Reason == run.ReasonHostBusy && !dueTime:
		return now
	}
	return from
}

// delay moves the planned start of a, but not its start deadline.
func (s *Shard) delay(j *shardJob, a *jobstate.Active, start time.Time) {
	if !start.After(a.NotBefore) {
		return
	}
	if j.def.StartDeadline > 0 {
		a.Waited = min(a.Waited+start.Sub(a.NotBefore), job.MaxDuration).Truncate(time.Millisecond)
		s.write(j)
	}
	a.NotBefore = start.UTC()
}

// applyNewDeadline follows an edit. Without a start deadline, delay has not kept how long the runs
// have waited, and a deadline that the edit adds would count from the end of that wait.
func (j *shardJob) applyNewDeadline(old *job.Job) {
	added := old != nil && old.StartDeadline == 0 && j.def.StartDeadline > 0
	if !added {
		return
	}
	for i := range j.st.Active {
		a := &j.st.Active[i]
		root := j.st.Root(a)
		origin := j.st.OriginOf(root)
		if a.IsRetry() || !origin.Rights().Expires {
			continue
		}
		planned := instant.Latest(a.Due, root.Ready)
		if origin == admission.Scheduled {
			planned = planned.Add(jitter(old.Jitter, a.ID))
		}
		waited := max(0, a.NotBefore.Sub(planned))
		a.Waited = min(waited, job.MaxDuration).Truncate(time.Millisecond)
	}
}

// enqueuedEvent returns the event about the dispatch of a as r.
func (s *Shard) enqueuedEvent(j *shardJob, a *jobstate.Active, r *run.Run, envNames []string) run.Event {
	ev := s.eventOn(j, a, run.EventEnqueued)
	ev.Trigger, ev.NotBefore, ev.Hops, ev.TimerKey = a.Trigger, r.NotBefore, a.Hops, r.TimerKey
	ev.Version, ev.EnvNames, ev.Params = j.versionFor(j.st.Root(a)), envNames, r.ParamValues
	ev.Repairs = j.makesUpForDueTime(a)
	return ev
}

// makesUpForDueTime reports whether a is the run of a backfill that stands for the dead runs of its due time.
func (j *shardJob) makesUpForDueTime(a *jobstate.Active) bool {
	b := j.st.FindBackfill(a.Backfill)
	return b != nil && a.Trigger == run.TriggerBackfill && j.counts(b)
}

// dueOffset returns how far the zone of a is ahead of UTC at its due time. A replay has the zone of
// its own definition, unless that was inherited.
func (s *Shard) dueOffset(j *shardJob, a *jobstate.Active) time.Duration {
	zone := j.zone()
	if def := j.rulesFor(a); def != j.def && def.Timezone != "" {
		zone = def.Timezone
	}
	_, seconds := a.Due.In(s.compiler.Location(zone)).Zone()
	return time.Duration(seconds) * time.Second
}

// eventOn returns an event of type t on a.
func (s *Shard) eventOn(j *shardJob, a *jobstate.Active, t run.EventType) run.Event {
	root := j.st.Root(a)
	return run.Event{
		Type: t, Job: j.st.Job, Run: a.ID, Cluster: a.Cluster,
		Due: a.Due.UTC(), Attempt: a.Attempt, Fence: a.Fence, Backfill: a.Backfill, Parent: a.Parent, Host: a.Host,
		OtherParams: j.hasOtherParams(root.Backfill, root.Override),
	}
}

// end gives a its final state, which fin holds with the reason and the outcome.
func (s *Shard) end(j *shardJob, a *jobstate.Active, fin run.Event, now time.Time) {
	ev := s.eventOn(j, a, run.EventEnded)
	ev.Trigger, ev.State, ev.Reason, ev.Outcome = a.Trigger, fin.State, fin.Reason, fin.Outcome
	ev.Repairs = j.makesUpForDueTime(a)
	if a.FanOut != nil {
		ev.HostResults = &a.FanOut.Results
	}
	s.event(ev, now)
	s.placer.Forget(a.ID)
	var before *jobstate.Watch
	if fin.State == run.StateSucceeded {
		before = j.st.Watch.Clone()
		s.recoverByBackfill(j, a, now)
	}
	j.st.Remember(jobstate.Summary{
		ID: a.ID, Due: a.Due, State: fin.State, Attempts: a.Attempt, EndedAt: now.UTC(), Took: jobstate.Took(fin.Outcome), OtherParams: ev.OtherParams,
		Repeat: a.Trigger.Repeats(),
	}, ev.Reason)
	standsForJob := j.st.Watches(a) && !a.IsChild()
	failed := standsForJob && fin.State == run.StateDead
	switch {
	case fin.State == run.StateSucceeded:
		s.notify(j, s.notices(j).Succeeded(a, &ev, before, now))
	case failed:
		s.notify(j, s.notices(j).Failed(a, &ev, now))
	case standsForJob && fin.State == run.StateSkipped:
		if ev.Reason == run.ReasonMissed && a.Reason.Is(run.ReasonDrained) {
			ev.Reason = run.Detailed(run.ReasonMissed, "its worker was drained")
		}
		s.notifySkipped(j, &ev, now)
	}
	j.st.Remove(a.ID)
	if failed {
		s.pauseAfterFailures(j, ev.Outcome, now)
	}
}

// recoverByBackfill ends the failures of j if a, which has just succeeded, is a backfill that makes up for one. A dry
// run with other parameters does not. A new owner replays without the job's defaults, so the state is written.
func (s *Shard) recoverByBackfill(j *shardJob, a *jobstate.Active, endedAt time.Time) {
	if !a.IsChild() && j.makesUpForDueTime(a) && s.health(j).RecoversBy(a.Due) {
		j.st.Watch.NoteSuccess(a.Due, endedAt.UTC())
		s.write(j)
	}
}

// queueOf returns the queue for the attempt of that number.
func queueOf(attempt int) run.Queue {
	if attempt > 1 {
		return run.QueueRetries
	}
	return run.QueueRuns
}

// jitterOf returns by how much the job's jitter delays a run. With each, it delays the children instead.
func (j *shardJob) jitterOf(id run.ID) time.Duration {
	if j.def.Each != "" {
		return 0
	}
	return jitter(j.def.Jitter, id)
}

// jitter returns the run's share of the job's jitter. It is the same wherever
// it is computed.
func jitter(width time.Duration, id run.ID) time.Duration {
	return time.Duration(float64(width) * run.Fraction(string(id))).Truncate(time.Millisecond)
}

// spread returns the attempt's share of the jitter of its backoff.
func spread(id run.ID, attempt int) float64 {
	return run.Fraction(string(id) + "/" + strconv.Itoa(attempt))
}
