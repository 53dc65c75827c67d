package shard

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// The retries of timers may take only a share of their job's state, so that failing keys leave room for
// the others. Beyond that share they are parked: they leave the state for the topic timer-state, and
// come back when they are due and there is room. The ledger sees nothing of this.

const (
	// retryShareRuns and retryShareBytes are the share of a state for retries that have not started.
	retryShareRuns  = 100
	retryShareBytes = run.MaxOverrideBytes / 4
	// attemptsAhead is how many attempts a key may make while due timers wait for the same turn.
	attemptsAhead = 3
	// maxParked bounds the parked retries of a job. Further ones stay in the state, and then timers wait.
	maxParked = 100_000
)

// retryShareFull reports whether the unstarted retries of timers take their whole share of the state.
func (j *shardJob) retryShareFull() bool {
	runs, bytes := 0, 0
	for i := range j.st.Active {
		a := &j.st.Active[i]
		if a.Attempt > 1 && !a.HasStarted() && j.st.ByTimer(a) {
			runs++
			bytes += j.st.Root(a).Override.Size()
		}
	}
	return runs >= retryShareRuns || bytes >= retryShareBytes
}

// parkRetries parks all runs of timers that are in backoff, once their share is full or they starve
// the due timers. From then on it parks each new one, so that none overtakes an earlier one.
func (s *Shard) parkRetries(j *shardJob) {
	if j.st.Timers == nil || s.timers.store == nil || !s.decides(j) || s.admissionJob(j).KeepsTimersInOrder() {
		return
	}
	if s.timers.parked[j.name] == nil && !j.retryShareFull() && !s.retriesStarveTimers(j) {
		return
	}
	for _, id := range unfinished(j.st, func(a *jobstate.Active) bool { return a.Override.Timer() != "" }) {
		r := j.asParked(j.st.Find(id))
		if r == nil || s.timers.parked[j.name].Len() >= maxParked {
			continue
		}
		for i := range r.Active {
			j.st.Remove(r.Active[i].ID)
		}
		s.writeParked(j, r)
	}
}

// retriesStarveTimers reports whether a key has used its attemptsAhead. A retry in the state goes before
// every timer that has not fired, but a parked one only before those that are due later.
func (s *Shard) retriesStarveTimers(j *shardJob) bool {
	return s.timersAwaitTurn(j) && slices.ContainsFunc(j.st.Active, func(a jobstate.Active) bool {
		return a.Attempt > attemptsAhead && j.st.ByTimer(&a)
	})
}

// timersAwaitTurn reports whether the due timers of j wait for something that a retry would take.
func (s *Shard) timersAwaitTurn(j *shardJob) bool {
	return s.timers.waits[j.name].Is(run.ReasonRate, run.ReasonOverlap, run.ReasonQueueFull)
}

// asParked returns the record for a, or nil unless a, or each of its children, is in backoff.
func (j *shardJob) asParked(a *jobstate.Active) *jobstate.ParkedRetry {
	if a.FanOut == nil && a.Phase != phase.Backoff {
		return nil
	}
	r := &jobstate.ParkedRetry{Job: j.name, Run: a.ID, Epoch: j.st.Timers.Epoch, Doubt: j.st.Timers.Doubt, Active: []jobstate.Active{*a}}
	if a.FanOut == nil {
		r.At = a.NotBefore
		return r
	}
	for i := range j.st.Active {
		child := &j.st.Active[i]
		if child.Parent != a.ID {
			continue
		}
		if child.Phase != phase.Backoff {
			return nil
		}
		r.At = instant.Sooner(r.At, child.NotBefore)
		r.Active = append(r.Active, *child)
	}
	return r
}

// unparkRetries takes the parked retries of j back that are due, or that its deletion ends.
func (s *Shard) unparkRetries(j *shardJob, now time.Time) {
	for s.timers.parked[j.name] != nil {
		if s.out.Records() >= maxEffects {
			s.timers.wakeAt(now)
			return
		}
		r, st := s.timers.parked[j.name].All()[0], j.st.Timers
		earlierEpoch := r.Epoch < st.Epoch
		switch {
		case r.Doubt.Before(st.Doubt), earlierEpoch && !st.JobDeleted:
			s.dropParked(j, r) // a restore or a move has ended its run
		case earlierEpoch:
			s.endParked(j, r, now)
		case now.Before(r.At):
			s.timers.wakeAt(r.At)
			return
		case !s.decides(j), !j.hasRoomFor(r), s.timerGoesFirst(j, r):
			return
		default:
			s.unpark(j, r)
			s.applyEarlyCancels(j, r, now)
			s.admit(j, now)
		}
		s.scheduleWake(j, now)
	}
}

func (j *shardJob) hasRoomFor(r *jobstate.ParkedRetry) bool {
	fits := len(j.st.Active)+len(r.Active) <= admission.MaxFired && j.st.OwnBytes() < run.MaxOverrideBytes*3/4
	return fits && !j.retryShareFull()
}

// timerGoesFirst reports whether a timer that was due before r waits for the turn that r would take.
func (s *Shard) timerGoesFirst(j *shardJob, r *jobstate.ParkedRetry) bool {
	return s.timersAwaitTurn(j) && s.firstTimerDue(j).Before(r.At)
}

// endParked ends a parked retry whose job was deleted.
func (s *Shard) endParked(j *shardJob, r *jobstate.ParkedRetry, now time.Time) {
	s.unpark(j, r)
	for i := range r.Active {
		if a := j.st.Find(r.Active[i].ID); a != nil && a.Phase.InShard() {
			s.endUnstarted(j, a, run.ReasonDeleted, now)
		}
	}
	s.endParents(j, now)
}

// unparkForCancel brings a parked run back, so that it can be cancelled like any other. Until the timers
// are loaded, it can only remember the request.
func (s *Shard) unparkForCancel(j *shardJob, id run.ID, now time.Time) {
	if r := s.timers.parked[j.name].Find(id); r != nil {
		s.unpark(j, r)
	}
	if s.timers.store == nil && j.st.Timers != nil && j.st.Timers.Parked > 0 {
		j.st.MarkSeen(cancelOf(id), now)
	}
}

// applyEarlyCancels carries out the cancels for r that came before the timers were loaded.
func (s *Shard) applyEarlyCancels(j *shardJob, r *jobstate.ParkedRetry, now time.Time) {
	for i := range r.Active {
		if id := r.Active[i].ID; j.st.HasSeen(cancelOf(id)) {
			s.cancel(j, id, now)
		}
	}
}

// cancelOf returns the ID under which a job's state remembers that a run is to be cancelled.
func cancelOf(id run.ID) string { return "cancelled-" + string(id) }

func (s *Shard) unpark(j *shardJob, r *jobstate.ParkedRetry) {
	for _, a := range r.Active {
		if j.st.Find(a.ID) == nil {
			j.st.Insert(a)
		}
	}
	s.dropParked(j, r)
}

func (s *Shard) dropParked(j *shardJob, r *jobstate.ParkedRetry) {
	s.writeParked(j, &jobstate.ParkedRetry{Job: r.Job, Run: r.Run})
}

// writeParked writes a record in the same transaction as the state that its run leaves or enters.
func (s *Shard) writeParked(j *shardJob, r *jobstate.ParkedRetry) {
	s.timers.parked.Put(r)
	s.out.Parked = append(s.out.Parked, r)
	j.st.Timers = new(*j.st.Timers)
	j.st.Timers.Parked = s.timers.parked[j.name].Len()
	s.write(j)
}
