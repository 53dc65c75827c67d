package runs

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Package admission decides when a run starts. candidates.go describes the runs to it, and this file
// applies its answers. Other code only adds, takes back or ends runs, and leaves the rest to Admit.

// Submit takes a new run. It waits if its job has needs. Otherwise the caller must call Admit.
func (rs *Runs) Submit(j *store.Job, d jobstate.Deferred, known []run.Known, now time.Time) {
	if j.DeclaresLinks() {
		rs.Link(j, now) // during a load, the state may not fit the definition yet
	}
	if j.State.Links != nil {
		rs.store.Write(j)
		j.Track(&d, now)
	}
	if AwaitsNeeds(j, d.Override) {
		rs.await(j, d, known, now)
	} else {
		d.Ready = jobstate.ReadyAt(d.Trigger, now)
		rs.arrivals = append(rs.arrivals, d)
	}
}

// Admit starts, holds back or ends the waiting runs of j, until nothing changes any more.
func (rs *Runs) Admit(j *store.Job, now time.Time) {
	rs.store.Touch(j)
	changed, next := rs.admitOnce(j, now)
	for changed {
		changed, next = rs.admitOnce(j, now)
	}
	delete(rs.nextAdmission, j.Name)
	if j.State.HasWaiting() {
		rs.nextAdmission[j.Name] = next
	}
}

// admitOnce applies one round of decisions. next is when time alone changes one of them, or zero.
func (rs *Runs) admitOnce(j *store.Job, now time.Time) (changed bool, next time.Time) {
	for _, d := range rs.decisions(j, now) {
		applied := rs.apply(j, &d, now)
		changed = changed || applied
		next = instant.Sooner(next, instant.Sooner(d.Until, d.Expires))

		fannedOut := d.Run.FansOut && d.Do == admission.Start
		roomIsScarce := len(j.State.Active) >= job.MaxUnfinished || len(j.State.Backfills) > 0
		if fannedOut && roomIsScarce {
			break // the other answers have not counted its children
		}
	}
	ended := rs.EndParents(j, now)
	return changed || ended, next
}

// AdmitArrivals calls Admit if there are new runs.
func (rs *Runs) AdmitArrivals(j *store.Job, now time.Time) {
	if len(rs.arrivals) > 0 {
		rs.Admit(j, now)
	}
}

// Readmit records that the last answers about the waiting runs of j may no longer hold.
func (rs *Runs) Readmit(j *store.Job) { delete(rs.nextAdmission, j.Name) }

// NextAdmission returns when time alone changes an answer about the waiting runs of j, or zero.
// admitted is false if there are no such answers.
func (rs *Runs) NextAdmission(j *store.Job) (at time.Time, admitted bool) {
	at, admitted = rs.nextAdmission[j.Name]
	return at, admitted
}

func (rs *Runs) decisions(j *store.Job, now time.Time) []admission.Decision {
	anyWaits := len(rs.arrivals) > 0 || j.State.HasWaiting()
	if j.Def == nil || !anyWaits {
		return nil
	}
	rules, runs := rs.describe(j, now)
	return admission.Decide(rules, runs, now)
}

// apply carries out a decision, and reports whether that may change the other answers.
func (rs *Runs) apply(j *store.Job, d *admission.Decision, now time.Time) bool {
	if c := j.State.FindLostCommand(d.Run.ID); c != nil && d.Run.Phase == phase.Running {
		if d.Do == admission.Cancel && !c.Cancelled {
			rs.cancelLost(j, c, string(d.Reason), now)
		}
		return false
	}
	a := j.State.Find(d.Run.ID)
	if a != nil && !d.Run.Active { // a damaged state lists the run twice, and admit would never finish
		rs.TakeOut(j, d.Run.ID)
		return true
	}
	if a != nil {
		rs.noteEndOfOutage(j, a, d, now)
	}
	if a == nil {
		rs.noteEndOfBlackout(j, d, now)
		done, changed := rs.applyInactive(j, d, now)
		if done {
			return changed
		}
		a = rs.activate(j, d.Run)
	}
	switch d.Do {
	case admission.Start:
		rs.dispatch(j, a, d, now)
	case admission.Skip:
		rs.EndUnstarted(j, a, string(d.Reason), now)
	case admission.Cancel:
		if a.Cancel != "" { // a displaced run asks for this in every round, until its own time has come
			return false
		}
		rs.cancelActive(j, a, string(d.Reason), now)
	case admission.Wait:
		return rs.wait(j, a, d, now)
	}
	return true
}

// applyInactive carries out a decision about a run that is not in Active. It returns false if the
// run must move there first.
func (rs *Runs) applyInactive(j *store.Job, d *admission.Decision, now time.Time) (done, changed bool) {
	id, w := d.Run.ID, j.State.Links.FindWaiting(d.Run.ID)
	arrival := rs.arrival(id) >= 0
	switch {
	case w == nil && !arrival && !j.State.Defers(id): // the cancel of its parent has ended it
		return true, false
	case d.Do == admission.Start, d.Reason == run.ReasonStartDeadline: // which is one of the job's last results
		return false, false
	case d.Do != admission.Wait && w != nil:
		rs.SkipWaiting(j, id, string(d.Reason), w.SkipNeed, now)
		return true, true
	case d.Do != admission.Wait:
		rs.SkipRun(j, rs.TakeOut(j, id), string(d.Reason), now)
		return true, true
	case w != nil:
		return rs.keepWaiting(j, w, d, now), false
	case !waitsOutsideActive(d.Reason), arrival && d.Run.Backfill != nil:
		return false, false
	case arrival:
		rs.deferRun(j, rs.TakeOut(j, id), string(d.Reason), now)
	}
	return true, false
}

// waitsOutsideActive reports whether a run that waits for this reason has not begun, and stays in its list.
func waitsOutsideActive(reason run.Reason) bool {
	return reason.Is(run.ReasonOverlap, run.ReasonReplaced) || reason == run.ReasonBackfillPaused
}

// ExplainAgain lets the next admit write an event about w, if that still waits for its turn. The state does
// not store the reason, so admit cannot see that a pause of the backfill has replaced overlap, or has ended.
func (rs *Runs) ExplainAgain(w *jobstate.Waiting) {
	if !w.NotBefore.IsZero() { // a blackout goes first, and admit notices its end
		return
	}
	if rs.staleReasons == nil {
		rs.staleReasons = map[run.ID]bool{}
	}
	rs.staleReasons[w.ID] = true
}

// keepWaiting leaves a run with needs in Links.Waiting, if that can say what it waits for.
func (rs *Runs) keepWaiting(j *store.Job, w *jobstate.Waiting, d *admission.Decision, now time.Time) bool {
	var until time.Time
	var held run.Reason
	switch {
	case d.Reason == run.ReasonNeeds, d.Reason == "":
		return true
	case d.Reason.Obstacle().OfJob(): // a backfill can still adopt it, and it then gets the new results of its needs
		held = d.Reason
	case d.Reason == d.Run.Obstacle.Reason && !rs.store.Snapshotted && !w.Met.IsZero(): // a new owner has no news yet
		return true
	case d.Reason.Is(run.ReasonBlackout):
		until = d.Until.UTC()
	case !waitsOutsideActive(d.Reason):
		return false
	}
	if wasQueued := !w.Met.IsZero() && w.Held == ""; wasQueued && held != "" {
		w.Stranded = now.UTC()
	}
	if w.Met.IsZero() || !until.Equal(w.NotBefore) || held != w.Held || rs.staleReasons[w.ID] {
		delete(rs.staleReasons, w.ID)
		w.Met, w.NotBefore, w.Held = d.Run.Ready, until, held
		ev := EventOnWaiting(j, w, nil)
		ev.Reason, ev.Until, ev.NotBefore = string(d.Reason), time.Time{}, until
		rs.store.Event(ev, now)
	}
	return true
}

// arrival returns the index of a run in arrivals, or -1.
func (rs *Runs) arrival(id run.ID) int {
	return slices.IndexFunc(rs.arrivals, func(d jobstate.Deferred) bool { return d.ID == id })
}

// TakeOut removes a run that is not in Active from the list that has it.
func (rs *Runs) TakeOut(j *store.Job, id run.ID) (d jobstate.Deferred) {
	if i := rs.arrival(id); i >= 0 {
		d = rs.arrivals[i]
		rs.arrivals = slices.Delete(rs.arrivals, i, i+1)
		return d
	}
	if w := j.State.Links.FindWaiting(id); w != nil {
		d = w.Released()
		j.State.Links.StopWaiting(id)
		rs.store.Write(j)
		return d
	}
	d, _ = j.State.Undefer(id)
	return d
}

// activate moves a run to Active.
func (rs *Runs) activate(j *store.Job, r *admission.Run) *jobstate.Active {
	d := rs.TakeOut(j, r.ID)
	a := jobstate.Active{
		ID: d.ID, Due: d.Due, Ready: d.Ready, NotBefore: r.Planned.UTC(), Trigger: d.Trigger, Attempt: 1, Phase: phase.Undecided,
		Override: d.Override, Backfill: d.Backfill, Late: d.Late,
	}
	if r.NeedsMet {
		a.Ready = r.Ready
	}
	if b := j.State.FindBackfill(d.Backfill); b != nil {
		b.Progress.Begun++
	}
	a.Cluster = j.RulesFor(&a).Cluster
	j.State.Watch.NoteBegun(d.Trigger)
	return j.State.Insert(a)
}

func (rs *Runs) deferRun(j *store.Job, d jobstate.Deferred, reason string, now time.Time) {
	j.State.Deferred = append(j.State.Deferred, d)
	rs.store.Event(run.Event{
		Type: run.EventDeferred, Job: j.State.Job, Run: d.ID, Cluster: j.Def.Cluster,
		Due: d.Due, Trigger: d.Trigger, Reason: reason, OtherParams: j.HasOtherParams(d.Backfill, d.Override),
	}, now)
}

// SkipRun records the skip of a run that is in no list of the state.
func (rs *Runs) SkipRun(j *store.Job, d jobstate.Deferred, reason string, now time.Time) {
	ev := run.Event{
		Type: run.EventSkipped, Job: j.State.Job, Run: d.ID,
		Due: d.Due, Trigger: d.Trigger, Reason: reason, State: run.StateSkipped, OtherParams: j.HasOtherParams(d.Backfill, d.Override),
	}
	if j.Def != nil {
		ev.Cluster = j.Def.Cluster
	}
	rs.store.ApplyResult(ev, now)
	rs.store.NotifySkipped(j, &ev, now)
}
