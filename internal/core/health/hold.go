package health

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// HoldForgottenAfter is longer than a deployment takes.
const HoldForgottenAfter = time.Hour

// forgottenAt returns from when a hold is a warning: after HoldForgottenAfter, or once it has cost a due time. It
// returns zero for a hold that ends by itself.
func forgottenAt(h *jobstate.NamedHold) time.Time {
	switch {
	case !h.Until.IsZero():
		return time.Time{}
	case h.Lost > 0:
		return h.Since
	}
	return h.Since.Add(HoldForgottenAfter)
}

// Forgotten reports whether a hold is a warning.
func Forgotten(h *jobstate.NamedHold, now time.Time) bool {
	at := forgottenAt(h)
	return !at.IsZero() && !now.Before(at)
}

// NoteLostInHold counts the due times that ev gives up while the job is held, and marks ev.
func (j Job) NoteLostInHold(ev *run.Event) (stateChanged bool) {
	if !j.State.IsHeld() {
		return false
	}
	cause := jobstate.FirstCause(ev)
	skippedAnyway := jobstate.OccasionOfSkip(string(cause)) == "" || cause.Is(run.ReasonOverlap, run.ReasonUpstreamFailed)
	heldUntilPause := ev.Reason == run.ReasonPaused && ev.Due.Before(j.State.PausedSince())
	if skippedAnyway && !heldUntilPause {
		return false
	}
	ev.LostInHold = true
	for i := range j.State.Held {
		h := &j.State.Held[i]
		h.Lost += max(ev.Count, 1)
		h.FirstLost = instant.Sooner(h.FirstLost, ev.Due).UTC()
		h.LastLost = instant.Latest(h.LastLost, instant.Latest(ev.Due, ev.Through)).UTC()
	}
	return true
}

// nextHoldLateAt returns when a forgotten hold next exceeds a late_after, or zero.
func (j Job) nextHoldLateAt() (next time.Time) {
	for i := range j.State.Held {
		h := &j.State.Held[i]
		forgotten, after := forgottenAt(h), j.nextLateAfter(h.Late)
		if !forgotten.IsZero() && after != 0 {
			next = instant.Sooner(next, instant.Latest(forgotten, h.Since.Add(after)))
		}
	}
	return next
}

// checkHolds reports each forgotten hold as late. It stands for all runs and timers that wait for it.
func (c *check) checkHolds() {
	for i := range c.State.Held {
		h := &c.State.Held[i]
		if !Forgotten(h, c.now) {
			continue
		}
		for after := range c.exceededSince(h.Since) {
			n := run.Notice{When: job.WhenLate, State: run.StateWaiting, Reason: string(h.Why()), Since: h.Since, Until: h.Since.Add(after)}
			c.add(Condition{Notice: n, Key: n.Reason + " " + KeyOf(n.Until), Began: n.Until, New: after > h.Late, Partial: true})
			h.Late = max(h.Late, after)
		}
	}
}
