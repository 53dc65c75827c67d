package view

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// Tone is the class that gives a state its colour and shape.
type Tone string

// The tones, as the style sheet names them.
const (
	Good    Tone = "good"
	Bad     Tone = "bad"
	Late    Tone = "late"
	Busy    Tone = "busy"
	Wait    Tone = "wait"
	Neutral Tone = "none"
)

// Mark is a word with its tone.
type Mark struct {
	Tone Tone
	Word string
}

// ToneOf returns the tone of a run's state.
func ToneOf(s run.State) Tone {
	switch s {
	case run.StateSucceeded:
		return Good
	case run.StateFailed, run.StateTimedOut, run.StateLost, run.StateDead:
		return Bad
	case run.StateStarted:
		return Busy
	case run.StateQueued, run.StateClaimed, run.StateWaiting:
		return Wait
	case run.StateCancelled, run.StateSkipped:
		return Neutral
	}
	return Neutral
}

// MarkOf returns the mark of a state. A run that has not started is waiting.
func MarkOf(s run.State) Mark { return Mark{ToneOf(s), waits.StateWord(s)} }

// MarkAt is like MarkOf, but a run is scheduled until its start time, and a parent may wait for its hosts.
func MarkAt(r *history.RunRow, now time.Time) Mark {
	phase := waits.PhaseOf(r.State, r.NotBefore, now).OfAttempt(r.Attempts).Given(r.Wait)
	if phase == waits.PhaseWaiting {
		return Mark{Wait, string(phase)}
	}
	if phase == waits.PhaseUnknown {
		return Mark{Late, string(phase)}
	}
	return Mark{ToneOf(r.State), string(phase)}
}

// HealthOf returns all conditions of a job, the most urgent first.
func HealthOf(j *history.JobRow) (marks []Mark) {
	tones := map[string]Tone{"late": Late, "not in time": Late, "stalled": Late, "paused": Neutral, "held": Neutral}
	for _, word := range j.Health().Words() {
		if word != "running" && word != "ok" {
			marks = append(marks, Mark{cmp.Or(tones[word], Bad), health.Label(word)})
		}
	}
	switch {
	case j.Running > 0 && j.Wait.Unknown():
		return append(marks, Mark{Late, string(waits.PhaseUnknown)})
	case j.Running > 0:
		return append(marks, Mark{Busy, "running"})
	case len(marks) > 0:
		return marks
	case j.CalendarEnded != "":
		return []Mark{{Late, "calendar ended"}}
	case j.LastSuccess.IsZero() && j.LastEnd.IsZero():
		return []Mark{{Neutral, "no runs yet"}}
	}
	return []Mark{{Good, "ok"}}
}

// WorkerMark returns the state of a worker.
func WorkerMark(w *member.Listed) Mark {
	switch {
	case w.Status == member.StatusLive && w.Stopping:
		return Mark{Wait, "stopping"}
	case w.Status == member.StatusLive && w.Drained && w.Running() > 0:
		return Mark{Wait, "draining"}
	case w.Status == member.StatusLive && w.Drained:
		return Mark{Neutral, "drained"}
	case w.Drained:
		return Mark{Neutral, "drained and down"}
	}
	return MemberMark(w.Status)
}

// MemberMark returns the mark of a scheduler's or worker's status.
func MemberMark(s member.Status) Mark {
	switch s {
	case member.StatusLive:
		return Mark{Good, "live"}
	case member.StatusSilent:
		return Mark{Late, "silent"}
	case member.StatusGone:
		return Mark{Bad, "down"}
	case member.StatusLeft:
		return Mark{Neutral, "left"}
	}
	return Mark{Neutral, string(s)}
}

// VerdictTone returns the tone of a dependency's verdict.
func VerdictTone(v run.Verdict) Tone {
	switch v {
	case run.VerdictMet:
		return Good
	case run.VerdictWait:
		return Wait
	case run.VerdictNever:
	}
	return Neutral
}
