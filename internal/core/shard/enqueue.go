package shard

import (
	"hash/fnv"
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// enqueue dispatches the attempt of a under a new fence.
func (s *Shard) enqueue(j *shardJob, a *Active, now time.Time) {
	if !s.locate(j, a, now) {
		return
	}
	def := j.rulesFor(a)
	action, envNames := j.actionFor(a)
	r := run.Run{
		ID: a.ID, Job: j.st.Job, Cluster: def.Cluster, Due: a.Due.UTC(), DueOffset: s.dueOffset(j, a),
		NotBefore: a.NotBefore.UTC(), StagedAt: now.UTC(),
		Attempt: a.Attempt, Trigger: a.Trigger, Hops: a.Hops, Shard: s.cfg.Shard, Takeovers: a.Takeovers, Stop: a.Stop,
		Action: action, OnLost: def.OnLost, OnWorkerExit: def.OnWorkerExit, Signature: def.Signature, Labels: def.Labels,
	}
	if def.Signature == "" {
		r.Labels, r.UnsignedLabels = nil, j.def.Labels
	}
	if a.Override != nil {
		r.Inputs = a.Override.Inputs
	}
	if len(j.def.Needs) > 0 && a.Takeovers == 0 {
		if variable := action.MissingInput(r.Inputs); variable != "" {
			s.endUnstarted(j, a, run.Detailed(run.ReasonMissingOutput, variable), now)
			return
		}
	}
	if j.def.StartDeadline > 0 && a.Attempt == 1 && a.Takeovers == 0 && a.Trigger == run.TriggerSchedule {
		r.Deadline = r.NotBefore.Add(j.def.StartDeadline)
		if now.After(r.Deadline) {
			s.end(j, a, run.Event{State: run.StateSkipped, Reason: run.ReasonStartDeadline}, now)
			return
		}
	}
	var err error
	if r.ParamValues, err = j.paramsFor(a); err != nil {
		s.endUnstarted(j, a, invalidParams(err), now)
		return
	}
	queue := queueOf(a.Attempt)
	place := queueFor(def, queue)
	if reason := s.whyHeld(place); reason != "" {
		s.hold(j, a, reason, now)
		return
	}
	j.st.Fence++
	r.Fence = j.st.Fence
	a.Fence, a.Cluster = r.Fence, r.Cluster
	var partition int32
	a.Placed, partition = s.place(place, r.Key(), a.Holder)
	s.out.Enqueue = append(s.out.Enqueue, Enqueue{Run: r, Queue: queue, Partition: partition})
	s.announceCalls(place, now)
	a.queued(now)
	ev := s.eventOn(j, a, run.EventEnqueued)
	ev.Trigger, ev.NotBefore, ev.Hops = a.Trigger, r.NotBefore, a.Hops
	ev.Version, ev.EnvNames, ev.Params = j.versionFor(a), envNames, r.ParamValues
	if b := j.st.backfill(a.Backfill); b != nil {
		ev.Repairs = b.Progress.OnlyMissed && b.Progress.Chain != nil && a.Trigger == run.TriggerBackfill
	}
	s.event(ev, now)
}

// dueOffset returns how far the zone of a is ahead of UTC at its due time. A replay has the zone of
// its own definition, unless that was inherited.
func (s *Shard) dueOffset(j *shardJob, a *Active) time.Duration {
	zone := j.zone()
	if def := j.rulesFor(a); def != j.def && def.Timezone != "" {
		zone = def.Timezone
	}
	_, seconds := a.Due.In(s.compiler.Location(zone)).Zone()
	return time.Duration(seconds) * time.Second
}

// eventOn returns an event of type t on a.
func (s *Shard) eventOn(j *shardJob, a *Active, t run.EventType) run.Event {
	return run.Event{
		Type: t, Job: j.st.Job, Run: a.ID, Cluster: a.Cluster,
		Due: a.Due.UTC(), Attempt: a.Attempt, Fence: a.Fence, Backfill: a.Backfill,
	}
}

// end gives a its final state, which fin holds with the reason and the outcome.
// Then the job's deferred runs take their turn.
func (s *Shard) end(j *shardJob, a *Active, fin run.Event, now time.Time) {
	ev := s.eventOn(j, a, run.EventEnded)
	ev.Trigger, ev.State, ev.Reason, ev.Outcome = a.Trigger, fin.State, fin.Reason, fin.Outcome
	s.event(ev, now)
	s.settled(a)
	delete(s.unfit, a.ID)
	j.st.remember(Summary{
		ID: a.ID, Due: a.Due, State: fin.State, Attempts: a.Attempt, EndedAt: now.UTC(), Took: took(fin.Outcome),
	}, ev.Reason)
	s.notifyEnded(j, a, &ev, now)
	j.st.remove(a.ID)
	s.beginDeferred(j, now)
}

// queueOf returns the queue for the attempt of that number.
func queueOf(attempt int) run.Queue {
	if attempt > 1 {
		return run.QueueRetries
	}
	return run.QueueRuns
}

// jitter returns the run's share of the job's jitter. It is the same wherever
// it is computed.
func jitter(width time.Duration, id run.ID) time.Duration {
	return time.Duration(float64(width) * fraction(string(id))).Truncate(time.Millisecond)
}

// fraction returns a hash of s in [0, 1).
func fraction[T string | []byte](s T) float64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(s))
	return float64(h.Sum64()>>11) / (1 << 53)
}

// spread returns the attempt's share of the jitter of its backoff.
func spread(id run.ID, attempt int) float64 {
	return fraction(string(id) + "/" + strconv.Itoa(attempt))
}
