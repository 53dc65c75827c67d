package timers

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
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
func retryShareFull(j *store.Job) bool {
	runs, bytes := 0, 0
	for i := range j.State.Active {
		a := &j.State.Active[i]
		if a.Attempt > 1 && !a.HasStarted() && j.State.ByTimer(a) {
			runs++
			bytes += j.State.Root(a).Override.Size()
		}
	}
	return runs >= retryShareRuns || bytes >= retryShareBytes
}

// ParkRetries parks all runs of timers that are in backoff, once their share is full or they starve
// the due timers. From then on it parks each new one, so that none overtakes an earlier one.
func (ts *Timers) ParkRetries(j *store.Job) {
	if j.State.Timers == nil || ts.tables == nil || !ts.store.Decides(j) || ts.runs.AdmissionJob(j).KeepsTimersInOrder() {
		return
	}
	if ts.parked[j.Name] == nil && !retryShareFull(j) && !ts.retriesStarveTimers(j) {
		return
	}
	for _, id := range store.Unfinished(j.State, func(a *jobstate.Active) bool { return a.Override.Timer() != "" }) {
		r := asParked(j, j.State.Find(id))
		if r == nil || ts.parked[j.Name].Len() >= maxParked {
			continue
		}
		for i := range r.Active {
			j.State.Remove(r.Active[i].ID)
		}
		ts.writeParked(j, r)
	}
}

// retriesStarveTimers reports whether a key has used its attemptsAhead. A retry in the state goes before
// every timer that has not fired, but a parked one only before those that are due later.
func (ts *Timers) retriesStarveTimers(j *store.Job) bool {
	return ts.timersAwaitTurn(j) && slices.ContainsFunc(j.State.Active, func(a jobstate.Active) bool {
		return a.Attempt > attemptsAhead && j.State.ByTimer(&a)
	})
}

// timersAwaitTurn reports whether the due timers of j wait for something that a retry would take.
func (ts *Timers) timersAwaitTurn(j *store.Job) bool {
	return ts.waits[j.Name].Is(run.ReasonRate, run.ReasonOverlap, run.ReasonQueueFull)
}

// asParked returns the record for a, or nil unless a, or each of its children, is in backoff.
func asParked(j *store.Job, a *jobstate.Active) *jobstate.ParkedRetry {
	if a.FanOut == nil && a.Phase != phase.Backoff {
		return nil
	}
	r := &jobstate.ParkedRetry{Job: j.Name, Run: a.ID, Epoch: j.State.Timers.Epoch, Doubt: j.State.Timers.Doubt, Active: []jobstate.Active{*a}}
	if a.FanOut == nil {
		r.At = a.NotBefore
		return r
	}
	for i := range j.State.Active {
		child := &j.State.Active[i]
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

func hasRoomFor(j *store.Job, r *jobstate.ParkedRetry) bool {
	fits := len(j.State.Active)+len(r.Active) <= admission.MaxFired && j.State.OwnBytes() < run.MaxOverrideBytes*3/4
	return fits && !retryShareFull(j)
}

// timerGoesFirst reports whether a timer that was due before r waits for the turn that r would take.
func (ts *Timers) timerGoesFirst(j *store.Job, r *jobstate.ParkedRetry) bool {
	return ts.timersAwaitTurn(j) && ts.firstTimerDue(j).Before(r.At)
}

// endParked ends a parked retry whose job was deleted.
func (ts *Timers) endParked(j *store.Job, r *jobstate.ParkedRetry, now time.Time) {
	ts.unpark(j, r)
	for i := range r.Active {
		if a := j.State.Find(r.Active[i].ID); a != nil && a.Phase.InShard() {
			ts.runs.EndUnstarted(j, a, run.ReasonDeleted, now)
		}
	}
	ts.runs.EndParents(j, now)
}

// UnparkForCancel brings a parked run back, so that it can be cancelled like any other. Until the timers
// are loaded, it can only remember the request.
func (ts *Timers) UnparkForCancel(j *store.Job, id run.ID, now time.Time) {
	if r := ts.parked[j.Name].Find(id); r != nil {
		ts.unpark(j, r)
	}
	if ts.tables == nil && j.State.Timers != nil && j.State.Timers.Parked > 0 {
		j.State.MarkSeen(cancelOf(id), now)
	}
}

// applyEarlyCancels carries out the cancels for r that came before the timers were loaded.
func (ts *Timers) applyEarlyCancels(j *store.Job, r *jobstate.ParkedRetry, now time.Time) {
	for i := range r.Active {
		if id := r.Active[i].ID; j.State.HasSeen(cancelOf(id)) {
			ts.runs.Cancel(j, id, now)
		}
	}
}

// cancelOf returns the ID under which a job's state remembers that a run is to be cancelled.
func cancelOf(id run.ID) string { return "cancelled-" + string(id) }

func (ts *Timers) unpark(j *store.Job, r *jobstate.ParkedRetry) {
	for _, a := range r.Active {
		if j.State.Find(a.ID) == nil {
			j.State.Insert(a)
		}
	}
	ts.dropParked(j, r)
}

func (ts *Timers) dropParked(j *store.Job, r *jobstate.ParkedRetry) {
	ts.writeParked(j, &jobstate.ParkedRetry{Job: r.Job, Run: r.Run})
}

// writeParked writes a record in the same transaction as the state that its run leaves or enters.
func (ts *Timers) writeParked(j *store.Job, r *jobstate.ParkedRetry) {
	ts.parked.Put(r)
	ts.store.Out.Parked = append(ts.store.Out.Parked, r)
	j.State.Timers = new(*j.State.Timers)
	j.State.Timers.Parked = ts.parked[j.Name].Len()
	ts.store.Write(j)
}

// unparkRetries takes the parked retries of j back that are due, or that its deletion ends.
func (ts *Timers) unparkRetries(j *store.Job, now time.Time) (jobChanged bool) {
	for ts.parked[j.Name] != nil {
		if ts.store.Full() {
			ts.wakeAt(now)
			return jobChanged
		}
		r, st := ts.parked[j.Name].All()[0], j.State.Timers
		earlierEpoch := r.Epoch < st.Epoch
		switch {
		case r.Doubt.Before(st.Doubt), earlierEpoch && !st.JobDeleted:
			ts.dropParked(j, r) // a restore or a move has ended its run
		case earlierEpoch:
			ts.endParked(j, r, now)
		case now.Before(r.At):
			ts.wakeAt(r.At)
			return jobChanged
		case !ts.store.Decides(j), !hasRoomFor(j, r), ts.timerGoesFirst(j, r):
			return jobChanged
		default:
			ts.unpark(j, r)
			ts.applyEarlyCancels(j, r, now)
			ts.runs.Admit(j, now)
		}
		jobChanged = true
	}
	return jobChanged
}
