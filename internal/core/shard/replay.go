package shard

import (
	"cmp"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// maxStepGap is the maximum difference between the numbers of two consecutive
// decisions with events. Steps without events come between them.
const maxStepGap = 1 << 40

// Replay handles the next event of the log during a take-over, from ReplayFrom
// on. The states come before, and the first Step after. The last owner may have
// handled a worker's report later than its position in the log. Each event of
// an owner says how far that owner had read (Read), so Replay applies the
// report at the same point. Reports can come in any order, but each must come
// before the first event whose Read includes it.
func (s *Shard) Replay(r run.Logged) {
	if r.Event.Type.FromWorker() {
		i, _ := slices.BinarySearchFunc(s.unplayed, r.Offset, func(u run.Logged, at int64) int { return cmp.Compare(u.Offset, at) })
		s.unplayed = slices.Insert(s.unplayed, i, r)
		return
	}
	if r.Event.Step == 0 {
		return // an earlier release, which wrote all changes to the states
	}
	if r.Event.Read > r.Offset || r.Event.Step > s.step+maxStepGap {
		return // no owner can have written it
	}
	s.step = max(s.step, r.Event.Step)
	s.read = max(s.read, r.Event.Read)
	s.playReports(r.Event.Read)
	if r.Event.Type == run.EventLate {
		s.noteStray(&r.Event)
	}
	if j := s.job(r.Event.Job); j == nil {
		s.point.noteStateless(r.Event.Job)
	} else if r.Event.Step > j.st.Step {
		j.st.replay(&r.Event)
		s.markDirty(j)
	}
}

// EndReplay ends the replay. read is the offset up to which the last owner had
// read the events, according to the shard's record. The replay began at from.
// EndReplay returns the offset from which no owner has handled reports.
func (s *Shard) EndReplay(read, from int64) int64 {
	s.read = max(s.read, read)
	s.playReports(s.read)
	s.unplayed = nil
	s.point.from = from
	for _, j := range s.point.dirty {
		s.indexActive(j)
		s.close(j)
	}
	s.closeOpened()
	return s.read
}

// playReports applies the reports before the offset until.
func (s *Shard) playReports(until int64) {
	for len(s.unplayed) > 0 && s.unplayed[0].Offset < until {
		r := s.unplayed[0]
		s.unplayed = s.unplayed[1:]
		if j := s.job(r.Event.Job); j != nil && r.Offset >= j.st.Read {
			s.play(j, &r.Event)
		}
	}
}

// play applies a worker's report to the state of j, without any decision.
func (s *Shard) play(j *shardJob, ev *run.Event) {
	a := j.st.concerns(ev)
	if a == nil {
		return
	}
	if _, ok := ev.Final(); ok {
		j.st.succeed(a, ev)
		s.markDirty(j)
	} else if a.note(ev) {
		s.markDirty(j)
	}
}

// replay changes st in the same way as the shard that wrote ev.
func (st *JobState) replay(ev *run.Event) {
	switch ev.Type {
	case run.EventEnqueued:
		a := st.begun(ev)
		a.NotBefore, a.Attempt, a.Fence, a.Hops, a.Cluster = ev.NotBefore, ev.Attempt, ev.Fence, ev.Hops, ev.Cluster
		a.queued(ev.At)
		st.Fence = max(st.Fence, ev.Fence)
	case run.EventDeferred:
		if run.HeldBack(ev.Reason) || run.AwaitsTurn(ev.Reason) {
			a := st.begun(ev)
			a.NotBefore, a.Attempt, a.Cluster, a.Hops = ev.NotBefore, ev.Attempt, ev.Cluster, ev.Hops
			a.wait(ev.Reason)
			break
		}
		st.advanceThrough(ev)
		st.Deferred = append(st.Deferred, Deferred{ID: ev.Run, Due: ev.Due, Trigger: ev.Trigger})
	case run.EventSkipped:
		st.Watch.passedOver(ev)
		if !st.undefer(ev.Run) {
			st.advanceThrough(ev)
		}
	case run.EventRecalling:
		if a := st.find(ev.Run); a != nil {
			a.markRecalled(ev.Reason, ev.State == run.StateCancelled)
		}
	case run.EventRetrying:
		if a := st.find(ev.Run); a != nil {
			a.await(ev.Attempt+1, ev.NotBefore)
		}
	case run.EventEnded:
		if st.find(ev.Run) == nil { // it began and ended in the same Step, too late to be enqueued
			st.Watch.begun(ev.Trigger)
			if !st.undefer(ev.Run) {
				st.advanceThrough(ev)
			}
		}
		if ev.Trigger != run.TriggerBackfill && ev.Parent == "" {
			st.Watch.passedOver(ev)
		}
		st.remember(Summary{
			ID: ev.Run, Due: ev.Due, State: ev.State, Attempts: ev.Attempt, EndedAt: ev.At, Took: took(ev.Outcome),
		}, ev.Reason)
		st.remove(ev.Run)
	case run.EventBackfill:
		if b := st.backfill(ev.Backfill); b != nil && ev.Progress != nil {
			b.Progress = *ev.Progress
			if p := ev.Progress; p.Phase == run.PhaseDone || p.Phase == run.PhaseCancelled && p.Unfinished() == 0 {
				st.dropBackfill(ev.Backfill)
			}
		}
	case run.EventLost, run.EventLate, run.EventWithdrawn, run.EventDiscarded, run.EventMarked, run.EventSignal, // their consequences have their own events
		run.EventClaimed, run.EventStarting, run.EventFinished, run.EventReturned, run.EventDropped:
	}
}

// advanceThrough moves Through to the newest due time that ev has decided. ev must be
// about scheduled due times.
func (st *JobState) advanceThrough(ev *run.Event) {
	switch ev.Trigger {
	case run.TriggerManual, run.TriggerRequeue, run.TriggerReplay, run.TriggerBackfill:
	case run.TriggerSchedule, run.TriggerCatchUp, "":
		st.Through = latest(st.Through, latest(ev.Due, ev.Through))
	}
}

// begun returns the unfinished run of ev, and adds it if it is new.
func (st *JobState) begun(ev *run.Event) *Active {
	if a := st.find(ev.Run); a != nil {
		return a
	}
	a := Active{ID: ev.Run, Due: ev.Due, Trigger: ev.Trigger, Backfill: ev.Backfill}
	if ev.TimerKey != "" {
		a.Override = &Override{TimerKey: ev.TimerKey, Params: ev.Params}
	}
	if i := slices.IndexFunc(st.Deferred, func(d Deferred) bool { return d.ID == ev.Run }); i >= 0 {
		a.Override, a.Late = st.Deferred[i].Override, st.Deferred[i].Late
	}
	if !st.undefer(ev.Run) {
		st.advanceThrough(ev)
		st.dispatched(ev)
	}
	st.Watch.begun(ev.Trigger)
	return st.insert(a)
}

// undefer removes the run from the deferred ones. It reports whether the run
// was there.
func (st *JobState) undefer(id run.ID) bool {
	i := slices.IndexFunc(st.Deferred, func(d Deferred) bool { return d.ID == id })
	if i < 0 {
		return false
	}
	st.Deferred = slices.Delete(slices.Clone(st.Deferred), i, i+1)
	return true
}
