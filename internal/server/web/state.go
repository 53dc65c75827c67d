package web

import (
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// tone is the class that gives a state its colour and shape.
type tone string

const (
	good tone = "good"
	bad  tone = "bad"
	late tone = "late"
	busy tone = "busy"
	wait tone = "wait"
	none tone = "none"
)

// mark is a word with its tone.
type mark struct {
	Tone tone
	Word string
}

func toneOf(s run.State) tone {
	switch s {
	case run.StateSucceeded:
		return good
	case run.StateFailed, run.StateTimedOut, run.StateLost, run.StateDead:
		return bad
	case run.StateStarted:
		return busy
	case run.StateQueued, run.StateClaimed, run.StateWaiting:
		return wait
	case run.StateCancelled, run.StateSkipped:
		return none
	}
	return none
}

// markOf returns the mark of a state. A run that has not started is waiting.
func markOf(s run.State) mark { return mark{toneOf(s), admin.StateWord(s)} }

// markAt is like markOf, but a run is scheduled until its start time.
func markAt(s run.State, notBefore, now time.Time) mark {
	return mark{toneOf(s), string(admin.PhaseOf(s, notBefore, now))}
}

// healthOf returns the most urgent state of a job.
func healthOf(j *history.JobRow) mark {
	switch {
	case j.Aside != "":
		return mark{bad, "suspended"}
	case j.FailuresInRow > 0:
		return mark{bad, "failing"}
	case j.Late:
		return mark{late, "late"}
	case j.Paused:
		return mark{none, "paused"}
	case j.Running > 0:
		return mark{busy, "running"}
	case j.LastSuccess.IsZero():
		return mark{none, "no runs yet"}
	}
	return mark{good, "ok"}
}
