package check

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// readLedger reads the events in order, together with the lines.
func (j *judge) readLedger() {
	for i := range j.e.Events {
		switch ev := &j.e.Events[i]; {
		case ev.Type == run.EventFinished:
			j.untaken[ev.Key()]--
		case ev.Type == run.EventLate && strings.HasPrefix(ev.Reason, string(run.EventFinished)):
			j.untaken[ev.Key()]++
		}
	}
	for i := range j.e.Events {
		ev := &j.e.Events[i]
		b := j.jobRecord(ev.Job)
		if ev.Type == run.EventSkipped && !ev.Through.IsZero() {
			j.span(b, ev)
			continue
		}
		if ev.Type == run.EventBackfill {
			j.backfills[ev.Backfill] = ev.Progress.Phase
			continue
		}
		if ev.Request != "" { // a refused request without a run
			continue
		}
		h := j.history(ev.Run, ev.Job, ev.Due)
		h.events = append(h.events, ev)
		j.event(b, h, ev)
	}
	for i := range j.e.Lines {
		l := &j.e.Lines[i]
		h := j.history(l.Run, l.Job, time.Time{})
		h.lines = append(h.lines, l)
	}
	for _, h := range j.order {
		linesByTime(h.lines)
	}
}

func (j *judge) event(b *jobRecord, h *history, ev *run.Event) {
	if j.reverted(b, h, ev) {
		h.reopen()
	}
	if ev.Parent != "" {
		j.trackChild(b, h, ev)
	} else {
		j.trackWait(b, h, ev)
	}
	current := ev.Fence == h.fence
	switch ev.Type {
	case run.EventEnqueued:
		j.enqueued(b, h, ev)
	case run.EventDeferred:
		j.deferred(b, h, ev)
	case run.EventMarked:
		b.ends = append(b.ends, ending{h, ev})
	case run.EventSkipped:
		if h.attempt > 0 {
			j.addViolation(RuleDoubled, h, ev.At, "skipped though it was dispatched")
		}
		h.trigger = ev.Trigger
		j.recordDueTime(b, h, ev)
		j.explain(b, h, ev)
		j.handleFinal(b, h, ev)
		j.counts.Skipped++
	case run.EventRetrying:
		j.retrying(b, h, ev)
	case run.EventLost, run.EventReturned, run.EventDropped, run.EventWithdrawn:
		skew := j.e.Limits.Skew // the loss has the time of the scheduler's clock
		if ev.Type == run.EventLost && j.e.Limits.Late > 0 && j.faultFree(ev.At.Add(-grace-skew), ev.At.Add(skew)) {
			j.addViolation(RuleExplanation, h, ev.At, "%q, but no fault was in effect", ev.Reason)
		}
		h.freed = h.freed || current
	case run.EventEnded:
		if ev.State == run.StateSkipped {
			j.explain(b, h, ev)
		}
		// docs/jobs/timers.md: "A run that fails or cannot start becomes a dead letter".
		if h.attempt == 0 && !h.deferred && ev.State != run.StateSkipped && ev.State != run.StateCancelled && j.originOf(h, ev) != byTimer {
			j.addViolation(RuleFinal, h, ev.At, "ended %s though it was never dispatched", ev.State)
		}
		if h.attempt == 0 {
			h.trigger = ev.Trigger
			j.recordDueTime(b, h, ev)
		}
		j.handleFinal(b, h, ev)
		j.counts.Ended++
	case run.EventFinished:
		if _, success := ev.Final(); success && current && h.final == nil && j.untaken[ev.Key()] < 0 {
			j.handleFinal(b, h, &run.Event{
				Type: run.EventEnded, Job: ev.Job, Run: ev.Run, Due: ev.Due, At: ev.At,
				Attempt: ev.Attempt, Fence: ev.Fence, State: run.StateSucceeded, Outcome: ev.Outcome,
			})
			j.counts.Ended++
		}
	case run.EventRecalling, run.EventClaimed, run.EventStarting, run.EventLate, run.EventDiscarded, run.EventClockSetBack, run.EventSignal, run.EventBackfill:
	}
}

// deferred handles an event that says that a run waits: for a worker, for its needs or for an earlier run.
func (j *judge) deferred(b *jobRecord, h *history, ev *run.Event) {
	switch {
	case run.Reason(ev.Reason).IsObstacle(), run.Reason(ev.Reason).AwaitsTurn(), ev.Reason == run.ReasonJitter:
		j.held(b, h, ev)
	case ev.Reason == run.ReasonNeeds:
		j.awaiting(b, h, ev)
	default:
		if onWorker := h.attempt > 0 && !h.freed && !h.retrying; onWorker || h.repeats(ev) || h.final != nil {
			j.addViolation(RuleDoubled, h, ev.At, "deferred after it was decided")
		}
		h.deferred, h.trigger = true, ev.Trigger
		j.recordDueTime(b, h, ev)
		j.explain(b, h, ev)
		b.waits[h.id] = true
	}
}

// repeats reports whether ev, the last event of a run that has not begun, defers it as the one before has. A run with
// needs may wait for its turn again.
func (h *history) repeats(ev *run.Event) bool {
	before := h.events[max(len(h.events)-2, 0)]
	return before != ev && before.Type == ev.Type && before.Reason == ev.Reason && ev.Attempt == 0 && h.wait == nil
}

// held handles an event that says that a due run waits for a worker or for its turn.
func (j *judge) held(b *jobRecord, h *history, ev *run.Event) {
	if h.final != nil {
		j.addViolation(RuleFinal, h, ev.At, "held back after it had ended as %s", h.final.State)
		h.begin(ev.Fence)
	}
	if why, _ := j.whyNoHostReason(b, h, ev); why != "" {
		j.addViolation(RuleExplanation, h, ev.At, "%q, but %s", ev.Reason, why)
	}
	if run.Reason(ev.Reason).IsObstacle() && j.e.Limits.Late > 0 && j.faultFree(ev.At.Add(-grace-j.e.Limits.Skew), ev.At.Add(j.e.Limits.Skew)) && !j.misdelivered(ev) {
		j.addViolation(RuleExplanation, h, ev.At, "%q, but no fault was in effect", ev.Reason)
	}
	h.trigger, h.deferred = ev.Trigger, true
	j.recordDueTime(b, h, ev)
	b.open[h.id] = true
}

// enqueued handles a dispatch: the first, the next attempt after a retry, or
// the same attempt after its worker lost it.
func (j *judge) enqueued(b *jobRecord, h *history, ev *run.Event) {
	if h.final != nil {
		j.addViolation(RuleFinal, h, ev.At, "dispatched after it had ended as %s", h.final.State)
		h.begin(ev.Fence)
	}
	if ev.Fence <= b.fence {
		j.addViolation(RuleFence, h, ev.At, "fence %d was given out after %d", ev.Fence, b.fence)
	}
	b.fence = max(b.fence, ev.Fence)
	switch {
	case h.attempt == 0:
		if ev.Attempt != 1 {
			j.addViolation(RuleAttempts, h, ev.At, "began with attempt %d", ev.Attempt)
		}
		h.trigger = ev.Trigger
		j.recordDueTime(b, h, ev)
	case ev.Attempt == h.attempt:
		if !h.freed {
			j.addViolation(RuleDoubled, h, ev.At, "attempt %d dispatched again, though nobody gave it back", ev.Attempt)
		}
	case ev.Attempt == h.attempt+1:
		if !h.retrying {
			j.addViolation(RuleAttempts, h, ev.At, "attempt %d dispatched without a decision to retry", ev.Attempt)
		}
	default:
		j.addViolation(RuleAttempts, h, ev.At, "attempt %d after attempt %d", ev.Attempt, h.attempt)
	}
	h.attempt, h.fence, h.freed, h.retrying = ev.Attempt, ev.Fence, false, false
	b.open[h.id] = true
	delete(b.waits, h.id)
}

// reverted reports whether a shard may decide a due time again that an edit had
// removed, because a later definition contains it.
//
// docs/reference/jobs.md: "If you undo an edit or a pause, the due times that have not passed come back".
func (j *judge) reverted(b *jobRecord, h *history, ev *run.Event) bool {
	switch ev.Type {
	case run.EventEnqueued, run.EventDeferred, run.EventSkipped, run.EventEnded:
	case run.EventRecalling, run.EventRetrying, run.EventLost, run.EventWithdrawn, run.EventDiscarded, run.EventMarked, run.EventClockSetBack, run.EventSignal, run.EventBackfill,
		run.EventLate, run.EventClaimed, run.EventStarting, run.EventFinished, run.EventReturned, run.EventDropped:
		return false
	}
	if h.final == nil || h.final.State != run.StateSkipped || h.final.Reason != run.ReasonEdited {
		return false
	}
	skew := j.e.Limits.Skew
	return slices.ContainsFunc(b.defs, func(t *definitionSpan) bool {
		// A run that was staged before its job had needs ends, and then waits for them.
		again := t.def != nil && (len(t.def.Needs) > 0 || !t.acted.Before(h.final.At.Add(-skew)))
		return again && t.hasDueTime(h.due) && !t.at.After(ev.At.Add(skew))
	})
}

func (j *judge) wasDeleted(b *jobRecord) bool {
	for _, t := range b.defs {
		if t.def == nil {
			return true
		}
	}
	return false
}

// recordDueTime records that a scheduled due time is in the ledger.
func (j *judge) recordDueTime(b *jobRecord, h *history, ev *run.Event) {
	h.due = ev.Due
	if ev.Trigger.Manual() || h.parent != nil || ev.Reason == run.ReasonUnknownJob {
		return
	}
	at := ev.Due.UnixNano()
	if id, ok := b.named[at]; ok && id != h.id {
		j.addViolation(RuleDoubled, h, ev.At, "the due time is that of run %s too", id)
	}
	b.named[at], b.firstDue = h.id, cmp.Or(b.firstDue, ev.Due)
}

// handleFinal handles a final state.
func (j *judge) handleFinal(b *jobRecord, h *history, ev *run.Event) {
	if h.final != nil {
		// docs/reference/api.md: "A job that does not exist remembers no requests, so a repeated one is skipped again".
		skippedAgain := h.final.Reason == run.ReasonUnknownJob && ev.Reason == run.ReasonUnknownJob
		if !skippedAgain {
			j.addViolation(RuleFinal, h, ev.At, "ended %s after it had ended %s", ev.State, h.final.State)
		}
		h.begin(h.fence + 1)
	}
	j.judgeRights(b, h, ev)
	if h.final, h.wait = ev, nil; h.parent == nil {
		b.ends = append(b.ends, ending{h, ev})
	}
	delete(b.open, h.id)
	delete(b.waits, h.id)
}

// retrying compares the decision to retry with the definition of the job.
func (j *judge) retrying(b *jobRecord, h *history, ev *run.Event) {
	if h.final != nil || ev.Attempt != h.attempt || ev.Outcome == nil || ev.Fence != h.fence {
		j.addViolation(RuleAttempts, h, ev.At, "a retry of attempt %d fence %d was decided at attempt %d fence %d", ev.Attempt, ev.Fence, h.attempt, h.fence)
		return
	}
	h.retrying = true
	lost := ev.Outcome.State == run.StateLost
	granted := func(d *job.Job) bool {
		// docs/jobs/kafka-messages.md: "it is sent again whatever on_lost and retries say".
		if lost && d.Kafka != nil {
			return true
		}
		if lost {
			// docs/reference/jobs.md: "The value retry allows up to three attempts, even if the job has fewer retries".
			return onLoss(d, ev.Outcome.Reason) == job.LostRetry && ev.Attempt < max(d.Retries+1, lostAttempts)
		}
		return ev.Attempt <= d.Retries
	}
	if !j.anyDefinition(b, ev.At, granted) {
		j.addViolation(RuleAttempts, h, ev.At, "a retry after attempt %d (%s) is more than the job grants", ev.Attempt, ev.Outcome.State)
	}
	wait := ev.NotBefore.Sub(ev.At)
	rightWait := func(d *job.Job) bool {
		if lost {
			return (wait - ev.Outcome.RetryAfter).Abs() <= time.Millisecond
		}
		low, high := backoff(d, ev.Attempt+1)
		return wait >= low-time.Millisecond && wait <= high+time.Millisecond
	}
	if !j.anyDefinition(b, ev.At, rightWait) {
		j.addViolation(RuleBackoff, h, ev.At, "the wait before attempt %d is %s", ev.Attempt+1, wait)
	}
}

// onLoss returns the policy of the job for a run that was lost for this reason.
func onLoss(d *job.Job, reason string) job.OnLost {
	if reason == run.ReasonAnnounced {
		return cmp.Or(d.OnAnnounced, d.OnLost)
	}
	return d.OnLost
}

// backoff returns the minimum and the maximum wait before an attempt.
func backoff(d *job.Job, attempt int) (low, high time.Duration) {
	b := d.RetryBackoff
	wait := float64(b.Initial) * math.Pow(max(b.Factor, 1), float64(attempt-2))
	if b.Max > 0 {
		wait = min(wait, float64(b.Max))
	}
	return time.Duration(wait * (1 - b.Jitter)), time.Duration(wait * (1 + b.Jitter))
}

// explain checks whether the reason in the event can be true.
func (j *judge) explain(b *jobRecord, h *history, ev *run.Event) {
	if why := j.whyImpossible(b, h, ev, ev.Due); why != "" {
		j.addViolation(RuleExplanation, h, ev.At, "%q, but %s", ev.Reason, why)
	}
}

func (j *judge) whyImpossible(b *jobRecord, h *history, ev *run.Event, due time.Time) string {
	inherited := run.BareReason(ev.Reason) == run.ReasonUpstreamNotDue && (h.wait == nil || h.wait.first == ev)
	if byNeeds(ev.Reason) && h.wait != nil && !inherited {
		return "" // judgeNeeds knows, when it has the whole ledger
	}
	if inherited {
		return unless(j.followsIntoBlackout(b, due), "no job that it follows had a blackout")
	}
	if byBlackout(ev.Reason) && ev.HostResults == nil {
		if ev.Type == run.EventDeferred {
			due = later(ev.At, ev.NotBefore.Add(-1)) // its end
		}
		return unless(b.blackedOut(due, due), "there was no blackout")
	}
	if why, known := j.whyNoHostReason(b, h, ev); known {
		return why
	}
	has := func(of func(*job.Job) bool) bool { return j.anyDefinition(b, ev.At, of) }
	switch ev.Reason {
	case run.ReasonOverlap, run.ReasonReplaced, run.ReasonQueueFull:
		return j.noOverlap(b, h, ev)
	case run.ReasonBackfillPaused:
		return unless(j.backfills[ev.Backfill] == run.PhasePaused, "the run has no paused backfill")
	case run.ReasonPaused:
		if !j.wasPaused(b, h, due, ev.At) {
			return "the job was not paused"
		}
	case run.ReasonSkipRequested:
		return unless(j.skipRequested(h.job, due), "nobody asked for that")
	case run.ReasonMissed:
		if later(ev.At, h.events[0].At).Sub(due) <= grace { // a follower decides first, and then asks
			return "it was decided in time"
		}
		caught := func(d *job.Job) bool {
			return d.CatchUp.Policy == job.CatchUpAll && ev.At.Sub(due) <= d.CatchUp.Window
		}
		defs := j.possible(b, ev.At)
		// docs/reference/needs.md: "A job without a schedule gets every due time that its first need catches up on".
		if len(defs) == 1 && caught(defs[0]) && defs[0].Follows() == "" {
			return "the job catches up all of its last " + defs[0].CatchUp.Window.String()
		}
	case run.ReasonStartDeadline:
		bound := func(d *job.Job) bool { return d.StartDeadline > 0 }
		handed := h.first(run.EventEnqueued, h.fence) // the run keeps the deadline of its first dispatch
		// docs/reference/jobs.md: "An edit also reaches a retry that a worker holds, but not a first attempt that has just become due".
		if !has(bound) && (handed == nil || !j.anyDefinition(b, handed.At, bound)) {
			return "the job has no start deadline"
		}
	case run.ReasonEdited, run.ReasonDeleted:
		if b.edits == 0 {
			return "nobody changed the job"
		}
		if ev.Reason == run.ReasonDeleted && !j.wasDeleted(b) {
			return "nobody deleted the job"
		}
	case run.ReasonCancelled:
		return unless(j.cancelRequested(h, ev) || j.lostAJob(ev), "nobody cancelled it")
	case run.ReasonRate:
		return unless(has(func(d *job.Job) bool { return d.Timers.Interval() > 0 }), "the job has no rate")
	case run.ReasonNoSlot:
		takesTimers := has(func(d *job.Job) bool { return d.Timers != nil })
		return unless(ev.Type == run.EventDeferred && ev.Attempt > 1 && takesTimers, "only the retry of a timer waits for that in its shard")
	case run.ReasonUnknownJob, run.ReasonInvalidJob, run.ReasonNoQueue, run.ReasonOversized:
	default:
		return "that is no reason"
	}
	return ""
}

// cancelRequested reports whether a request cancels the run or its backfill.
func (j *judge) cancelRequested(h *history, ev *run.Event) bool {
	for _, r := range j.e.Requests {
		ofRun := r.Type == run.RequestCancel && r.Run == h.id
		ofBackfill := r.Type == run.RequestBackfillCancel && r.Backfill == ev.Backfill
		if ofRun || ofBackfill {
			return true
		}
	}
	return false
}

// wasPaused reports whether the job can have been paused when the run was skipped, or when it was
// recalled for a pause: its worker may answer after the pause has ended.
//
// docs/operating/pausing.md: "A paused job skips its due times, also those that still wait".
func (j *judge) wasPaused(b *jobRecord, h *history, due, skipped time.Time) bool {
	paused := func(d *job.Job) bool { return d.Paused }
	for _, p := range b.pauses {
		begun := !p.At.After(skipped.Add(j.e.Limits.Skew))
		over := !p.Until.IsZero() && !due.Before(p.Until)
		if begun && !over {
			return true
		}
	}
	for _, ev := range h.events {
		if ev.Type == run.EventRecalling && ev.Reason == run.ReasonPaused && ev.Fence == h.fence && j.anyDefinition(b, ev.At, paused) {
			return true
		}
	}
	return j.anyDefinition(b, skipped, paused) || h.wait != nil && j.anyDefinition(b, h.wait.first.At, paused) // a follower decides first, and then asks
}

// noOverlap returns why no earlier run of the job can have been in the way, or
// "" if one can.
func (j *judge) noOverlap(b *jobRecord, h *history, ev *run.Event) string {
	has := func(of func(*job.Job) bool) bool { return j.anyDefinition(b, ev.At, of) }
	full := func(d *job.Job) bool { return d.MaxUnfinished > 0 || len(b.open) >= job.MaxUnfinished } // judgeRights counts them
	if ev.Reason == run.ReasonQueueFull && has(full) {
		return ""
	}
	exclusive := has(func(d *job.Job) bool { return d.AtOnce() > 0 || d.Overlap != job.OverlapAllow || d.MaxUnfinished > 0 })
	inWay := func(w *wait) bool { // of a run with needs, also one that has not begun
		o := w.h
		return o != h && o.job == h.job && o.final == nil &&
			(exclusive || ev.Backfill != "" && ev.Type == run.EventDeferred || ev.Trigger == run.TriggerRequeue && o.due.Equal(ev.Due))
	}
	if slices.ContainsFunc(j.waits, inWay) {
		return ""
	}
	if !exclusive {
		return "the job's runs may overlap"
	}
	newer := func(e run.Event) bool { return e.Job == ev.Job && e.At.Equal(ev.At) && e.Due.After(ev.Due) }
	if ev.Reason == run.ReasonReplaced && slices.ContainsFunc(j.e.Events, newer) { // both were decided in one step
		return ""
	}
	jittered := has(func(d *job.Job) bool { return d.Jitter > 0 }) // not in the ledger before it is staged
	if !h.deferred && !jittered && !j.otherRunUnfinished(b, h, ev.At) {
		return "no other run was due and unfinished"
	}
	return ""
}

// otherRunUnfinished reports whether a run of the job may have been unfinished, other
// than h and runs that were staged ahead.
func (j *judge) otherRunUnfinished(b *jobRecord, h *history, at time.Time) bool {
	for id := range b.open {
		o := j.runs[id]
		ahead := o.trigger == run.TriggerSchedule && o.attempt == 1 && o.due.After(at.Add(j.e.Limits.Skew))
		if o != h && !ahead {
			return true
		}
	}
	lostCommand := func(o *history) bool { return o.job == h.job && j.lostButReportsLater(o, at) }
	return len(b.waits) > 0 || slices.ContainsFunc(j.order, lostCommand)
}

// lostButReportsLater reports whether an attempt of h was lost, and its worker's last report only arrived after at.
// Until then the worker's heartbeats may list the command, which counts for overlap.
//
// docs/operating/failures.md: "That command counts for overlap and max_parallel until it ends".
func (j *judge) lostButReportsLater(h *history, at time.Time) bool {
	return slices.ContainsFunc(h.events, func(lost *run.Event) bool {
		if lost.Type != run.EventLost {
			return false
		}
		// A report has the time at which it was first sent, so only its place in the log says when it arrived.
		from := slices.IndexFunc(j.e.Events, func(e run.Event) bool { return e.Job == h.job && !e.At.Before(at) })
		lastReport := func(e run.Event) bool {
			return e.Key() == lost.Key() && slices.Contains([]run.EventType{run.EventLate, run.EventReturned}, e.Type)
		}
		return from >= 0 && slices.ContainsFunc(j.e.Events[from:], lastReport)
	})
}

// span handles a series of skipped due times.
func (j *judge) span(b *jobRecord, ev *run.Event) {
	b.spans = append(b.spans, *ev)
	j.counts.Skipped += ev.Count
	h := &history{job: ev.Job, due: ev.Due, events: []*run.Event{ev}}
	if run.BareReason(ev.Reason) == run.ReasonUpstreamSkipped {
		j.followedSpans = append(j.followedSpans, h)
	} else if why := j.whyImpossible(b, h, ev, ev.Through); why != "" {
		j.addViolation(RuleExplanation, h, ev.At, "%q through %s, but %s", ev.Reason, stamp(ev.Through), why)
	}
	most, only := 0, 0
	for _, t := range b.defs {
		if t.def != nil {
			most, only = max(most, t.within(ev.Due, ev.Through)), only+1
		}
	}
	if ev.Count > most {
		j.addViolation(RuleNotDue, h, ev.At, "%d due times skipped through %s; there are %d", ev.Count, stamp(ev.Through), most)
	}
	if only != 1 || ev.Count < most {
		return // some of them have their own events
	}
	for _, due := range b.defs[0].dues {
		if id, ok := b.named[due.UnixNano()]; ok && !due.Before(ev.Due) && !due.After(ev.Through) {
			j.addViolation(RuleDoubled, j.runs[id], ev.At, "%s skipped %d in a row from %s through %s, though it is decided", ev.By, ev.Count, stamp(ev.Due), stamp(ev.Through))
		}
	}
}
