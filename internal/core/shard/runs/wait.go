package runs

import (
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// wait carries out the decision that a must not start yet. It reports whether that may change the
// answers about other runs.
func (rs *Runs) wait(j *store.Job, a *jobstate.Active, d *admission.Decision, now time.Time) (changed bool) {
	switch {
	case !a.Phase.InShard():
		if !a.Recalled() {
			rs.Recall(j, a, string(d.Reason), now)
		}
		return false
	case d.Reason == run.ReasonNeeds && rs.WaitingRoom(j) > 0:
		rs.awaitNewNeeds(j, a, now)
		return true
	case d.Reason == run.ReasonOverlap && !d.Until.IsZero():
		rs.displace(j, a, now)
		return false
	case d.Reason == "", d.Reason == run.ReasonJitter:
		rs.awaitTime(j, a, d.Reason, now)
		return false
	}
	return rs.waitForReason(j, a, d, now)
}

// noteEndOfOutage records that a goes on after a wait that says nothing about the job's usual time.
func (rs *Runs) noteEndOfOutage(j *store.Job, a *jobstate.Active, d *admission.Decision, now time.Time) {
	overdue := a.Phase.InShard() && now.Sub(a.NotBefore) > admission.Grace
	inOutage := a.Reason == "" || a.Reason.Is(run.ReasonMissed, run.ReasonBlackout) || a.Reason.IsObstacle()
	goesOn := d.Do == admission.Start || d.Reason != a.Reason
	if overdue && inOutage && goesOn {
		rs.store.Write(j)
		j.State.Continued = now.UTC()
	}
}

// noteEndOfBlackout is noteEndOfOutage for a run with needs, which spends a blackout in Links.Waiting.
// Without it, the blackout would count as the job's usual wait, and a later stall would be noticed late.
func (rs *Runs) noteEndOfBlackout(j *store.Job, d *admission.Decision, now time.Time) {
	overdue := now.Sub(d.Run.Planned) > admission.Grace
	ended := d.Run.Reason.Is(run.ReasonBlackout) && !d.Reason.Is(run.ReasonBlackout)
	if overdue && ended {
		rs.store.Write(j)
		j.State.Continued = now.UTC()
	}
}

// displace lets a, which is not due yet, give its place to another run.
func (rs *Runs) displace(j *store.Job, a *jobstate.Active, now time.Time) {
	if a.Phase == phase.Displaced {
		return
	}
	if a.Unseen() {
		rs.store.Event(rs.deferredEvent(j, a, run.ReasonOverlap), now)
	}
	a.Displace()
	rs.store.Write(j)
}

// awaitTime lets a wait for its own start time. With the reason jitter, it has a place meanwhile.
func (rs *Runs) awaitTime(j *store.Job, a *jobstate.Active, reason run.Reason, now time.Time) {
	waitsAlready := a.Reason == "" && !a.Phase.Transient()
	regainsPlace := a.Phase == phase.Displaced && reason == run.ReasonJitter
	if waitsAlready && !regainsPlace {
		return
	}
	if a.Phase == phase.Arrived { // it is a new child, whose host the ledger must show
		rs.store.Event(rs.deferredEvent(j, a, reason), now)
	}
	a.Wait("")
	rs.store.Write(j)
}

// waitForReason lets a wait although its time has come. It reports whether the reason is new.
func (rs *Runs) waitForReason(j *store.Job, a *jobstate.Active, d *admission.Decision, now time.Time) (changed bool) {
	reason := d.Reason
	var until time.Time
	switch reason.Word() {
	case run.ReasonLock:
		if a.Permit == nil { // the wait so far ends here
			rs.delay(j, a, lateFrom(j, a, d.Run, now))
		}
		rs.takeTicket(j, a, now)
	case run.ReasonBlackout:
		until = d.Until.UTC()
	case run.ReasonReplaced, run.ReasonNeeds:
		reason = run.ReasonOverlap
	}
	sameReason := a.Reason == reason && !a.Phase.Transient()
	sameEnd := until.IsZero() || a.BlackoutEnd.Equal(until)
	if sameReason && sameEnd {
		return false
	}
	if reason.IsObstacle() && rs.wasBacklog(j, a, d.Run.Reason) {
		a.Stranded = now.UTC()
		rs.store.Write(j)
	}
	rs.recordWait(j, a, reason, until, now)
	return true
}

// wasBacklog reports whether a, which has just lost its last worker, waited for something else
// while that worker was alive. Such a run was not missed.
func (rs *Runs) wasBacklog(j *store.Job, a *jobstate.Active, waited run.Reason) bool {
	if waited == "" || waited.IsObstacle() {
		return false
	}
	// A frozen worker is noticed late. The due times since its last heartbeat belong to the outage.
	heard := rs.lastHeardFor(rs.nextQueue(j, a))
	return heard.IsZero() || !a.Due.After(heard)
}

// lastHeardFor returns the time of the newest heartbeat of any worker that fits q, live or not, or zero.
func (rs *Runs) lastHeardFor(q placement.Target) (at time.Time) {
	for id, w := range rs.store.Workers {
		rightHost := q.Host == "" || q.Host == id
		if rightHost && w.Cluster == q.Cluster && q.MetBy(&w.Heartbeat) {
			at = instant.Latest(at, w.At)
		}
	}
	return at
}

// recordWait tells the state and the ledger why a waits. until is the end of a blackout, or zero.
func (rs *Runs) recordWait(j *store.Job, a *jobstate.Active, reason run.Reason, until, now time.Time) {
	if !a.ReplaysWait(reason) || a.Phase == phase.Displaced {
		rs.store.Write(j)
	}
	a.Wait(reason)
	a.BlackoutEnd = until
	a.Cluster = j.RulesFor(a).Cluster
	rs.store.Event(rs.deferredEvent(j, a, reason), now)
}

func (rs *Runs) deferredEvent(j *store.Job, a *jobstate.Active, reason run.Reason) run.Event {
	ev := rs.EventOn(j, a, run.EventDeferred)
	ev.Trigger, ev.Hops = a.Trigger, a.Hops
	ev.NotBefore = instant.Latest(a.NotBefore, a.BlackoutEnd).UTC()
	ev.Reason = string(reason)
	return ev
}

// WakeWaiting wakes the visited jobs with runs that a worker can take now, or whose reason has changed. The
// first snapshot wakes all jobs with waiting runs.
func (rs *Runs) WakeWaiting(visit store.Visit, first bool) {
	if first {
		for _, name := range slices.Sorted(maps.Keys(rs.nextAdmission)) {
			j := rs.store.Job(name)
			if rs.store.Decides(j) {
				rs.store.Touch(j)
			}
		}
		return
	}
	for _, j := range visit.Where(rs.hasOutdatedReason) {
		rs.store.Touch(j)
	}
	for _, j := range visit.Jobs {
		if j.Count(awaitsFreeSlot) > 0 { // free slots are no change among the workers
			rs.store.Revisit(j)
		}
	}
}

func awaitsWorker(a *jobstate.Active) bool { return a.Reason.LacksWorker() }

func awaitsFreeSlot(a *jobstate.Active) bool { return a.Reason == run.ReasonNoSlot }

// hasOutdatedReason reports whether a run of j waits for workers, and for another reason than it would now.
func (rs *Runs) hasOutdatedReason(j *store.Job) bool {
	if rs.waiting[j.Name] == nil || !rs.store.Decides(j) {
		return false
	}
	facts := rs.factsOf(j)
	outdated := func(a *jobstate.Active) bool {
		if awaitsFreeSlot(a) {
			return !rs.retrySlotsBusy(j, a)
		}
		return awaitsWorker(a) && rs.whyNoWorker(j, a, facts) != a.Reason
	}
	return j.Count(outdated) > 0
}

// CountWaiting returns the number of runs that no queue can take, by the label of their reason.
func (rs *Runs) CountWaiting() map[string]int {
	byReason := map[string]int{}
	for _, j := range rs.waiting {
		for i := range j.State.Active {
			if a := &j.State.Active[i]; a.Reason.IsObstacle() || a.Reason.AwaitsTurn() {
				byReason[string(a.Reason)]++
			}
		}
	}
	byLabel := map[string]int{}
	for reason, n := range byReason {
		byLabel[run.ReasonLabel(reason)] += n
	}
	return byLabel
}
