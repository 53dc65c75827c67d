package waits

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Phase is the everyday word for the state of a run. Lists and headings show it. The
// exact state, such as claimed or dead, is for details, JSON and pipes.
type Phase string

// The phases. A run that has not started is scheduled until its start time, and then waiting.
const (
	PhaseScheduled Phase = "scheduled"
	PhaseWaiting   Phase = "waiting"
	PhaseRunning   Phase = "running"
	PhaseUnknown   Phase = "unknown" // it has started, and its host is silent
	PhaseSucceeded Phase = "succeeded"
	PhaseFailed    Phase = "failed"
	PhaseSkipped   Phase = "skipped"
	PhaseCancelled Phase = "cancelled"
)

// PhaseOf returns the everyday word for a run in a state, such as running for started, or failed for dead. A run that has
// not started is scheduled until its start time notBefore, and waiting from then on or if both times are zero.
func PhaseOf(state run.State, notBefore, now time.Time) Phase {
	switch state {
	case run.StateQueued, run.StateClaimed:
		if notBefore.After(now) {
			return PhaseScheduled
		}
		return PhaseWaiting
	case run.StateWaiting:
		return PhaseWaiting
	case run.StateStarted:
		return PhaseRunning
	case run.StateFailed, run.StateTimedOut, run.StateLost, run.StateDead:
		return PhaseFailed
	case run.StateSucceeded, run.StateSkipped, run.StateCancelled:
	}
	return Phase(state)
}

// RunPhase returns the everyday word for the state of r at now, such as scheduled, running or failed.
func RunPhase(r *ledger.Run, now time.Time) Phase { return PhaseOf(r.State, r.NotBefore, now) }

// ShownPhase returns the word that people see for the state of r. It is RunPhase,
// except that a retry is always waiting and never scheduled.
func ShownPhase(r *ledger.Run, now time.Time) Phase {
	last, _ := r.Last()
	return RunPhase(r, now).OfAttempt(last.Number)
}

// OfAttempt returns the phase to show for the attempt with that number. A retry is waiting, also once it is handed to a
// worker ahead of its time, because "scheduled" would hide that the run has failed before.
func (p Phase) OfAttempt(number int) Phase {
	if p == PhaseScheduled && number > 1 {
		return PhaseWaiting
	}
	return p
}

// Given corrects the phase of a started run by its wait w, which may be nil. The run is unknown if its host is
// silent, and waiting if it is a run on several hosts of which none is running it.
func (p Phase) Given(w *Wait) Phase {
	if p == PhaseRunning && w.Unknown() {
		return PhaseUnknown
	}
	if p == PhaseRunning && w != nil {
		return PhaseWaiting
	}
	return p
}

// StateWord returns the everyday word for a state, such as "failed" for dead. It needs no
// times, and so is for runs that have ended, and for counts.
func StateWord(state run.State) string { return string(PhaseOf(state, time.Time{}, time.Time{})) }
