package dispatch

import "github.com/belfry-cron/belfry/internal/core/run"

// Before Kafka 4, a delayed commit can end a later transaction early (KAFKA-17754). The record on
// the queue may then be committed without the shard's events and state. A worker runs it, and the
// next owner decides the same attempt again.
//
// That owner sees reports with a fence that it has not given out. When it comes to the attempt, it
// records the dispatch that exists instead of making a second one.

// MaxUnrecorded limits the dispatches that a Tracker only knows from workers. A transaction holds fewer runs.
// At the limit, all are forgotten.
const MaxUnrecorded = 9000

// attempt is the key of an unrecorded dispatch. It includes the job, because a fence is checked against the
// job that the report names. A report that names one job and a run of another must not move the fence of the
// second.
type attempt struct {
	job    string
	id     run.ID
	number int
}

// Unrecorded has the reports about a dispatch that the shard has no record of. Starting and Finished are
// nil until they have come.
type Unrecorded struct {
	Claimed            run.Event
	Starting, Finished *run.Event
}

// NoteUnknownDispatch is called by the shard for each report that it refuses. jobFence is the highest fence
// that the job has given out. A claim with a higher fence shows a dispatch that Kafka committed without the
// shard's events. The Tracker keeps that claim and the same worker's later reports for TakeUnrecorded, until
// the worker gives the run back.
func (t *Tracker) NoteUnknownDispatch(ev run.Event, jobFence int64) {
	key := attempt{ev.Job, ev.Run, ev.Attempt}
	u := t.unrecorded[key]
	if ev.Type == run.EventClaimed {
		// A fence far ahead is from no transaction of this shard, and must not move the job's fence.
		notGivenOut := ev.Fence > jobFence && ev.Fence-jobFence <= 2*MaxUnrecorded
		hasStarted := u != nil && u.Starting != nil
		if notGivenOut && !hasStarted && !ev.Adopts {
			t.addUnrecorded(key, ev)
		}
		return
	}
	if u == nil || u.Claimed.Fence != ev.Fence || !sameProcess(&u.Claimed, &ev) {
		return
	}
	switch {
	case ev.Type == run.EventStarting:
		u.Starting = &ev
	case ev.Type == run.EventFinished:
		u.Finished = &ev
	case givesBack(&ev):
		delete(t.unrecorded, key)
	}
}

// givesBack reports whether ev is a `returned` or `dropped` event, with which a worker says that it has not
// started the run and never will.
func givesBack(ev *run.Event) bool {
	return ev.Type == run.EventReturned || ev.Type == run.EventDropped
}

// addUnrecorded stores the claim of a dispatch that the shard has no record of, for NoteUnknownDispatch. At
// MaxUnrecorded, it first forgets all others, so that stray reports cannot fill the memory.
func (t *Tracker) addUnrecorded(key attempt, claimed run.Event) {
	if len(t.unrecorded) == MaxUnrecorded {
		clear(t.unrecorded)
	}
	t.unrecorded[key] = &Unrecorded{Claimed: claimed}
}

// TakeUnrecorded removes and returns what workers have reported about an unrecorded dispatch of an attempt, or
// nil if there is none. The shard calls it each time it is about to dispatch an attempt, and then records the
// existing dispatch instead of making a second one. last is the run's last recorded dispatch, and anything
// that is not newer is ignored.
func (t *Tracker) TakeUnrecorded(job string, last run.Key, number int) *Unrecorded {
	key := attempt{job, last.ID, number}
	u := t.unrecorded[key]
	delete(t.unrecorded, key)
	if u == nil || u.Claimed.Fence <= last.Fence { // the attempt was dispatched again since
		return nil
	}
	return u
}
