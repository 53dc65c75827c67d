package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Before Kafka 4, a delayed commit can end a later transaction early (KAFKA-17754). The record on
// the queue may then be committed without the shard's events and state. A worker runs it, and the
// next owner decides the same attempt again.
//
// That owner sees reports with a fence that it has not given out. When it comes to the attempt, it
// records the dispatch that exists instead of making a second one.

// maxUnrecorded limits unrecordedDispatches. A transaction holds fewer runs. At the limit, all are forgotten.
const maxUnrecorded = maxEffects

// unrecordedDispatches has the dispatches that the shard only knows from workers. It is not written.
// A new owner learns of those that it replays.
type unrecordedDispatches map[attemptKey]*unrecorded

// attemptKey has the job, because note checks a fence against the job that the report names. A report
// that names one job and a run of another must not move the fence of the second.
type attemptKey struct {
	job     string
	id      run.ID
	attempt int
}

// unrecorded has the reports about one dispatch. starting and finished are nil until they have come.
type unrecorded struct {
	claimed            run.Event
	starting, finished *run.Event
}

// note handles a report that Concerns has refused.
func (all unrecordedDispatches) note(st *jobstate.JobState, ev run.Event) {
	key := attemptKey{st.Job, ev.Run, ev.Attempt}
	u := all[key]
	if ev.Type == run.EventClaimed {
		// A fence far ahead is from no transaction of this shard, and must not move the job's fence.
		notGivenOut := ev.Fence > st.Fence && ev.Fence-st.Fence <= 2*maxEffects
		hasStarted := u != nil && u.starting != nil
		if notGivenOut && !hasStarted && !ev.Adopts {
			all.add(key, ev)
		}
		return
	}
	if u == nil || u.claimed.Fence != ev.Fence || !sameProcess(&u.claimed, &ev) {
		return
	}
	switch ev.Type {
	case run.EventStarting:
		u.starting = &ev
	case run.EventFinished:
		u.finished = &ev
	case run.EventReturned, run.EventDropped:
		delete(all, key)
	case run.EventClaimed, run.EventEnqueued, run.EventSkipped, run.EventRecalling, run.EventRetrying,
		run.EventLost, run.EventEnded, run.EventLate, run.EventWithdrawn, run.EventDiscarded, run.EventMarked, run.EventSignal, run.EventBackfill, run.EventDeferred:
	}
}

func (all unrecordedDispatches) add(key attemptKey, claimed run.Event) {
	if len(all) == maxUnrecorded {
		clear(all)
	}
	all[key] = &unrecorded{claimed: claimed}
}

// take removes and returns the dispatch of the attempt of a, or nil if there is none.
func (all unrecordedDispatches) take(job string, a *jobstate.Active) *unrecorded {
	key := attemptKey{job, a.ID, a.Attempt}
	u := all[key]
	delete(all, key)
	if u == nil || u.claimed.Fence <= a.Fence { // the attempt was dispatched again since
		return nil
	}
	return u
}

// applyReports brings a, whose dispatch was just recorded, to the phase that its worker has reported.
func (s *Shard) applyReports(j *shardJob, a *jobstate.Active, u *unrecorded, now time.Time) {
	s.write(j) // a new owner would replay the reports before the dispatch
	s.settled(a)
	a.Note(&u.claimed)
	if u.starting != nil {
		a.Note(u.starting)
		s.noteStart(j, a)
	}
	if u.finished == nil {
		return
	}
	if _, succeeded := u.finished.Final(); !succeeded {
		s.finished(j, a, *u.finished, now)
		return
	}
	// The ledger has the report as late, so this success needs an event of the shard.
	was, ended := j.st.Watch.Clone(), *a
	s.end(j, a, run.Event{State: run.StateSucceeded, Outcome: u.finished.Outcome}, now)
	s.notifySucceeded(j, &ended, was, u.finished, now)
}
