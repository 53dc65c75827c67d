package check

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// FaultDrain is the name of the Fault that stands for a drain or a named hold, during which runs can be late.
const FaultDrain = "drain"

const (
	// heardWithin is how long a worker takes to read control without a fault.
	heardWithin = 3 * time.Second
	// heardAtLast is how long a worker starts runs at most without having read control.
	heardAtLast = claim.HeartbeatStale + tellsWithin
)

// judgeHolds requires that no run starts in spite of a skip, a timed pause, a named hold or a drain.
func (j *judge) judgeHolds() {
	for _, h := range j.order {
		j.judgeHeld(h)
		j.judgeLostInHold(h)
		for _, l := range h.lines {
			if l.Word == WordStart {
				j.judgeDrained(h, l)
				j.judgeNamedHolds(h, l)
			}
		}
	}
}

// judgeHeld requires that a scheduled run does not start if its due time was held in time.
func (j *judge) judgeHeld(h *history) {
	b := j.jobs[h.job]
	scheduled := h.id == run.NewID(h.job, h.due, "")
	// docs/operating/pausing.md: "Deleting a job ends its pause and its holds".
	if b == nil || !scheduled || j.wasDeleted(b) {
		return
	}
	skip := j.lastRequest(h.job, h.due, run.RequestSkip)
	pause := j.lastRequest(h.job, h.due, run.RequestPause, run.RequestResume)
	skipped := skip != nil && skip.Due.Equal(h.due) && j.cameInTime(skip, h)
	// docs/operating/pausing.md: "So can one that jitter delays beyond the end".
	paused := pause != nil && pause.Until.Sub(h.due) > ahead/4+j.e.Limits.Skew && j.cameInTime(pause, h)
	if !skipped && !paused {
		return
	}
	j.counts.Held++
	for _, l := range h.lines {
		handed := h.first(run.EventEnqueued, l.Fence)
		// docs/reference/admission.md: "A waiting run that a backfill or a repair takes over follows their rules".
		if l.Word == WordStart && handed != nil && j.originOf(h, handed) == bySchedule {
			j.addViolation(RuleHeld, h, l.At, "it started on %s", l.Host)
		}
	}
}

// cameInTime reports whether a shard handled r before the due time of h, and either had not
// dispatched the run yet or could take it back.
func (j *judge) cameInTime(r *Request, h *history) bool {
	handled := r.Acted.Add(j.e.Limits.Skew)
	dispatched := slices.ContainsFunc(h.events, func(ev *run.Event) bool { return ev.Type == run.EventEnqueued && !ev.At.After(handled) })
	if dispatched {
		return j.heard(r, h.due)
	}
	return handled.Before(h.due)
}

// judgeDrained requires that a worker starts nothing once it has heard of its drain.
func (j *judge) judgeDrained(h *history, l *Line) {
	r := j.lastRequest(run.WorkerKey(l.Host), l.At, run.RequestDrain)
	if r != nil && !r.Undo && j.heard(r, l.At) {
		j.addViolation(RuleDrained, h, l.At, "it started on %s, which was drained at %s", l.Host, stamp(r.Acted))
	}
}

// judgeNamedHolds requires that no command starts once the workers have heard of a hold of its job.
func (j *judge) judgeNamedHolds(h *history, l *Line) {
	// docs/operating/pausing.md: "Deleting a job ends its pause and its holds".
	if b := j.jobs[h.job]; b == nil || j.wasDeleted(b) {
		return
	}
	by := l.At.Add(j.e.Limits.Skew)
	for i := range j.e.Requests {
		r := &j.e.Requests[i]
		if r.Type != run.RequestHold || r.Job != h.job || !j.heard(r, l.At) {
			continue
		}
		expired := !r.Until.IsZero() && !r.Until.After(by)
		released := slices.ContainsFunc(j.e.Requests, func(end Request) bool {
			return end.Type == run.RequestRelease && end.Hold == r.Hold && !end.At.After(by)
		})
		if !expired && !released {
			j.addViolation(RuleHeld, h, l.At, "it started on %s during the hold %s", l.Host, r.Hold)
		}
	}
}

// judgeLostInHold requires that a hold only costs first attempts of the schedule. A short one costs none, unless it has a start_deadline.
func (j *judge) judgeLostInHold(h *history) {
	for _, ev := range h.events {
		if ev.Type != run.EventEnded || !run.Reason(ev.Reason).Is(run.ReasonHeld) {
			continue
		}
		// docs/operating/pausing.md: "catch_up, start_deadline and needs_timeout decide about the due times".
		short := ev.At.Sub(h.due) < grace && ev.MissedBy != run.MissedByStartDeadline
		if short || ev.Attempt > 1 || ev.Trigger.Manual() {
			j.addViolation(RuleHeld, h, ev.At, "a hold has ended attempt %d of a %s run", ev.Attempt, ev.Trigger)
		}
	}
}

// lastRequest returns the latest request of these types that a shard may have handled by an instant, or nil.
func (j *judge) lastRequest(name string, by time.Time, types ...run.RequestType) *Request {
	for i := range slices.Backward(j.e.Requests) {
		r := &j.e.Requests[i]
		if r.Job == name && slices.Contains(types, r.Type) && !r.At.After(by.Add(j.e.Limits.Skew)) {
			return r
		}
	}
	return nil
}

// heard reports whether, at an instant, every worker that starts runs knows what followed from r.
//
// docs/reference/admission.md: "If no scheduler is running or the worker does not hear of it in time, the run still starts".
func (j *judge) heard(r *Request, at time.Time) bool {
	since := at.Sub(r.Acted) - j.e.Limits.Skew
	disturbed := slices.ContainsFunc(j.e.Faults, func(f Fault) bool {
		return f.Name != FaultDrain && f.From.Before(at) && f.Until.After(r.Acted)
	})
	if disturbed {
		return since > heardAtLast
	}
	return since > heardWithin
}

func (j *judge) skipRequested(name string, due time.Time) bool {
	return slices.ContainsFunc(j.e.Requests, func(r Request) bool { return r.Type == run.RequestSkip && r.Job == name && r.Due.Equal(due) })
}
