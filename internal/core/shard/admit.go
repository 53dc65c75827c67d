package shard

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Package admission decides when a run starts. candidates.go describes the runs to it, and this file
// applies its answers. Other code only adds, takes back or ends runs, and leaves the rest to admit.

// admissions is what a shard keeps between two calls of admit. None of it is written.
type admissions struct {
	// arrivals has the new runs of one job until admit has stored them.
	arrivals []jobstate.Deferred
	// nextAdmission says for each job with waiting runs when time alone changes an answer, or has zero.
	nextAdmission map[string]time.Time
	// staleReasons has the runs of Links.Waiting whose last event may no longer say what they wait for.
	// Each Step begins without any.
	staleReasons map[run.ID]bool
	// candidates is reused, to save an allocation for each run.
	candidates []admission.Run
}

// admit starts, holds back or ends the waiting runs of j, until nothing changes any more.
func (s *Shard) admit(j *shardJob, now time.Time) {
	s.touch(j)
	changed, next := s.admitOnce(j, now)
	for changed {
		changed, next = s.admitOnce(j, now)
	}
	delete(s.nextAdmission, j.name)
	if j.st.HasWaiting() {
		s.nextAdmission[j.name] = next
	}
}

// admitOnce applies one round of decisions. next is when time alone changes one of them, or zero.
func (s *Shard) admitOnce(j *shardJob, now time.Time) (changed bool, next time.Time) {
	for _, d := range s.decisions(j, now) {
		applied := s.apply(j, &d, now)
		changed = changed || applied
		next = instant.Sooner(next, instant.Sooner(d.Until, d.Expires))

		fannedOut := d.Run.FansOut && d.Do == admission.Start
		roomIsScarce := len(j.st.Active) >= job.MaxUnfinished || len(j.st.Backfills) > 0
		if fannedOut && roomIsScarce {
			break // the other answers have not counted its children
		}
	}
	ended := s.endParents(j, now)
	return changed || ended, next
}

// admitArrivals calls admit if there are new runs.
func (s *Shard) admitArrivals(j *shardJob, now time.Time) {
	if len(s.arrivals) > 0 {
		s.admit(j, now)
	}
}

func (s *Shard) decisions(j *shardJob, now time.Time) []admission.Decision {
	anyWaits := len(s.arrivals) > 0 || j.st.HasWaiting()
	if j.def == nil || !anyWaits {
		return nil
	}
	rules, runs := s.describe(j, now)
	return admission.Decide(rules, runs, now)
}

// apply carries out a decision, and reports whether that may change the other answers.
func (s *Shard) apply(j *shardJob, d *admission.Decision, now time.Time) bool {
	if c := j.st.FindLostCommand(d.Run.ID); c != nil && d.Run.Phase == phase.Running {
		if d.Do == admission.Cancel && !c.Cancelled {
			s.cancelLost(j, c, string(d.Reason), now)
		}
		return false
	}
	a := j.st.Find(d.Run.ID)
	if a != nil && !d.Run.Active { // a damaged state lists the run twice, and admit would never finish
		s.takeOut(j, d.Run.ID)
		return true
	}
	if a == nil {
		done, changed := s.applyInactive(j, d, now)
		if done {
			return changed
		}
		a = s.activate(j, d.Run)
	}
	switch d.Do {
	case admission.Start:
		s.dispatch(j, a, d, now)
	case admission.Skip:
		s.endUnstarted(j, a, string(d.Reason), now)
	case admission.Cancel:
		if a.Cancel != "" { // a displaced run asks for this in every round, until its own time has come
			return false
		}
		s.cancelActive(j, a, string(d.Reason), now)
	case admission.Wait:
		return s.wait(j, a, d, now)
	}
	return true
}

// applyInactive carries out a decision about a run that is not in Active. It returns false if the
// run must move there first.
func (s *Shard) applyInactive(j *shardJob, d *admission.Decision, now time.Time) (done, changed bool) {
	id, w := d.Run.ID, j.st.Links.FindWaiting(d.Run.ID)
	arrival := s.arrival(id) >= 0
	switch {
	case w == nil && !arrival && !j.st.Defers(id): // the cancel of its parent has ended it
		return true, false
	case d.Do == admission.Start, d.Reason == run.ReasonStartDeadline: // which is one of the job's last results
		return false, false
	case d.Do != admission.Wait && w != nil:
		s.skipWaiting(j, id, string(d.Reason), w.SkipNeed, now)
		return true, true
	case d.Do != admission.Wait:
		s.skipRun(j, s.takeOut(j, id), string(d.Reason), now)
		return true, true
	case w != nil:
		return s.keepWaiting(j, w, d, now), false
	case !waitsOutsideActive(d.Reason), arrival && d.Run.Backfill != nil:
		return false, false
	case arrival:
		s.deferRun(j, s.takeOut(j, id), string(d.Reason), now)
	}
	return true, false
}

// waitsOutsideActive reports whether a run that waits for this reason has not begun, and stays in its list.
func waitsOutsideActive(reason run.Reason) bool {
	return reason.Is(run.ReasonOverlap, run.ReasonReplaced) || reason == run.ReasonBackfillPaused
}

// explainAgain lets the next admit write an event about w, if that still waits for its turn. The state does
// not store the reason, so admit cannot see that a pause of the backfill has replaced overlap, or has ended.
func (s *Shard) explainAgain(w *jobstate.Waiting) {
	if !w.NotBefore.IsZero() { // a blackout goes first, and admit notices its end
		return
	}
	if s.staleReasons == nil {
		s.staleReasons = map[run.ID]bool{}
	}
	s.staleReasons[w.ID] = true
}

// keepWaiting leaves a run with needs in Links.Waiting, if that can say what it waits for.
func (s *Shard) keepWaiting(j *shardJob, w *jobstate.Waiting, d *admission.Decision, now time.Time) bool {
	var until time.Time
	switch {
	case d.Reason == run.ReasonNeeds, d.Reason == "":
		return true
	case d.Reason == d.Run.NoWorker && !s.snapshotted && !w.Met.IsZero(): // a new owner has no news yet
		return true
	case d.Reason.Is(run.ReasonBlackout):
		until = d.Until.UTC()
	case !waitsOutsideActive(d.Reason):
		return false
	}
	if w.Met.IsZero() || !until.Equal(w.NotBefore) || s.staleReasons[w.ID] {
		delete(s.staleReasons, w.ID)
		w.Met, w.NotBefore = d.Run.Ready, until
		ev := j.eventOnWaiting(w, nil)
		ev.Reason, ev.Until, ev.NotBefore = string(d.Reason), time.Time{}, until
		s.event(ev, now)
	}
	return true
}

// arrival returns the index of a run in arrivals, or -1.
func (s *Shard) arrival(id run.ID) int {
	return slices.IndexFunc(s.arrivals, func(d jobstate.Deferred) bool { return d.ID == id })
}

// takeOut removes a run that is not in Active from the list that has it.
func (s *Shard) takeOut(j *shardJob, id run.ID) (d jobstate.Deferred) {
	if i := s.arrival(id); i >= 0 {
		d = s.arrivals[i]
		s.arrivals = slices.Delete(s.arrivals, i, i+1)
		return d
	}
	if w := j.st.Links.FindWaiting(id); w != nil {
		d = w.Released()
		j.st.Links.StopWaiting(id)
		s.write(j)
		return d
	}
	d, _ = j.st.Undefer(id)
	return d
}

// activate moves a run to Active.
func (s *Shard) activate(j *shardJob, r *admission.Run) *jobstate.Active {
	d := s.takeOut(j, r.ID)
	a := jobstate.Active{
		ID: d.ID, Due: d.Due, Ready: d.Ready, NotBefore: r.Planned.UTC(), Trigger: d.Trigger, Attempt: 1, Phase: phase.Undecided,
		Override: d.Override, Backfill: d.Backfill, Late: d.Late,
	}
	if r.NeedsMet {
		a.Ready = r.Ready
	}
	if b := j.st.FindBackfill(d.Backfill); b != nil {
		b.Progress.Begun++
	}
	a.Cluster = j.rulesFor(&a).Cluster
	j.st.Watch.NoteBegun(d.Trigger)
	return j.st.Insert(a)
}

func (s *Shard) deferRun(j *shardJob, d jobstate.Deferred, reason string, now time.Time) {
	j.st.Deferred = append(j.st.Deferred, d)
	s.event(run.Event{
		Type: run.EventDeferred, Job: j.st.Job, Run: d.ID, Cluster: j.def.Cluster,
		Due: d.Due, Trigger: d.Trigger, Reason: reason, OtherParams: j.hasOtherParams(d.Backfill, d.Override),
	}, now)
}

func (s *Shard) skipRun(j *shardJob, d jobstate.Deferred, reason string, now time.Time) {
	ev := run.Event{
		Type: run.EventSkipped, Job: j.st.Job, Run: d.ID,
		Due: d.Due, Trigger: d.Trigger, Reason: reason, State: run.StateSkipped, OtherParams: j.hasOtherParams(d.Backfill, d.Override),
	}
	if j.def != nil {
		ev.Cluster = j.def.Cluster
	}
	s.event(ev, now)
	s.notifySkipped(j, &ev, now)
}
