package ledger

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Fold adds the next event of the log. The events of a job must be in log
// order. Events of different jobs may be mixed in any way. Signals have no effect.
func (l *Ledger) Fold(e run.Event) {
	if e.Run == "" {
		switch {
		case e.Type == run.EventSkipped:
			l.skip(&e)
		case e.Type == run.EventClockSetBack:
			l.setBack(&e)
		case e.Request != "":
			l.refuse(&e, e.Request, e.RequestType)
		case e.Type == run.EventBackfill && e.Reason != "" && e.AskedBy != "":
			l.refuse(&e, e.Backfill, run.RequestBackfill)
		}
		return
	}
	r := l.run(&e)
	if e.Type.FromWorker() && e.Fence != 0 && e.Fence < r.Fence {
		r.note(&e) // about a dispatch that was taken back in the meantime
		return
	}
	if e.Type.FromWorker() {
		r.report(&e)
	} else {
		r.decide(&e)
	}
}

// decide applies an event written by the shard's owner.
func (r *Run) decide(e *run.Event) {
	switch e.Type {
	case run.EventEnqueued:
		r.enqueued(e)
	case run.EventRetrying:
		r.EndedAt = time.Time{}
		r.State, r.Reason, r.NotBefore = run.StateWaiting, e.Reason, e.NotBefore
		r.takeOutcome(e)
		r.note(e)
	case run.EventLost:
		r.lost(e)
	case run.EventEnded:
		r.ended(e)
	case run.EventSkipped:
		if r.State == run.StateSucceeded { // its dispatch was committed without its event
			r.note(e)
			break
		}
		r.State, r.Reason, r.EndedAt = run.StateSkipped, e.Reason, e.At
		r.takeNeed(e)
	case run.EventMarked:
		r.mark(e)
	case run.EventDeferred:
		if e.Reason == run.ReasonNeeds {
			r.await(e)
			break
		}
		wasInBlackout := job.IsBlackout(r.Reason)
		if len(r.Attempts) == 0 || e.Attempt > 0 || run.Reason(e.Reason).IsObstacle() || r.takenAway() {
			r.State, r.Reason, r.EndedAt = run.StateWaiting, e.Reason, time.Time{}
		}
		if r.AwaitsTurn() || e.Reason == run.ReasonJitter || job.IsBlackout(e.Reason) || wasInBlackout {
			r.NotBefore = e.NotBefore // the end of a blackout, or zero
		}
		r.note(e)
	case run.EventDiscarded:
		r.DiscardedAt = e.At
		if !r.Ended() && len(r.Attempts) == 0 {
			r.State, r.EndedAt = e.State, e.At // the log no longer contains its end
		}
		r.note(e)
	case run.EventRecalling, run.EventLate, run.EventWithdrawn, run.EventClockSetBack, run.EventSignal, run.EventBackfill, run.EventClaimed, run.EventStarting, run.EventFinished, run.EventReturned, run.EventDropped:
		fallthrough
	default: // recalling, late_report, and types of later releases
		r.note(e)
	}
}

func (r *Run) enqueued(e *run.Event) {
	if r.EnqueuedAt.IsZero() {
		r.EnqueuedAt = e.At
	}
	r.Hops = max(r.Hops, e.Hops)
	r.Version, r.EnvNames, r.Backfill = cmp.Or(e.Version, r.Version), e.EnvNames, e.Backfill
	r.Fence = max(r.Fence, e.Fence)
	if !e.NotBefore.IsZero() {
		r.NotBefore = e.NotBefore
	} else if r.NotBefore.IsZero() {
		r.NotBefore = e.Due
	}
	a := r.attempt(e.Attempt)
	// The shard records a dispatch after its worker's reports if Kafka had committed only the queue's record.
	if e.Fence != 0 && a.Fence == e.Fence && !a.StartedAt.IsZero() {
		a.EnqueuedAt, a.NotBefore = e.At, r.NotBefore
		return
	}
	// This also applies to a run that had ended: a later edit can bring back
	// what an edit removed.
	r.State, r.Reason, r.EndedAt = run.StateQueued, "", time.Time{}
	// An attempt that is placed again starts over, because its former worker is
	// gone.
	*a = Attempt{
		Number: e.Attempt, Fence: e.Fence, State: run.StateQueued,
		EnqueuedAt: e.At, NotBefore: r.NotBefore,
	}
	if e.TimerKey != "" && e.Trigger == run.TriggerManual && e.Attempt == 1 { // its lateness includes the wait of the timer
		a.NotBefore = e.Due
	}
	if len(e.Hosts) > 0 {
		r.Hosts, r.HostResults, r.State, a.State, a.StartedAt = e.Hosts, nil, run.StateStarted, run.StateStarted, e.At
	}
}

// takenAway reports whether an edit ended the run before it started. A later
// definition may make it due again.
func (r *Run) takenAway() bool {
	return r.State == run.StateSkipped && r.Reason == run.ReasonEdited
}

// report applies an event written by a worker.
func (r *Run) report(e *run.Event) {
	a := r.attempt(e.Attempt)
	a.Fence = max(a.Fence, e.Fence)
	switch e.Type {
	case run.EventClaimed:
		if e.Adopts {
			r.adopted(a, e)
			break
		}
		if a.State == run.StateStarted || a.Outcome != nil { // a second claim, which the shard refuses
			r.note(e)
			break
		}
		a.State, a.Worker, a.ClaimedAt = run.StateClaimed, e.By, e.At
		r.advance(run.StateClaimed)
	case run.EventStarting:
		a.State, a.Worker, a.StartedAt = run.StateStarted, e.By, e.At
		if a.NotBefore.After(e.At) {
			a.StartedAt = a.NotBefore // the start is announced shortly before
		}
		r.advance(run.StateStarted)
	case run.EventFinished:
		a.Worker = e.By
		a.takeOutcome(e.Outcome)
		r.advance(a.State)
		skippedUnaware := r.State == run.StateSkipped && r.EnqueuedAt.IsZero() // as with EventSkipped in decide
		open := !r.Ended() || skippedUnaware
		if s, ok := e.Final(); ok && open {
			r.State, r.Reason, r.EndedAt = s, "", e.At
		}
	case run.EventReturned:
		a.State, a.Worker = run.StateQueued, ""
		r.advance(run.StateQueued)
		r.note(e)
	case run.EventEnqueued, run.EventSkipped, run.EventRecalling, run.EventRetrying, run.EventLost, run.EventDeferred, run.EventEnded, run.EventLate, run.EventWithdrawn, run.EventDiscarded, run.EventMarked, run.EventClockSetBack, run.EventSignal, run.EventBackfill, run.EventDropped:
		fallthrough
	default: // dropped: the shard will end the run
		r.note(e)
	}
}

// adopted notes that a later process of the worker took the started command over.
func (r *Run) adopted(a *Attempt, e *run.Event) {
	a.State, a.Worker = run.StateStarted, e.By
	if a.StartedAt.IsZero() {
		a.StartedAt = e.At
	}
	r.advance(run.StateStarted)
	r.note(e)
}

// advance sets the run's state to that of its attempt, unless the shard has
// decided it.
func (r *Run) advance(s run.State) {
	if !r.Ended() {
		r.State = s
	}
}

func (r *Run) lost(e *run.Event) {
	r.EndedAt = time.Time{} // an earlier decision, followed by the report of a success
	r.note(e)
	a := r.attempt(e.Attempt)
	if a.State == run.StateStarted {
		a.State = run.StateLost
		r.advance(run.StateLost)
	} else {
		a.State, a.Worker = run.StateQueued, ""
		r.advance(run.StateQueued)
	}
	r.Reason = e.Reason
}

func (r *Run) ended(e *run.Event) {
	// A server may have read the result before Kafka deleted it.
	if e.Reason == run.ReasonEventsLost && r.State.Final() {
		r.note(e)
		return
	}
	r.State, r.Reason, r.EndedAt, r.HostResults = e.State, e.Reason, e.At, e.HostResults
	if e.HostResults != nil && e.State == run.StateSkipped {
		r.Attempts = nil // no host has started
	}
	r.takeOutcome(e)
	// An attempt that never started ends like its run.
	if n := len(r.Attempts); n > 0 && !r.Attempts[n-1].State.Final() {
		r.Attempts[n-1].State = e.State
	}
}

// takeOutcome uses the outcome in a shard's event if the log no longer contains
// the worker's report.
func (r *Run) takeOutcome(e *run.Event) {
	if e.Outcome == nil || e.Attempt == 0 {
		return
	}
	if a := r.attempt(e.Attempt); a.Outcome == nil {
		a.takeOutcome(e.Outcome)
	}
}

func (a *Attempt) takeOutcome(o *run.Outcome) {
	if o == nil {
		a.State = run.StateFailed
		return
	}
	kept := *o
	a.Outcome, a.State = &kept, o.State
	if !o.StartedAt.IsZero() {
		a.StartedAt = o.StartedAt
	}
}
