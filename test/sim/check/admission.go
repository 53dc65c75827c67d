package check

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// The rules in this file hold wherever a run waits, so they look neither at locks nor at hosts.

// maxQueued is how many runs of a job may wait for their turn. It is a promise to users.
const maxQueued = 100

// origin is how a run has come into being.
type origin string

const (
	bySchedule origin = "due time"
	byRequest  origin = "requested run"
	byRequeue  origin = "requeue"
	byBackfill origin = "backfill"
	byRepair   origin = "repair"
	byTimer    origin = "timer"
)

// originOf returns the origin of a run as of one of its events. A backfill may adopt a run, and let it go again.
func (j *judge) originOf(h *history, ev *run.Event) origin {
	if h.parent != nil {
		h = h.parent
		ev = cmp.Or(h.first(run.EventEnqueued, h.fence), ev)
	}
	repairs := func(r Request) bool { return r.ID == ev.Backfill && r.Chain != nil && r.OnlyMissed }
	switch trigger := cmp.Or(ev.Trigger, h.trigger); {
	case h.events[0].TimerKey != "":
		return byTimer
	case ev.Backfill != "" && slices.ContainsFunc(j.e.Requests, repairs):
		return byRepair
	case ev.Backfill != "", trigger == run.TriggerBackfill:
		return byBackfill
	case trigger == run.TriggerRequeue:
		return byRequeue
	case trigger.Manual():
		return byRequest
	}
	return bySchedule
}

// competes reports whether such runs skip and replace each other, and count for max_unfinished.
func (o origin) competes() bool { return o == bySchedule || o == byRequest }

// judgeRights requires that only a rule which applies to its origin ends a run, and that no backfill,
// requeue or timer costs a due time.
func (j *judge) judgeRights(b *jobRecord, h *history, ev *run.Event) {
	o, allowed := j.originOf(h, ev), true
	switch ev.Reason {
	case run.ReasonPaused, run.ReasonSkipRequested, run.ReasonMissed, run.ReasonStartDeadline:
		allowed = o == bySchedule
	// docs/jobs/dead-letters.md: "A requeue is skipped as overlap if another run of that due time is waiting for its needs".
	case run.ReasonOverlap:
		allowed = o == byRequeue && h.wait != nil || o.competes() && j.hasRivals(b, h, ev, 1) // a requeue may find its due time waiting
	case run.ReasonQueueFull:
		full := func(d *job.Job) bool {
			return j.hasRivals(b, h, ev, min(cmp.Or(d.MaxUnfinished, maxQueued), maxQueued))
		}
		// docs/reference/admission.md: "requeues and timers have that many for themselves".
		crowded := func(d *job.Job) bool { return len(b.open)+len(b.waits) >= cmp.Or(d.MaxUnfinished, maxQueued) }
		allowed = o.competes() && j.anyDefinition(b, ev.At, full) || o == byRequeue && j.anyDefinition(b, ev.At, crowded)
	case run.ReasonReplaced:
		allowed = o.competes()
	}
	// judgeParent checks the end of a run on several hosts.
	if !allowed && ev.HostResults == nil {
		j.addViolation(RuleRights, h, ev.At, "a %s ended as %q", o, ev.Reason)
	}
}

// hasRivals reports whether n other competing runs of the job may be unfinished.
func (j *judge) hasRivals(b *jobRecord, h *history, ev *run.Event, n int) bool {
	for _, o := range slices.Backward(j.order) {
		if o.job != h.job || o == h || o == h.parent || o.parent != nil {
			continue
		}
		ended := o.final != nil && o.final.At.Before(ev.At)
		// docs/operating/failures.md: "That command counts for overlap and max_parallel until it ends".
		if ended && !j.lostButReportsLater(o, ev.At) {
			continue
		}
		if j.originOf(o, o.events[0]).competes() {
			if n--; n == 0 {
				return true
			}
		}
	}
	return j.anyDefinition(b, ev.At, func(d *job.Job) bool { return d.Jitter > 0 }) // not in the ledger before it is staged
}

// blackedOut reports whether a blackout of the job covers a whole period. No edit changes them, and none is weekly.
func (b *jobRecord) blackedOut(from, to time.Time) bool {
	return len(b.defs) > 0 && b.defs[0].def != nil && slices.ContainsFunc(b.defs[0].def.Blackouts, func(w job.Blackout) bool {
		return !from.Before(w.From) && to.Before(w.To)
	})
}

func byBlackout(reason string) bool { return strings.HasPrefix(reason, job.ReasonBlackout) }

// judgeAdmission requires that a first attempt starts neither in a blackout nor after its deadline.
func (j *judge) judgeAdmission(b *jobRecord, h *history, l *Line, handed *run.Event) {
	o, skew := j.originOf(h, handed), j.e.Limits.Skew
	if o == byRepair {
		j.counts.Repaired++
	}
	if o == bySchedule || o == byRepair || o == byTimer {
		// docs/reference/admission.md: "If no scheduler is running or the worker does not hear of it in time, the run still starts".
		planned, recalled := later(handed.At, handed.NotBefore), l.At.Add(-handOver-skew)
		if b.blackedOut(planned, planned) && b.blackedOut(l.At, l.At) || b.blackedOut(recalled, l.At.Add(skew)) && j.faultFree(recalled, l.At) {
			j.addViolation(RuleBlackout, h, l.At, "a %s started in a blackout", o)
		}
	}
	// docs/jobs/admission.md: "start_deadline counts from the due time, or from when the needs were met, plus the jitter".
	ready := later(h.due, cmp.Or(h.parent, h).released())
	if h.parent != nil { // the deadline of a host that has waited for a hold begins again
		// docs/operating/pausing.md: "their start_deadline counts from the end of the hold".
		ready = later(ready, j.lastEndOfHold(h.job, handed.At))
	}
	inTime := func(d *job.Job) bool {
		deadline := ready.Add(d.Jitter + d.StartDeadline)
		// docs/reference/admission.md: "If it states a longer window, a missed due time may start until that window ends".
		if handed.Trigger == run.TriggerCatchUp {
			deadline = later(deadline, h.due.Add(d.CatchUp.Window))
		}
		// docs/reference/promises.md: "the run can start that much before its time or after its start_deadline".
		return d.StartDeadline == 0 || !l.At.After(deadline.Add(skew+l.Drift+startSlack))
	}
	if o == bySchedule && len(j.possible(b, handed.At)) > 0 && !j.anyDefinition(b, handed.At, inTime) {
		j.addViolation(RuleDeadline, h, l.At, "started %s after it was ready", l.At.Sub(ready))
	}
}

// lastEndOfHold returns when a hold of the job has last ended up to an instant, or zero.
func (j *judge) lastEndOfHold(name string, until time.Time) (last time.Time) {
	for _, r := range j.e.Requests {
		end := map[run.RequestType]time.Time{run.RequestHold: r.Until, run.RequestRelease: r.Acted}[r.Type]
		committedLater := r.Type == run.RequestRelease && !r.At.After(until) && end.After(until) // with the dispatch that it has released
		if committedLater {
			end = until
		}
		if r.Job == name && !end.After(until) {
			last = later(last, end)
		}
	}
	return last
}

// released returns when a run last stopped waiting for its needs, or zero.
func (h *history) released() (at time.Time) {
	for i, ev := range h.events[1:] {
		if h.events[i].Reason == run.ReasonNeeds {
			at = ev.At
		}
	}
	return at
}

// judgeBackfills requires that each backfill has ended, or still gets on, unless somebody has paused it.
func (j *judge) judgeBackfills() {
	last := map[string]*run.Event{}
	for i := range j.e.Events {
		last[j.e.Events[i].Backfill] = &j.e.Events[i]
	}
	for _, r := range j.e.Requests {
		ev, phase := last[r.ID], j.backfills[r.ID]
		if phase == "" || phase == run.PhaseDone || phase == run.PhaseCancelled || j.pausedByUser(r.ID) {
			continue
		}
		if !ev.At.After(j.e.Until) {
			j.addViolation(RuleStarved, &history{job: r.Job}, ev.At, "backfill %s has not got on since", r.ID)
		}
	}
}

// pausedByUser reports whether a backfill is paused at the end, because somebody has asked for that.
//
// docs/jobs/backfill.md: "belfry backfill pause JOB ID | stops starting runs".
func (j *judge) pausedByUser(id string) bool {
	return j.backfills[id] == run.PhasePaused &&
		slices.ContainsFunc(j.e.Requests, func(r Request) bool { return r.Type == run.RequestBackfillPause && r.Backfill == id })
}
