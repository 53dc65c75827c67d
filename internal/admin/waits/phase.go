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

// PhaseOf returns the phase at now of a run in a state. notBefore is its start time. Both times only
// matter for a run that has not started, which is waiting if they are zero.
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

// RunPhase returns the phase of r at now.
func RunPhase(r *ledger.Run, now time.Time) Phase { return PhaseOf(r.State, r.NotBefore, now) }

// ShownPhase is RunPhase for people; see OfAttempt.
func ShownPhase(r *ledger.Run, now time.Time) Phase {
	last, _ := r.Last()
	return RunPhase(r, now).OfAttempt(last.Number)
}

// OfAttempt returns the phase to show for an attempt. A retry is waiting, also once it is handed to a worker ahead of its time.
func (p Phase) OfAttempt(number int) Phase {
	if p == PhaseScheduled && number > 1 {
		return PhaseWaiting
	}
	return p
}

// Given returns the phase of a run with the wait w, which may be nil. Only that tells whether a parent is running.
func (p Phase) Given(w *Wait) Phase {
	if p == PhaseRunning && w.Unknown() {
		return PhaseUnknown
	}
	if p == PhaseRunning && w != nil {
		return PhaseWaiting
	}
	return p
}

// StateWord returns the phase of a state, for a run that has ended or for a count of runs.
func StateWord(state run.State) string { return string(PhaseOf(state, time.Time{}, time.Time{})) }
