package shard

import (
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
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
	// candidates is reused, to save an allocation for each run.
	candidates []admission.Run
}

// admit starts, holds back or ends the waiting runs of j, until nothing changes any more.
func (s *Shard) admit(j *shardJob, now time.Time) {
	s.touch(j)
	var next time.Time
	for changed := true; changed; {
		changed, next = false, time.Time{}
		for _, d := range s.decisions(j, now) {
			changed = s.apply(j, &d, now) || changed
			next = sooner(next, sooner(d.Until, d.Expires))
			if d.Run.FansOut && d.Do == admission.Start && (len(j.st.Active) >= job.MaxUnfinished || len(j.st.Backfills) > 0) {
				break // the other answers have not counted its children
			}
		}
		changed = s.endParents(j, now) || changed
	}
	if delete(s.nextAdmission, j.name); j.st.HasWaiting() {
		s.nextAdmission[j.name] = next
	}
}

// admitArrivals calls admit if there are new runs.
func (s *Shard) admitArrivals(j *shardJob, now time.Time) {
	if len(s.arrivals) > 0 {
		s.admit(j, now)
	}
}

func (s *Shard) decisions(j *shardJob, now time.Time) []admission.Decision {
	if j.def == nil || len(s.arrivals) == 0 && !j.st.HasWaiting() {
		return nil
	}
	rules, runs := s.describe(j, now)
	return admission.Decide(rules, runs, now)
}

// apply carries out a decision, and reports whether that may change the other answers.
func (s *Shard) apply(j *shardJob, d *admission.Decision, now time.Time) bool {
	a := j.st.Find(d.Run.ID)
	if a != nil && !d.Run.Active { // a damaged state lists the run twice, and admit would never finish
		s.takeOut(j, d.Run.ID)
		return true
	}
	if a == nil {
		done, changed := s.applyBeforeBegin(j, d, now)
		if done {
			return changed
		}
		a = s.begin(j, d.Run)
	}
	switch d.Do {
	case admission.Start:
		s.dispatch(j, a, d, now)
	case admission.Skip:
		s.endUnstarted(j, a, d.Reason, now)
	case admission.Cancel:
		if a.Cancel == "" {
			s.cancelActive(j, a, d.Reason, now)
		}
	case admission.Wait:
		return s.wait(j, a, d, now)
	}
	return true
}

// applyBeforeBegin carries out a decision about a run that is not in Active. It returns false if the
// run must move there first.
func (s *Shard) applyBeforeBegin(j *shardJob, d *admission.Decision, now time.Time) (done, changed bool) {
	id, w := d.Run.ID, j.st.Links.FindWaiting(d.Run.ID)
	arrival := s.arrival(id) >= 0
	switch {
	case w == nil && !arrival && !j.st.Defers(id): // the cancel of its parent has ended it
		return true, false
	case d.Do == admission.Start, d.Reason == run.ReasonStartDeadline: // which is one of the job's last results
		return false, false
	case d.Do != admission.Wait && w != nil:
		s.skipWaiting(j, id, d.Reason, w.SkipNeed, now)
		return true, true
	case d.Do != admission.Wait:
		s.skipRun(j, s.takeOut(j, id), d.Reason, now)
		return true, true
	case w != nil:
		return s.keepWaiting(j, w, d, now), false
	case d.Reason != run.ReasonOverlap && d.Reason != run.ReasonReplaced, arrival && d.Run.Backfill != nil:
		return false, false
	case arrival:
		s.deferRun(j, s.takeOut(j, id), d.Reason, now)
	}
	return true, false
}

// keepWaiting leaves a run with needs in Links.Waiting, if that can say what it waits for.
func (s *Shard) keepWaiting(j *shardJob, w *jobstate.Waiting, d *admission.Decision, now time.Time) bool {
	var until time.Time
	switch {
	case d.Reason == run.ReasonNeeds, d.Reason == "":
		return true
	case d.Reason == d.Run.NoWorker && !s.snapshotted && !w.Met.IsZero(): // a new owner has no news yet
		return true
	case job.IsBlackout(d.Reason):
		until = d.Until.UTC()
	case d.Reason != run.ReasonOverlap && d.Reason != run.ReasonReplaced:
		return false
	}
	if w.Met.IsZero() || !until.Equal(w.NotBefore) {
		w.Met, w.NotBefore = d.Run.Ready, until
		ev := j.eventOnWaiting(w, nil)
		ev.Reason, ev.Until, ev.NotBefore = d.Reason, time.Time{}, until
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

// begin moves a run to Active.
func (s *Shard) begin(j *shardJob, r *admission.Run) *jobstate.Active {
	d := s.takeOut(j, r.ID)
	a := jobstate.Active{
		ID: d.ID, Due: d.Due, Ready: d.Ready, NotBefore: r.Planned.UTC(), Trigger: d.Trigger, Attempt: 1, State: run.StateWaiting,
		Override: d.Override, Backfill: d.Backfill, Late: d.Late, Pending: jobstate.Begun,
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

// wait keeps a off the queues, and tells the ledger if the reason is new. It reports whether it is.
func (s *Shard) wait(j *shardJob, a *jobstate.Active, d *admission.Decision, now time.Time) bool {
	switch {
	case a.State != run.StateWaiting:
		if a.Recall == "" && a.Cancel == "" {
			s.recall(j, a, d.Reason, now)
		}
		return false
	case d.Reason == run.ReasonNeeds && s.waitingRoom(j) > 0:
		s.awaitNewNeeds(j, a, now)
		return true
	case d.Reason == "", d.Reason == run.ReasonJitter, d.Reason == run.ReasonOverlap && !d.Until.IsZero():
		s.awaitTime(j, a, d.Reason, now)
		return false
	}
	reason, until := d.Reason, time.Time{}
	switch {
	case run.BareReason(reason) == run.ReasonLock:
		if a.Permit == nil { // the wait so far ends here
			s.delay(j, a, lateFrom(a, d.Run, now))
		}
		s.takeTicket(j, a, now)
	case job.IsBlackout(reason):
		until = d.Until.UTC()
	case reason == run.ReasonReplaced, reason == run.ReasonNeeds:
		reason = run.ReasonOverlap
	}
	if a.Pending == jobstate.Settled && a.Waits == reason && (until.IsZero() || a.HeldUntil.Equal(until)) {
		return false
	}
	if waited := d.Run.Waits; run.HeldBack(reason) && waited != "" && !run.HeldBack(waited) {
		s.strand(j, a, now)
	}
	s.hold(j, a, reason, until, now)
	return true
}

// awaitTime lets a wait for its own time. With the reason overlap it has given its place to another
// run, and arrives again at its due time.
func (s *Shard) awaitTime(j *shardJob, a *jobstate.Active, reason string, now time.Time) {
	yields := reason == run.ReasonOverlap || reason == "" && a.Yields
	if a.Pending == jobstate.Settled && a.Waits == "" && a.Yields == yields {
		return
	}
	if a.Unseen() && (yields || a.Pending == jobstate.FannedOut) { // a long wait, or a host that the ledger must show
		s.event(s.deferredEvent(j, a, reason), now)
	}
	a.Wait("")
	a.Yields = yields
	s.write(j)
}

// hold records why a waits although its time has come. until is the end of a blackout, or zero.
func (s *Shard) hold(j *shardJob, a *jobstate.Active, reason string, until, now time.Time) {
	// A replay takes an event with any other reason for a new due time. So does that of an earlier
	// release if the reason has a detail.
	replays := (run.HeldBack(reason) || run.AwaitsTurn(reason)) && (a.Unseen() || run.BareReason(reason) == reason)
	// Earlier releases take a run without Yields for one that has a place.
	yields := a.Attempt == 1 && !a.Begun() && !run.AwaitsTurn(reason) && j.def.AtOnce() > 0 && len(j.st.Active) > 1
	if !replays || yields != a.Yields {
		s.write(j)
	}
	a.Wait(reason)
	a.Yields, a.HeldUntil, a.Cluster = yields, until, j.rulesFor(a).Cluster
	s.event(s.deferredEvent(j, a, reason), now)
}

// strand records that a was part of a backlog when it lost its worker, and so was not missed.
func (s *Shard) strand(j *shardJob, a *jobstate.Active, now time.Time) {
	a.Stranded = now.UTC()
	s.write(j)
}

func (s *Shard) deferredEvent(j *shardJob, a *jobstate.Active, reason string) run.Event {
	ev := s.eventOn(j, a, run.EventDeferred)
	ev.Trigger, ev.NotBefore, ev.Hops, ev.Reason = a.Trigger, latest(a.NotBefore, a.HeldUntil).UTC(), a.Hops, reason
	return ev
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

// wakeWaiting wakes the jobs with runs that a worker can take now, or whose reason has changed. The
// first snapshot wakes all jobs with waiting runs.
func (s *Shard) wakeWaiting(first bool) {
	names := maps.Keys(s.waiting)
	if first {
		names = maps.Keys(s.nextAdmission)
	}
	for _, name := range slices.Sorted(names) {
		j := s.job(name)
		changed := func(a *jobstate.Active) bool { return run.HeldBack(a.Waits) && s.whyNoWorker(j, a) != a.Waits }
		if s.decides(j) && (first || j.count(changed) > 0) {
			s.touch(j)
		}
	}
}
